/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/rollout/troubles.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tests/sim/sync/process.h"
#include "tests/sim/sync/service.h"

enum { TROUBLE_KINDS = TROUBLE_CHOICES + 1 };

static const char *const trouble_names[TROUBLE_KINDS] = {"held",    "paused", "slow", "booting", "full",
                                                         "standby", "outage", "off",  "cut off", "dead"};
static const char *const change_lines[CHANGE_KINDS] = {[CHANGE_GOOD] = "works",
                                                       [CHANGE_FAILS] = LINE_HARMFUL,
                                                       [CHANGE_FAILS_LATER] = "leaks",
                                                       [CHANGE_KILLS] = "kills",
                                                       [CHANGE_FILLS_DISK] =
                                                           ("fills the disk, which is " LINE_HARMFUL)};

static struct health {
	unsigned troubles, killed_by;
	int64_t began_ns[TROUBLE_KINDS], ended_ns[TROUBLE_KINDS]; /* 0: never */
	int64_t fails_from_ns;                                    /* 0: the loaded files will not fail later */
} healths[MACHINES_MAX];

const char *change_text(unsigned number, enum change_kind kind)
{
	return FORMAT("%u %s\n", number, change_lines[kind]);
}

unsigned change_number(const char *text)
{
	return (unsigned)strtoul(text, NULL, 10);
}

enum change_kind change_kind(const char *text)
{
	enum change_kind kind = CHANGE_KINDS - 1;
	while (kind != CHANGE_GOOD && strstr(text, change_lines[kind]) == NULL)
		kind--;
	return kind;
}

/* ---- the record ---- */

void troubles_reset(void)
{
	memset(healths, 0, machine_count * sizeof *healths);
}

unsigned troubles_of(const struct machine *machine)
{
	return healths[machine - machines].troubles;
}

unsigned troubles_killed_by(const struct machine *machine)
{
	return (troubles_of(machine) & TROUBLE_DEAD) != 0 ? healths[machine - machines].killed_by : 0;
}

static unsigned troubles_dated_since(const int64_t *times_ns, int64_t since_ns)
{
	unsigned troubles = 0;
	for (unsigned kind = 0; kind < TROUBLE_KINDS; kind++)
		troubles |= (unsigned)(times_ns[kind] != 0 && times_ns[kind] >= since_ns) << kind;
	return troubles;
}

unsigned troubles_since(const struct machine *machine, int64_t since_ns)
{
	return troubles_of(machine) | troubles_dated_since(healths[machine - machines].ended_ns, since_ns);
}

unsigned troubles_begun_since(const struct machine *machine, int64_t since_ns)
{
	return troubles_dated_since(healths[machine - machines].began_ns, since_ns);
}

static void troubles_show(struct machine *machine)
{
	const struct health *health = &healths[machine - machines];
	unsigned troubles = health->troubles;
	machine->is_stopped = (troubles & TROUBLE_STANDBY) != 0;
	machine->has_outage = (troubles & (TROUBLE_BOOTING | TROUBLE_STANDBY | TROUBLE_OUTAGE | TROUBLE_DEAD)) != 0 ||
	                      (health->fails_from_ns != 0 && world.now_ns >= health->fails_from_ns);
	machine->is_partitioned = (troubles & TROUBLE_CUT_OFF) != 0;
	machine->lacks_space = (troubles & TROUBLE_FULL) != 0;
	machine->uses_reserve &= machine->lacks_space && machine->is_up;
	machine->disk.volumes[VOLUME_ROOT].is_full = machine->lacks_space && !machine->uses_reserve;
	machine->next_command_ns = (troubles & TROUBLE_SLOW) != 0 ? 4 * SECONDS : 0;
}

static void trouble_note(struct machine *machine, enum trouble trouble, bool begins)
{
	struct health *health = &healths[machine - machines];
	int kind = ffs((int)trouble) - 1;
	health->troubles = begins ? health->troubles | trouble : health->troubles & ~trouble;
	(begins ? health->began_ns : health->ended_ns)[kind] = world.now_ns;
	world_trace(machine->label, "%s: %s", begins ? "begins" : "ends", trouble_names[kind]);
	if (begins)
		world_count("trouble", trouble_names[kind]);
	troubles_show(machine);
}

/* ---- beginnings and ends ---- */

/* A lethal change ends the service even if its files are reverted a moment later. */
void troubles_see_load(struct machine *machine)
{
	const char *text = disk_text(&machine->disk, view_path(CHANGED_NAME));
	enum change_kind kind = change_kind(text);
	bool runs = (troubles_of(machine) & (TROUBLE_STANDBY | TROUBLE_DEAD)) == 0;
	healths[machine - machines].fails_from_ns =
	    kind == CHANGE_FAILS_LATER ? world.now_ns + BAKE_S * SECONDS / 2 : 0;
	if (runs && kind == CHANGE_KILLS) {
		healths[machine - machines].killed_by = change_number(text);
		trouble_note(machine, TROUBLE_DEAD, true);
	}
	if (runs && kind == CHANGE_FILLS_DISK)
		trouble_note(machine, TROUBLE_FULL, true);
	troubles_show(machine);
}

static void dpkg_ends(struct machine *machine)
{
	struct inode *lock = disk_find(&machine->disk, "/var/lib/dpkg/lock");
	disk_write(&machine->disk, "/var/lib/dpkg/status", FORMAT("%u\n", ++world.serial), 0644);
	lock->record_holder = NULL;
	lock->writers++;
	inode_close_writer(lock);
}

static void boot(struct machine *machine)
{
	if (machine->is_up || (troubles_of(machine) & TROUBLE_OFF) != 0)
		return;
	trouble_note(machine, TROUBLE_BOOTING, true);
	machine_boot(machine);
	disk_make(&machine->disk, "/run/systemd/system", S_IFDIR | 0755);
	machine->boot_ends_ns = world.now_ns + world_between_ms(3000, 25000);
	machine_start_service(machine);
}

void trouble_begin(struct machine *machine, enum trouble trouble)
{
	if ((troubles_of(machine) & trouble) != 0 || !machine_is_writable(machine) || machine->command != NULL)
		return;
	trouble_note(machine, trouble, true);
	if (trouble == TROUBLE_HELD) {
		disk_find(&machine->disk, "/var/lib/dpkg/lock")->record_holder = machine;
		disk_replace(&machine->disk, view_path(OTHER_NAME), FORMAT("package %u\n", ++world.serial));
		timer_set(SECONDS, dpkg_ends, machine);
	}
	if (trouble == TROUBLE_PAUSED)
		machine_run(machine, "pause", NULL);
	if (trouble == TROUBLE_OFF || trouble == TROUBLE_BOOTING)
		machine_halt(machine);
	if (trouble == TROUBLE_BOOTING)
		timer_set(3 * SECONDS, boot, machine);
}

/* False: it needs a command, which the machine cannot run now. */
static bool trouble_repair(struct machine *machine, enum trouble trouble)
{
	if (trouble == TROUBLE_HELD)
		return machine_is_writable(machine) && machine_is_online(machine) &&
		       machine_run(machine, "pull", OTHER_NAME);
	if (trouble == TROUBLE_PAUSED)
		return machine_is_writable(machine) && machine_run(machine, "resume", NULL);
	return trouble != TROUBLE_BOOTING;
}

void troubles_end(struct machine *machine, unsigned troubles)
{
	for (enum trouble trouble = TROUBLE_DEAD; trouble != 0; trouble >>= 1) {
		if ((troubles_of(machine) & troubles & trouble) == 0 || !trouble_repair(machine, trouble))
			continue;
		trouble_note(machine, trouble, false);
		if (trouble == TROUBLE_OFF)
			boot(machine);
		else if (trouble == TROUBLE_CUT_OFF)
			machine_notify(machine, NULL);
		else if (trouble == TROUBLE_DEAD || trouble == TROUBLE_STANDBY)
			service_load(machine);
	}
}

void troubles_advance(void)
{
	for (EACH_MACHINE(machine)) {
		if ((troubles_of(machine) & TROUBLE_BOOTING) != 0 && machine->is_up &&
		    world.now_ns >= machine->boot_ends_ns - SECONDS)
			trouble_note(machine, TROUBLE_BOOTING, false);
		troubles_show(machine);
	}
}
