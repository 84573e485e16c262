/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/process.h"

#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/check.h"
#include "tests/sim/sync/checker.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#define SANITIZER(call) __##call
#else
#define SANITIZER(call) ((void)0)
#endif

enum { PROCESSES_MAX = 4 * MACHINES_MAX, PROCESS_STACK_BYTES = 512 << 10, TIMERS_MAX = 4 * MACHINES_MAX };

struct process *current;
static struct process processes[PROCESSES_MAX];
static struct timer {
	int64_t due_ns;
	timer_action *action;
	struct machine *machine;
} timers[TIMERS_MAX];

static struct scheduler {
	struct place place;
	void *fake_stack; /* for the sanitizer, like the next two */
	const void *stack;
	size_t stack_bytes;
	size_t process_count; /* the later slots are free */
	size_t timer_count;
	const struct machine *target; /* of the ambush; NULL: none */
	unsigned effects_left;
	bool has_ambushed;
	/* Sync keeps a machine's own host names in static variables, so rounds of /etc/hosts must not overlap. */
	const struct process *exclusive;
} scheduler;

/* ---- lives ---- */

void processes_reset(void)
{
	for (size_t at = 0; at < scheduler.process_count; at++)
		processes[at].machine = NULL;
	memset(&scheduler, 0, sizeof scheduler);
}

static void process_begin(void)
{
	SANITIZER(sanitizer_finish_switch_fiber(NULL, &scheduler.stack, &scheduler.stack_bytes));
	current->run(current);
	process_exit();
}

struct process *process_start(struct machine *machine, void (*run)(struct process *process))
{
	struct process *process = processes;
	while (process->machine != NULL)
		check(++process < processes + PROCESSES_MAX);
	scheduler.process_count = MAX(scheduler.process_count, (size_t)(process - processes) + 1);
	void *stack =
	    process->stack
	        ?: mmap(NULL, PROCESS_STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	check(stack != MAP_FAILED);
	SANITIZER(asan_unpoison_memory_region(stack, PROCESS_STACK_BYTES));
	*process = (struct process){
	    .machine = machine, .run = run, .umask = 022, .until_ns = world.now_ns + MS, .stack = stack};
	place_init(&process->place, stack, PROCESS_STACK_BYTES, process_begin);
	return process;
}

void process_borrow(struct machine *machine)
{
	static struct process reader;
	reader.machine = machine;
	current = machine != NULL ? &reader : NULL;
}

void process_close(struct process *process, struct open_file *file)
{
	struct inode *inode = file->inode;
	if (inode->flock_holder == file)
		inode->flock_holder = NULL;
	if (inode->record_holder == process)
		inode->record_holder = NULL;
	if (file->writes)
		inode_close_writer(inode);
	file->inode = NULL;
}

/* The fibre is abandoned with all that it has allocated. */
void process_kill(struct process *process)
{
	struct machine *machine = process->machine;
	for (size_t at = 0; at < DISK_WATCHERS_MAX; at++)
		if (machine->disk.watchers[at] == &process->watcher)
			machine->disk.watchers[at] = NULL;
	for (size_t at = 0; at < PROCESS_FILES_MAX; at++)
		if (process->files[at].inode != NULL)
			process_close(process, &process->files[at]);
	if (process_has_channel(process))
		process->entry->worker = NULL;
	machine->command = machine->command != process ? machine->command : NULL;
	scheduler.exclusive = scheduler.exclusive != process ? scheduler.exclusive : NULL;
	process->machine = NULL;
}

void processes_kill(const struct machine *machine)
{
	for (size_t at = 0; at < scheduler.process_count; at++)
		if (processes[at].machine == machine)
			process_kill(&processes[at]);
}

/* ---- waiting ---- */

static void process_leave(void)
{
	struct process *process = current;
	SANITIZER(sanitizer_start_switch_fiber(&process->fake_stack, scheduler.stack, scheduler.stack_bytes));
	place_go(&process->place, &scheduler.place);
	SANITIZER(sanitizer_finish_switch_fiber(process->fake_stack, &scheduler.stack, &scheduler.stack_bytes));
	process->is_idle = process->hears_files = process->hears_channel = false;
	process->wanted_lock = NULL;
}

static void process_yield(int64_t until_ns)
{
	checker_see_sync(current);
	current->until_ns = until_ns;
	process_leave();
}

void process_exit(void)
{
	checker_see_sync(current);
	process_kill(current);
	process_leave();
	__builtin_unreachable();
}

void process_sleep(int64_t duration_ns)
{
	scheduler.exclusive = world_is(SHAPE_HOSTS) ? current : NULL;
	process_yield(world.now_ns + duration_ns);
	scheduler.exclusive = NULL;
}

void process_wait_for_lock(const struct inode *inode)
{
	current->wanted_lock = inode;
	process_yield(INT64_MAX);
}

/* Sometimes the disk is slow as well, so that the other machines can act before the change. */
void process_effect(void)
{
	if (current->machine != scheduler.target || --scheduler.effects_left != 0)
		return;
	scheduler.has_ambushed = true;
	scheduler.target = NULL;
	process_sleep(world_one_in(3) ? world_between_ms(1, 400) : MS);
}

void process_attract_ambush(void)
{
	if (current->machine == scheduler.target && scheduler.effects_left % 2 == 0)
		scheduler.effects_left = 1;
}

WRAP(int, poll, struct pollfd *ends, nfds_t count, int timeout_ms)
{
	for (nfds_t at = 0; at < count; at++) {
		current->hears_files |= ends[at].fd == FD_INOTIFY;
		current->hears_channel |= ends[at].fd == FD_CHANNEL;
	}
	current->is_idle = current->hears_files;
	current->earliest_ns = world.now_ns + MS / 10;
	process_yield(timeout_ms >= 0 ? world.now_ns + timeout_ms * MS : INT64_MAX);
	return 0;
}

WRAP(int, __poll_chk, struct pollfd *ends, nfds_t count, int timeout_ms, size_t size)
{
	return wrap_poll(ends, count, timeout_ms);
}

WRAP(void, _exit, int status)
{
	process_exit();
}

/* ---- scheduling ---- */

static int64_t process_due_ns(const struct process *process)
{
	const struct machine *machine = process->machine;
	int64_t due_ns = process->until_ns;
	if (machine == NULL || (scheduler.exclusive != NULL && scheduler.exclusive != process))
		return INT64_MAX;
	if ((process->hears_files && process->watcher.size != 0) ||
	    (process->hears_channel && !process_has_channel(process)) ||
	    (process->wanted_lock != NULL && process->wanted_lock->flock_holder == NULL))
		due_ns = 0;
	if (process->hears_channel && process->entry->notice.due_ns != 0)
		due_ns = MIN(due_ns, process->entry->notice.due_ns);
	if (process->hears_files && process->probe.due_ns != 0)
		due_ns = MIN(due_ns, process->probe.due_ns);
	return MAX(due_ns, process->earliest_ns);
}

void timer_set(int64_t delay_ns, timer_action *action, struct machine *machine)
{
	size_t at = scheduler.timer_count++;
	check(at < TIMERS_MAX);
	for (; at != 0 && timers[at - 1].due_ns <= world.now_ns + delay_ns; at--)
		timers[at] = timers[at - 1];
	timers[at] = (struct timer){world.now_ns + delay_ns, action, machine};
}

bool processes_are_idle(void)
{
	for (const struct process *process = processes; process < processes + scheduler.process_count; process++)
		if (process->machine != NULL &&
		    (!process->is_idle || (process->probe.due_ns != 0 && process->probe.job.kind != PROBE_RECOVERY)))
			return false;
	return scheduler.timer_count == 0;
}

static void process_resume(struct process *process)
{
	current = process;
	SANITIZER(sanitizer_start_switch_fiber(&scheduler.fake_stack, process->stack, PROCESS_STACK_BYTES));
	place_go(&scheduler.place, &process->place);
	SANITIZER(sanitizer_finish_switch_fiber(scheduler.fake_stack, NULL, NULL));
	current = NULL;
}

void processes_run(int64_t duration_ns)
{
	int64_t end_ns = world.now_ns + duration_ns;
	for (scheduler.has_ambushed = false; !scheduler.has_ambushed;) {
		struct process *next = NULL;
		int64_t due_ns = scheduler.timer_count != 0 ? timers[scheduler.timer_count - 1].due_ns : INT64_MAX;
		for (struct process *process = processes; process < processes + scheduler.process_count; process++) {
			int64_t own_ns = process_due_ns(process);
			next = own_ns < due_ns ? process : next;
			due_ns = MIN(own_ns, due_ns);
		}
		world.now_ns = MAX(world.now_ns, MIN(due_ns, end_ns));
		if (due_ns > end_ns)
			return;
		if (next != NULL) {
			process_resume(next);
		} else {
			const struct timer timer = timers[--scheduler.timer_count];
			world.changed_ns = world.now_ns;
			timer.action(timer.machine);
		}
	}
}

void processes_ambush(int64_t duration_ns, const struct machine *machine, unsigned count)
{
	scheduler.target = machine;
	scheduler.effects_left = count;
	processes_run(duration_ns);
	if (scheduler.has_ambushed)
		world_count("fault", "an event between two effects of a round");
	scheduler.target = NULL;
}
