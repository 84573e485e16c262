/* SPDX-License-Identifier: Apache-2.0 */
/* Accidents, faults and commands. Most faults end by a timer; the administrator in story.c ends the others. */
#include <string.h>

#include "tests/sim/sync/events.h"
#include "tests/sim/sync/node.h"

#define FULL_DISK "save on a full disk"
#define DPKG_LOCK "/var/lib/dpkg/lock"

static bool lasts(timer_action *end, struct machine *machine)
{
	timer_set(world_one_in(25) ? 40 * SECONDS : world_between_ms(50, 4000), end, machine);
	return true;
}

/* No program but sync is using the synced files. */
static bool is_calm(const struct machine *machine)
{
	return machine_is_writable(machine) && machine->writer.inode == NULL && !machine->runs_dpkg;
}

static bool damage(struct machine *machine, const char *what)
{
	const struct file *file = edits_pick(machine);
	if (file == NULL || world_is(SHAPE_USERS))
		return false;
	const char *path = view_path(file->name);
	disk_replace(&machine->disk, path,
	             FORMAT("%s# %s %u\n", disk_text(&machine->disk, path), what, ++world.serial));
	checker_excuse(EXCUSES_HOLDS, machine, file->name, what);
	checker_see_accident(machine, what);
	return true;
}

/* ---- processes and power ---- */

static bool fault_crash(struct machine *machine)
{
	if (!machine->serves)
		return false;
	if (machine->command != NULL || machine->entries->worker == NULL)
		checker_excuse(EXCUSES_HOLDS, machine, ALL_FILES, "interrupted-command");
	machine_kill_service(machine);
	timer_set(SECONDS, machine_start_service, machine);
	return true;
}

static bool fault_stop(struct machine *machine)
{
	if (!machine->serves)
		return false;
	machine_stop_service(machine);
	return lasts(machine_start_service, machine);
}

/* The edits that follow are often made during the boot, and must be published all the same. Some boots never end. */
static void boot(struct machine *machine)
{
	machine_boot(machine);
	disk_make(&machine->disk, "/run/systemd/system", S_IFDIR | 0755);
	machine->boot_ends_ns = world_one_in(4) ? INT64_MAX : world.now_ns + world_between_ms(500, 30000);
	machine_start_service(machine);
}

static void script_runs(struct machine *machine)
{
	damage(machine, "boot script");
}

static void boot_with_early_script(struct machine *machine)
{
	machine_boot(machine);
	script_runs(machine);
	machine_start_service(machine);
}

/* It may be the last job of the boot. */
static void late_script_runs(struct machine *machine)
{
	const struct view before = checker_view(machine);
	if (world.now_ns >= machine->boot_ends_ns || machine->scripted.name != NULL || machine->command != NULL ||
	    !damage(machine, ACCIDENT_LATE_SCRIPT))
		return;
	machine->scripted = view_changes(before, checker_view(machine)).files[0];
	if (world_one_in(2))
		machine->boot_ends_ns = world.now_ns + 10 * MS;
}

static void boot_with_late_script(struct machine *machine)
{
	boot(machine);
	timer_set(world_between_ms(500, 5000), late_script_runs, machine);
}

/* An edit that sync has not seen before a reboot is held. */
static bool go_down(struct machine *machine, timer_action *come_back)
{
	if (!machine->is_up)
		return false;
	checker_excuse_edits(machine, "reboot");
	if (machine->writer.inode != NULL)
		checker_excuse(EXCUSES_HOLDS, machine, machine->writer.file.name, "reboot");
	if (machine->command != NULL)
		checker_excuse(EXCUSES_HOLDS, machine, ALL_FILES, "interrupted-command");
	machine_halt(machine);
	return lasts(come_back, machine);
}

static bool fault_reboot(struct machine *machine)
{
	return go_down(machine, boot);
}

static bool fault_early_script(struct machine *machine)
{
	return go_down(machine, boot_with_early_script);
}

static bool fault_late_script(struct machine *machine)
{
	return go_down(machine, boot_with_late_script);
}

/* A change of only the machine's own lines is not published, so nobody flushes it, and the cut can tear the file. */
bool fault_power_cut(struct machine *machine)
{
	if (machine->is_unmounted || !go_down(machine, boot))
		return false;
	const char *text = FORMAT("%s", disk_text(&machine->disk, world.setup.path));
	bool is_from_agent =
	    machine->agent_file != NULL && machine->agent_file == disk_find(&machine->disk, world.setup.path);
	disk_cut_power(&machine->disk);
	if (is_from_agent && strcmp(text, disk_text(&machine->disk, world.setup.path)) != 0)
		checker_excuse(EXCUSES_HOLDS, machine, ALL_FILES, "torn-hosts");
	checker_see_power_cut(machine);
	return true;
}

/* ---- disks ---- */

static struct volume *pick_volume(struct machine *machine)
{
	return &machine->disk.volumes[world_is(SHAPE_OUTSIDE) ? world_below(VOLUMES) : VOLUME_ROOT];
}

/* "Limits": sync cannot tell that the disk was full if it did not run in the meantime. */
static void disk_recovers(struct machine *machine)
{
	if (machine->rounds == machine->rounds_when_full)
		checker_pardon(machine, FULL_DISK);
	for (size_t at = 0; at < VOLUMES; at++)
		machine->disk.volumes[at].is_full = machine->disk.volumes[at].is_read_only = false;
	events_expect_retry();
}

static bool fault_full_disk(struct machine *machine)
{
	const struct file *file = world_is(SHAPES_FILES) ? edits_pick(machine) : NULL;
	struct volume *volume = pick_volume(machine);
	if (!is_calm(machine))
		return false;
	if (file != NULL && disk_find(&machine->disk, view_path(file->name))->volume == volume) {
		disk_write(&machine->disk, view_path(file->name), "", 0);
		checker_see_accident(machine, FULL_DISK);
	}
	volume->is_full = true;
	machine->rounds_when_full = machine->rounds;
	return lasts(disk_recovers, machine);
}

static bool fault_read_only(struct machine *machine)
{
	if (!is_calm(machine))
		return false;
	pick_volume(machine)->is_read_only = true;
	machine->hides_generation |=
	    machine->command != NULL || (machine->entries->worker != NULL && !machine->entries->worker->is_idle);
	return lasts(disk_recovers, machine);
}

/* The checker is not told, because the files are only hidden. */
static void mount_returns(struct machine *machine)
{
	machine->is_unmounted = false;
	disk_mount(&machine->disk, DATA_MOUNT);
	events_expect_retry();
}

static bool fault_unmount(struct machine *machine)
{
	if (!is_calm(machine) || machine->command != NULL || machine->entries->worker == NULL ||
	    !machine->entries->worker->is_idle)
		return false;
	machine->is_unmounted = true;
	disk_unmount(&machine->disk, DATA_MOUNT);
	return lasts(mount_returns, machine);
}

static void events_return(struct machine *machine)
{
	if (machine->disk.events == EVENTS_VANISH)
		events_expect_retry();
	machine->disk.events = EVENTS_ARRIVE;
}

/* Without events, sync also cannot tell that a save is under way, or that the disk was full. */
static bool fault_lose_events(struct machine *machine)
{
	if (machine->disk.events != EVENTS_ARRIVE)
		return false;
	machine->disk.events = world_one_in(2) ? EVENTS_OVERFLOW : EVENTS_VANISH;
	timer_set(world_between_ms(50, 4000), events_return, machine);
	return true;
}

/* ---- accidents ---- */

static void dpkg_ends(struct machine *machine)
{
	if (!machine->runs_dpkg)
		return;
	disk_write(&machine->disk, "/var/lib/dpkg/status", "installed\n", 0644);
	struct inode *lock = disk_find(&machine->disk, DPKG_LOCK);
	lock->record_holder = NULL;
	lock->writers++;
	inode_close_writer(lock);
	machine->runs_dpkg = false;
}

static bool fault_package(struct machine *machine)
{
	if (!is_calm(machine))
		return false;
	checker_excuse(EXCUSES_HOLDS, machine, ALL_FILES, "package");
	machine->runs_dpkg = true;
	disk_find(&machine->disk, DPKG_LOCK)->record_holder = machine;
	disk_write(&machine->disk, "/var/lib/dpkg/updates/0000", "unpacked\n", 0644);
	disk_remove(&machine->disk, "/var/lib/dpkg/updates/0000");
	if (!world_is(SHAPE_KEYS)) /* no package ships authorized keys */
		damage(machine, "package");
	return lasts(dpkg_ends, machine);
}

static bool fault_package_everywhere(struct machine *machine)
{
	const struct random choices = world.random;
	unsigned serial = world.serial;
	for (EACH_MACHINE(each)) {
		world.random = choices;
		world.serial = serial;
		fault_package(each);
	}
	world.serial = serial + 1;
	return true;
}

static bool fault_remove_all(struct machine *machine)
{
	const struct view files = checker_view(machine), published = checker_cluster_view(machine);
	size_t count = 0;
	for (EACH_FILE(file, files))
		count += S_ISREG(file->mode) && view_get(published, file->name).mode != 0;
	if (!is_calm(machine) || (world_is(SHAPES_TREE) && count < 2) || !checker_is_level(machine))
		return false;
	if (world_one_in(2) || !world_is(SHAPES_TREE))
		disk_remove(&machine->disk, world.setup.path);
	for (EACH_FILE(file, files))
		if (strlen(file->name) > 1)
			disk_remove(&machine->disk, view_path(file->name));
	checker_see_accident(machine, ACCIDENT_REMOVAL);
	return true;
}

static bool fault_empty_hosts(struct machine *machine)
{
	if (!is_calm(machine))
		return false;
	disk_write(&machine->disk, world.setup.path, "", 0644);
	checker_see_accident(machine, "failed script");
	return true;
}

void faults_back_up(struct machine *machine)
{
	machine->backup = arena_zero(&world.arena, 1, sizeof *machine->backup);
	disk_copy(machine->backup, &machine->disk);
}

/* As `rsync -a --delete --ignore-times` does it. */
static void restore_tree(struct machine *machine, const char *path)
{
	const struct inode *saved = disk_find(machine->backup, path);
	struct inode *inode = disk_find(&machine->disk, path);
	if (saved == NULL || inode == NULL || !S_ISDIR(saved->now.mode) || !S_ISDIR(inode->now.mode))
		disk_remove(&machine->disk, path);
	if (saved == NULL)
		return;
	inode = disk_make(&machine->disk, path, saved->now.mode);
	if (!S_ISDIR(saved->now.mode))
		inode_append(inode, saved->now.content);
	const struct image sides[] = {inode->now, saved->now};
	for (size_t at = 0; at < sides[0].count + sides[1].count; at++)
		restore_tree(machine, FORMAT("%s/%s", path,
		                             at < sides[0].count ? sides[0].entries[at].name
		                                                 : sides[1].entries[at - sides[0].count].name));
	struct image *image = inode_change(inode);
	image->mode = saved->now.mode;
	image->uid = saved->now.uid;
	image->gid = saved->now.gid;
	image->mtime_ns = saved->now.mtime_ns;
}

/* All of /etc comes back with its timestamps. The list keeps its contents here, and only gets its old time. */
static bool fault_restore(struct machine *machine)
{
	static const char *const tables[] = {"/etc/passwd",  "/etc/shadow",  "/etc/group",  "/etc/gshadow",
	                                     "/etc/passwd-", "/etc/shadow-", "/etc/group-", "/etc/gshadow-"};
	if (!is_calm(machine) || machine->backup == NULL || machine->entries->worker == NULL || !processes_are_idle())
		return false;
	if (world_one_in(2)) {
		machine_kill_service(machine);
		timer_set(SECONDS, machine_start_service, machine);
	}
	const char *entry = FORMAT(SYNCED_DIRECTORY "/%s", machine->entries->synced.file);
	inode_change(disk_find(&machine->disk, entry))->mtime_ns = disk_find(machine->backup, entry)->now.mtime_ns;
	restore_tree(machine, "/etc/machine-id");
	for (size_t at = 0; at < (world_is(SHAPE_USERS) ? COUNT_OF(tables) : 1); at++)
		restore_tree(machine, world_is(SHAPE_USERS) ? tables[at] : world.setup.path);
	inode_change(disk_find(&machine->disk, "/etc"))->mtime_ns = disk_find(machine->backup, "/etc")->now.mtime_ns;
	disk_write_back(&machine->disk);
	checker_see_accident(machine, ACCIDENT_RESTORE);
	return true;
}

/* ---- identities ---- */

static void rename_host(struct machine *machine, unsigned old)
{
	machine_rename(machine);
	if (world_is(SHAPE_HOSTS) && disk_find(&machine->disk, world.setup.path) != NULL)
		disk_replace(&machine->disk, world.setup.path,
		             text_replace(text_replace(disk_text(&machine->disk, world.setup.path),
		                                       FORMAT("1 " HOST_PREFIX "%u", old),
		                                       FORMAT("1 " HOST_PREFIX "%u", machine->host)),
		                          FORMAT("localhost " HOST_PREFIX "%u", old),
		                          FORMAT("localhost " HOST_PREFIX "%u", machine->host)));
	machine->backup = NULL;
	events_expect_retry();
}

static bool fault_rename(struct machine *machine)
{
	if (!is_calm(machine) || !processes_are_idle() || !(world.setup.has_template || world_is(SHAPE_HOSTS)))
		return false;
	rename_host(machine, machine->host);
	checker_see_edit(machine);
	return true;
}

static bool fault_google(struct machine *machine)
{
	const char *text = text_without_lines(disk_text(&machine->disk, world.setup.path), HOSTS_GOOGLE);
	if (edits_pick(machine) == NULL)
		return false;
	disk_replace(&machine->disk, world.setup.path,
	             FORMAT("%s" HOST_ADDRESS_PREFIX "%u " HOST_PREFIX "%u.c.example.internal " HOST_PREFIX
	                    "%u  " HOSTS_GOOGLE "\n",
	                    text, machine->host, machine->host, machine->host));
	machine->agent_file = disk_find(&machine->disk, world.setup.path);
	checker_see_edit(machine);
	return true;
}

/* The machine is replaced by one that boots from an image of the first machine's disk. */
static bool fault_clone(struct machine *machine)
{
	if (machine == machines || !is_calm(machine) || !is_calm(machines) || machines->entries->worker == NULL ||
	    machines->command != NULL)
		return false;
	machine_halt(machine);
	disk_copy(&machine->disk, &machines->disk);
	if (world_is(SHAPE_OUTSIDE))
		disk_mount(&machine->disk, DATA_MOUNT);
	machine->is_receive_only = machine->node != NODE_MEMBER;
	machine->excludes_generated = machines->excludes_generated;
	rename_host(machine, machines->host);
	disk_write(&machine->disk, "/etc/machine-id", FORMAT("%032u\n", machine->host), 0444);
	checker_see_join(machine);
	return lasts(boot, machine);
}

/* ---- checks, reloads and tests ---- */

static bool fault_broken_check(struct machine *machine)
{
	machine->has_broken_check = world.setup.has_check && !machine->has_broken_check;
	events_expect_retry();
	return world.setup.has_check;
}

static bool fault_slow_command(struct machine *machine)
{
	if (world_is(SHAPE_HOSTS) || !(world.setup.has_check || world.setup.has_reload))
		return false;
	machine->next_command_ns = world_one_in(4) ? SHELL_SECONDS_MAX * SECONDS : world_between_ms(200, 8000);
	return true;
}

static void service_recovers(struct machine *machine)
{
	machine->has_broken_reload = machine->has_outage = false;
	events_expect_retry();
}

static bool fault_broken_reload(struct machine *machine)
{
	return (machine->has_broken_reload = world.setup.has_reload) && lasts(service_recovers, machine);
}

static bool fault_outage(struct machine *machine)
{
	machine->has_outage = world.setup.has_test;
	if (world.setup.has_test)
		timer_set(world_between_ms(500, 20000), service_recovers, machine);
	return world.setup.has_test;
}

static bool fault_generate(struct machine *machine)
{
	return machine->generates = world.setup.has_reload;
}

/* ---- the cluster ---- */

static void reconnect(struct machine *machine)
{
	machine->is_partitioned = machine->lacks_node = machine->awaits_stage = false;
	machine_notify(machine, NULL);
}

/* A change whose test loses contact with the cluster is reverted. */
static bool disconnect(struct machine *machine, bool *how)
{
	if (world.setup.has_test)
		checker_excuse(EXCUSES_HOLDS, machine, ALL_FILES, "lost-contact");
	*how = true;
	machine_notify(machine, NULL);
	return lasts(reconnect, machine);
}

static bool fault_partition(struct machine *machine)
{
	return disconnect(machine, &machine->is_partitioned);
}

static bool fault_node_down(struct machine *machine)
{
	return disconnect(machine, &machine->lacks_node);
}

static bool fault_stage(struct machine *machine)
{
	return (machine->awaits_stage = world.setup.is_staged) && lasts(reconnect, machine);
}

static bool fault_lose_answer(struct machine *machine)
{
	return machine->loses_answer = true;
}

static bool fault_compact(struct machine *machine)
{
	node_compact();
	return true;
}

static bool fault_restore_cluster(struct machine *machine)
{
	node_restore(world_one_in(2) ? RESTORE_SNAPSHOT : RESTORE_BACKUP);
	return true;
}

/* ---- commands ---- */

/* NULL: the whole path. */
static const char *pick_name(const struct machine *machine)
{
	const struct view differences = view_changes(checker_view(machine), checker_cluster_view(machine));
	return differences.count != 0 && world_one_in(2)
	           ? differences.files[world_below((unsigned)differences.count)].name
	           : NULL;
}

/* Nobody pushes a machine's own values, or the deletion of the whole path. */
static bool command_push(struct machine *machine)
{
	const struct view files = checker_view(machine);
	return files.count != 0 && !checker_has_own_values(files) && !machine->generates &&
	       machine_run(machine, "push", pick_name(machine));
}

static bool command_pull(struct machine *machine)
{
	return machine_run(machine, "pull", pick_name(machine));
}

static bool command_pause(struct machine *machine)
{
	return machine_run(machine, machine->entries->synced.is_paused ? "resume" : "pause", NULL);
}

static bool command_ack(struct machine *machine)
{
	return machine->entries->report->kept != 0 && machine_run(machine, "ack", NULL);
}

static bool command_look(struct machine *machine)
{
	return machine_run(machine, "status", NULL);
}

static bool command_add(struct machine *machine)
{
	return machine->entries->worker != NULL && machine_run(machine, "add", NULL);
}

static bool command_remove(struct machine *machine)
{
	return machine != machines && machine_run(machine, "remove", NULL);
}

const struct event fault_events[] = {
    {"status", SHAPES_ALL, 1, REACH_NONE, command_look},
    {"crash", SHAPES_ALL, 5, REACH_NONE, fault_crash},
    {"stop", SHAPES_ALL, 2, REACH_NONE, fault_stop},
    {"reboot", SHAPES_ALL, 2, REACH_NONE, fault_reboot},
    {"early-boot-script", SHAPES_FILES, 2, REACH_NONE, fault_early_script},
    {"late-boot-script", SHAPES_FILES, 2, REACH_NONE, fault_late_script},
    {"power-cut", SHAPES_ALL, 5, REACH_NONE, fault_power_cut},
    {"full-disk", SHAPES_ALL, 2, REACH_MACHINE, fault_full_disk},
    {"read-only-disk", SHAPES_ALL, 2, REACH_NONE, fault_read_only},
    {"unmount", SHAPE_OUTSIDE, 4, REACH_NONE, fault_unmount},
    {"lost-events", SHAPES_ALL, 2, REACH_NONE, fault_lose_events},
    {"package", SHAPES_ALL, 2, REACH_NONE, fault_package},
    {"package-everywhere", SHAPES_FILES, 1, REACH_NONE, fault_package_everywhere},
    {"remove-all", SHAPES_FILES, 2, REACH_FILES, fault_remove_all},
    {"empty-hosts", SHAPE_HOSTS, 2, REACH_FILES, fault_empty_hosts},
    {"restore-etc", SHAPES_ALL & ~SHAPE_OUTSIDE, 4, REACH_MACHINE, fault_restore},
    {"rename-host", SHAPES_FILES, 2, REACH_MACHINE, fault_rename},
    {"google-hosts", SHAPE_HOSTS, 4, REACH_NONE, fault_google},
    {"clone", SHAPES_ALL, 2, REACH_SERVICE, fault_clone},
    {"broken-check", SHAPES_FILES, 2, REACH_MACHINE, fault_broken_check},
    {"slow-command", SHAPES_ALL, 2, REACH_NONE, fault_slow_command},
    {"broken-reload", SHAPES_ALL, 2, REACH_SERVICE, fault_broken_reload},
    {"outage", SHAPES_FILES, 3, REACH_MACHINE, fault_outage},
    {"generated-file", SHAPES_CONFIG, 1, REACH_MACHINE, fault_generate},
    {"lost-quorum", SHAPES_ALL, 3, REACH_NONE, fault_partition},
    {"node-down", SHAPES_ALL, 2, REACH_NONE, fault_node_down},
    {"closed-stage", SHAPES_FILES, 4, REACH_NONE, fault_stage},
    {"lost-answer", SHAPES_ALL, 3, REACH_NONE, fault_lose_answer},
    {"compaction", SHAPES_ALL, 1, REACH_NONE, fault_compact},
    {"restore-cluster", SHAPES_ALL, 2, REACH_CLUSTER, fault_restore_cluster},
    {"push", SHAPES_ALL, 2, REACH_SERVICE, command_push},
    {"pull", SHAPES_ALL, 2, REACH_SERVICE, command_pull},
    {"pause-or-resume", SHAPES_ALL, 3, REACH_MACHINE, command_pause},
    {"ack", SHAPES_ALL, 2, REACH_NONE, command_ack},
    {"add-again", SHAPES_ALL, 1, REACH_NONE, command_add},
    {"remove", SHAPES_ALL, 1, REACH_SERVICE, command_remove},
    {0},
};
