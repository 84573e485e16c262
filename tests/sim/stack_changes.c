/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/stack_changes.h"

#include "base/clock.h"
#include "replica/loop/loop_private.h"
#include "store/object/plan.h"
#include "tests/sim/stack_checker.h"
#include "tests/sim/stack_counters.h"
#include "tests/sim/stack_machine.h"

enum {
	CHANGES_EVERY_US = 50 * WORLD_MS,
	CHANGES_OVERLAP_PPM = 400000,
	CHANGES_OVERLAP_US = 10 * WORLD_MS,
	CHANGES_OTHER_NODE_PPM = 20000,
	CHANGES_SLOW_PPM = 700000,
	CHANGES_SLOW_US = 400 * WORLD_MS,
	CHANGES_HURRIED_PPM = 200000,
	CHANGES_HURRIED_MS = 10,
	CHANGES_DEADLINE_MS = 1500,
	CHANGES_TRIES = 10,
	CHANGES_DIRECTORY_PPM = 500000,
};

enum changes_event { CHANGES_NEXT, CHANGES_SLOW, CHANGES_READ };

struct change {
	struct arena arena;
	struct plan plan;
	unsigned node;
};

static const char *const directories[] = {CHANGES_DIRECTORIES};

static struct {
	void (*read)(unsigned node);
	struct change slow; /* an unlink that is planned, but not proposed yet; node 0: none */
	unsigned node;      /* that makes most changes at present */
	bool gives_up_early, calm;
} changes;

/* A node that installs a snapshot may give a proposal up long before its deadline. That is too rare to wait for, so
 * some runs pretend that the deadline is later than it is. */
struct read_lease_ask real_loop_shown(struct loop *loop, const struct pending_try *try) __asm__("__real_loop_shown");
struct read_lease_ask wrap_loop_shown(struct loop *loop, const struct pending_try *try) __asm__("__wrap_loop_shown");
struct read_lease_ask wrap_loop_shown(struct loop *loop, const struct pending_try *try)
{
	struct pending_try patient = *try;
	if (changes.gives_up_early && try->shown_until_ns != 0)
		patient.shown_until_ns = UINT64_MAX;
	return real_loop_shown(loop, &patient);
}

static void changes_ignore(void *argument, enum err err, struct kv_result *result)
{
	kv_result_free(result);
}

/* A client's change, which needs no guards. */
static void changes_by_client(struct kv_op op)
{
	unsigned node = checker_leader();
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	if (node == 0 || !machine_is_up(node))
		return;
	world_enter(node);
	uint64_t deadline_ns = clock_steady_ns() + CHANGES_DEADLINE_MS * CLOCK_NS_PER_MS;
	if (replica_propose(machine_at(node)->replica, &command, deadline_ns, changes_ignore, NULL) != ERR_OK)
		world_say(node, "a client's change is refused");
	world_leave();
}

/* A random name of a file or of one of the directories. False: its parent does not exist. */
static bool changes_pick(struct kv_view *view, bool is_directory, struct arena *arena, struct dentry *ret_dentry)
{
	struct object parent;
	size_t at = (size_t)world_below(is_directory ? 3 : sizeof directories / sizeof *directories);
	const char *name = !is_directory ? "f" : at != 0 ? "in" : world_below(2) == 0 ? "a" : "b";
	return object_read(view, bytes_of_string(directories[at]), arena, &parent) == ERR_OK &&
	       dentry_read(view, &parent, name, arena, ret_dentry) == VERDICT_GO;
}

static enum verdict changes_plan(struct kv_view *view, struct plan *plan)
{
	bool is_directory = world_chance(CHANGES_DIRECTORY_PPM);
	struct dentry first, second;
	struct attr attr;
	if (!changes_pick(view, is_directory, plan->arena, &first))
		return VERDICT_ABSENT;
	if (first.kind == DENTRY_NEGATIVE)
		return plan_make(plan, &first, &(struct plan_make){.kind = is_directory ? NOTE_MKDIR : NOTE_CREATE});
	enum { ATTR, LINK, RENAME, EXCHANGE, REMOVE, WAYS = REMOVE + 2 };
	uint64_t way = world_below(WAYS);
	if (way >= REMOVE)
		return is_directory ? plan_rmdir(plan, &first) : plan_unlink(plan, &first);
	if (way == ATTR)
		return object_attr(&first.object, &attr) == ERR_OK ? plan_attr(plan, &first.object, &attr)
		                                                   : VERDICT_UNREADABLE;
	for (int tries = 0; tries < CHANGES_TRIES; tries++) {
		/* A directory stays at its depth, so that all directories are read. */
		if (!changes_pick(view, is_directory, plan->arena, &second) ||
		    bytes_equal(first.file_key, second.file_key) ||
		    (is_directory && first.parent_key.size != second.parent_key.size))
			continue;
		if (way == LINK && !is_directory)
			return plan_link(plan, &first.object, &second);
		return plan_rename(plan, &first, &second, way == EXCHANGE ? PLAN_EXCHANGE : PLAN_REPLACE, 0);
	}
	return VERDICT_ABSENT;
}

static void changes_ended(void *argument, enum err err, struct kv_result *result)
{
	if (err == ERR_OK && result->err == ERR_OK && result->succeeded)
		counters_add(COUNTER_READ_LEASE_RESUMED);
	kv_result_free(result);
	world_plan(WORLD_CHANGES, (unsigned)(uintptr_t)argument, 0, CHANGES_READ, NULL);
}

/* Frees the change. */
static void changes_propose(struct change *change)
{
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = plan_txn(&change->plan)};
	uint64_t wait_ms = world_below(world_chance(CHANGES_HURRIED_PPM) ? CHANGES_HURRIED_MS : CHANGES_DEADLINE_MS);
	world_enter(change->node);
	if (machine_is_up(change->node) &&
	    replica_propose_suspending(machine_at(change->node)->replica, &command,
	                               clock_steady_ns() + wait_ms * CLOCK_NS_PER_MS, changes_ended,
	                               (void *)(uintptr_t)change->node) != ERR_OK)
		world_say(change->node, "a change is refused");
	world_leave();
	arena_fini(&change->arena);
	*change = (struct change){0};
}

static void changes_make(unsigned node)
{
	struct change change = {.node = node};
	struct kv_directory top;
	plan_init(&change.plan, &change.arena);
	world_enter(node);
	struct kv_view *view = kv_view_open(replica_kv(machine_at(node)->replica));
	bool has_top = kv_directory(view, BYTES_LITERAL(CHANGES_TOP), &top) == ERR_OK;
	enum verdict verdict = changes_plan(view, &change.plan);
	kv_view_close(view);
	world_leave();
	if (!has_top)
		changes_by_client((struct kv_op){.kind = KV_PUT, .put.key = BYTES_LITERAL(CHANGES_TOP "kept")});
	if (verdict != VERDICT_GO) {
		arena_fini(&change.arena);
	} else if (change.plan.note.kind == NOTE_UNLINK && changes.slow.node == 0 && world_chance(CHANGES_SLOW_PPM)) {
		changes.slow = change;
		changes_by_client(
		    (struct kv_op){.kind = KV_DELETE, .del.range.start = read_lease_directory(change.plan.note.path)});
		world_plan(WORLD_CHANGES, 0, world_below(CHANGES_SLOW_US), CHANGES_SLOW, NULL);
	} else {
		changes_propose(&change);
	}
}

static void changes_on_time(const struct event *event)
{
	if (changes.calm)
		return;
	if (event->number == CHANGES_READ) {
		changes.read(event->node);
	} else if (event->number == CHANGES_SLOW) {
		changes_propose(&changes.slow);
	} else {
		if (!machine_is_up(changes.node) || world_chance(CHANGES_OTHER_NODE_PPM))
			changes.node = 1 + (unsigned)world_below(machine_count());
		if (machine_is_up(changes.node))
			changes_make(changes.node);
		uint64_t pause_us = world_chance(CHANGES_OVERLAP_PPM) ? CHANGES_OVERLAP_US : CHANGES_EVERY_US;
		world_plan(WORLD_CHANGES, 0, world_below(pause_us), CHANGES_NEXT, NULL);
	}
}

void changes_begin(bool is_wanted, void (*read)(unsigned node))
{
	changes = (typeof(changes)){.read = read, .node = 1, .gives_up_early = is_wanted && world_seed % 2 == 0};
	world_handle(WORLD_CHANGES, changes_on_time);
	if (is_wanted)
		world_plan(WORLD_CHANGES, 0, 0, CHANGES_NEXT, NULL);
}

void changes_calm(void)
{
	changes.calm = true;
	arena_fini(&changes.slow.arena);
	changes.slow = (struct change){0};
}
