/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/stack_reads.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/proto.h"
#include "replica/reads/holding.h"
#include "tests/sim/stack_changes.h"
#include "tests/sim/stack_checker.h"
#include "tests/sim/stack_counters.h"
#include "tests/sim/stack_history.h"
#include "tests/sim/stack_machine.h"
#include "tests/sim/stack_network.h"
#include "tests/support/outline.h"

enum {
	READS_SEEDS_PPM = 600000,
	READS_CHANGES_SEEDS = 5, /* every fifth seed has the programs of stack_changes.h */
	READS_STOP_SEEDS_PPM = 400000,
	READS_EVERY_US = 40 * WORLD_MS,
	READS_BARRIER_MS = 2000,
	/* With clocks that run as differently as they may, the leader's wait covers a stop of this length. */
	READS_STOP_US_MAX = 900 * WORLD_MS,
	READS_STOP_PPM = 30000,
	READS_TRANSFER_SEEDS_PPM = 300000,
	READS_TRANSFER_PPM = 10000,
	READS_CUT_SEEDS_PPM = 200000,
	READS_SAVE_SEEDS_PPM = 300000,
	READS_SAVE_PPM = 100000,
	READS_SAVE_MS_MAX = 500, /* its deadline comes before or after the end of a lease */
	READS_BUSY_SEEDS_PPM = 300000,
	READS_BURST_MAX = 60,  /* steps */
	READS_BURST_TAIL = 40, /* its last steps, in which only file 0 is written */
	READS_BURST_EVERY_US = 20 * WORLD_MS,
	READS_REST_PPM = 400000, /* a longer pause after a burst, so that the subtree gets leases again */
	READS_REST_US = 5 * WORLD_S,
	READS_DELETE_PPM = 20000,
	READS_BUSY_SAVE_PPM = 700000,
	READS_RARE_PPM = 30000,
	READS_LEFT_MS = 130,              /* of a lease: enough for a commit */
	READS_QUIET_US = 2300 * WORLD_MS, /* after which a subtree gets leases */
	READS_FAR_US = 30 * WORLD_MS,
	READS_BURST = WORLD_NODES_MAX + 1, /* numbers of events; the others have that of a node */
	READS_WRITE,
	READS_OVERWRITE,
	READS_SAVES_IN_A_ROW = 4,
	READS_CHILDREN_MAX = 1000,
	READS_LATELY_MS = 1000,
	READS_CUT_IN_US = 10 * WORLD_MS,      /* a round trip in calm weather */
	READS_CUT_PAUSE_US = 1500 * WORLD_MS, /* the leader stops waiting for the node */
	READS_CUT_US = 2 * WORLD_S,
	READS_CALLS_US = 100 * WORLD_MS,   /* after such a transfer */
	READS_STOP_APART_US = 2 * WORLD_S, /* no lease lasts from one stop of a node to the next */
};

static const char *const directories[] = {"/",       "/key/",       "/mark/",    "/failed/",
                                          "/lease/", "/lease/1/",   "/lease/2/", "/lease/3/",
                                          "/busy/",  "/busy/deep/", "/saved/",   CHANGES_DIRECTORIES};
enum {
	READS_KEYS = 1, /* which clients change */
	READS_DIRECTORIES = sizeof directories / sizeof *directories,
	READS_CHANGED = READS_DIRECTORIES - sizeof((const char *[]){CHANGES_DIRECTORIES}) / sizeof(const char *),
	READS_SAVED = READS_CHANGED - 1,
	READS_DEEP = READS_SAVED - 1,
	READS_BUSY = READS_DEEP - 1
};

struct cached {
	uint64_t until_ns, index, outline;
	uint64_t excluded; /* outline_bit() of the files that it does not cover */
};

struct reader {
	struct cached cache[READS_DIRECTORIES];
	struct cached orphans[READS_DIRECTORIES]; /* of the daemon before: no recall reaches them */
	struct cached earlier[READS_DIRECTORIES]; /* views that slow reads have opened, before they ask for the lease */
	uint64_t stopped_us, stopped_term;        /* when its clock last stopped */
	uint64_t kept; /* outline_bit() of the files in READS_DEEP that it does not ask for */
	bool saves;    /* it shows a change of READS_SAVED that is under way */
	uint64_t kept_saves, rests_until_us;
};

static struct {
	struct reader readers[WORLD_NODES_MAX + 1];
	uint64_t wanted; /* the directories that are read in this run, as bits */
	uint64_t calls_until_us, cut_until_us;
	unsigned cut_node, savers; /* the nodes up to this one save */
	unsigned burst;            /* the steps that are left */
	unsigned changer;          /* the node whose change has ended last */
	uint64_t written_us;
	unsigned starved_node;
	bool starves;
	struct cached skimmed; /* READS_DEEP before the last write */
	bool stops_clocks, transfers, cuts, calm, is_busy, is_far, skims, has_changes;
} reads;

static void reads_recalled(void *argument)
{
	struct reader *reader = argument;
	memset(reader->cache, 0, sizeof reader->cache);
	counters_add(COUNTER_READ_LEASE_RECALLED);
}

static void reads_excluded(void *argument, struct bytes key)
{
	struct reader *reader = argument;
	struct bytes deep = bytes_of_string(directories[READS_DEEP]);
	if (bytes_have_prefix(key, deep))
		reader->kept &= ~outline_bit(bytes_from(key, deep.size));
}

static void reads_suspended(void *argument, struct bytes key)
{
	struct reader *reader = argument;
	for (size_t at = 0; at < READS_DIRECTORIES; at++)
		if (bytes_equal(key, bytes_of_string(directories[at])))
			reader->cache[at] = (struct cached){0};
}

struct read_leases real_holding_ask(struct holding *holding, uint64_t now_ms,
                                    struct arena *arena) __asm__("__real_holding_ask");
struct read_leases wrap_holding_ask(struct holding *holding, uint64_t now_ms,
                                    struct arena *arena) __asm__("__wrap_holding_ask");
struct read_leases wrap_holding_ask(struct holding *holding, uint64_t now_ms, struct arena *arena)
{
	struct read_leases request = real_holding_ask(holding, now_ms, arena);
	for (size_t i = 0; i < request.count; i++) {
		if (request.leases[i].is_subtree)
			counters_add(COUNTER_READ_LEASE_SUBTREE);
	}
	return request;
}

void reads_opened(unsigned node, struct replica *replica)
{
	struct reader *reader = &reads.readers[node];
	memcpy(reader->orphans, reader->cache, sizeof reader->cache);
	memset(reader->cache, 0, sizeof reader->cache);
	if (reader->saves) /* the kernel has no attributes of that file */
		reader->orphans[READS_SAVED] = (struct cached){0};
	reader->saves = false;
	reader->kept = 0;
	replica_set_cache(replica, &(struct replica_cache){.recalled = reads_recalled,
	                                                   .excluded = reads_excluded,
	                                                   .suspended = reads_suspended,
	                                                   .root_size = 1,
	                                                   .argument = reader});
}

void reads_machine_lost(unsigned node)
{
	reads.readers[node] = (struct reader){0};
}

/* ---- the rules ---- */

static unsigned reads_most_advanced(void)
{
	unsigned best = 0;
	for (unsigned node = 1; node <= machine_count(); node++)
		if (machine_is_up(node) && (best == 0 || machine_applied(node) > machine_applied(best)))
			best = node;
	return best;
}

static void reads_judge(unsigned node, size_t at, const struct cached *cached)
{
	const struct reader *reader = &reads.readers[node];
	unsigned best = reads_most_advanced();
	if (best == 0 || machine_applied(best) < cached->index || (at == READS_SAVED && reader->saves))
		return;
	struct replica *replica = machine_at(best)->replica;
	bool has_stopped = reader->stopped_us != 0 && world_now_us() < reader->stopped_us + READS_STOP_APART_US;
	if (has_stopped && replica_place(replica).term != reader->stopped_term)
		return;
	struct kv_view *view = kv_view_open(replica_kv(replica));
	if (outline_without(view, bytes_of_string(directories[at]), cached->excluded) != cached->outline)
		world_fail("n%u shows %s of index %ju under a read lease, but n%u has changed it by index %ju", node,
		           directories[at], (uintmax_t)cached->index, best, (uintmax_t)kv_view_index(view));
	kv_view_close(view);
	counters_add(has_stopped ? COUNTER_READ_LEASE_STOPPED : COUNTER_READ_LEASE_USED);
	if (cached->excluded != 0 && cached->until_ns != 0)
		counters_add(COUNTER_READ_LEASE_PARTIAL);
}

/* ---- reading ---- */

static void reads_ready(void *argument, enum err err)
{
	(void)argument;
	(void)err;
}

/* True: the node asks for the directory that clients change, and is likely to get it. */
static bool reads_renews_keys(unsigned node, size_t at)
{
	uint64_t until_ns = reads.readers[node].cache[at].until_ns;
	return at == READS_KEYS && until_ns != 0 && clock_steady_ns() < until_ns + READS_LATELY_MS * CLOCK_NS_PER_MS;
}

/* Finds the files that no lease covers. The others may shorten the time. */
static uint64_t reads_find_excluded(unsigned node, size_t at, struct kv_view *view, uint64_t *until_ns)
{
	AUTO_ARENA struct arena arena = {0};
	const struct kv_list_request request = {.prefix = bytes_of_string(directories[at]), .max = READS_CHILDREN_MAX};
	struct reader *reader = &reads.readers[node];
	struct kv_child *children = NULL;
	size_t count = 0;
	uint64_t excluded = 0;
	if (kv_list(view, &request, &arena, &children, &count) != ERR_OK)
		return 0;
	for (const struct kv_child *child = children; child < children + count; child++) {
		uint64_t bit = outline_bit(child->name), kept = at == READS_DEEP ? bit : 0;
		if (child->is_directory || reader->kept & kept)
			continue;
		const char *key =
		    arena_format(&arena, "%s%.*s", directories[at], (int)child->name.size, child->name.data);
		reader->kept |= kept;
		uint64_t file_ns =
		    replica_read_lease(machine_at(node)->replica, bytes_of_string(key), kv_view_index(view));
		if (file_ns == 0) {
			excluded |= bit;
			reader->kept &= ~kept;
		} else if (file_ns < *until_ns) {
			*until_ns = file_ns;
		}
	}
	return excluded;
}

/* Once a follower has a lease that excludes both busy files, it gets no entries until the burst ends. File 1 changes a
 * few more times and then rests, so the follower lacks those changes when its leases cover that file again. */
static void reads_starve(unsigned node, uint64_t excluded)
{
	if (!reads.starves || reads.starved_node != 0 || node == checker_leader() || __builtin_popcountll(excluded) < 2)
		return;
	world_say(node, "gets no entries");
	reads.starved_node = node;
	reads.burst = READS_BURST_TAIL + 2;
}

static void reads_fill(unsigned node, size_t at)
{
	struct replica *replica = machine_at(node)->replica;
	struct bytes directory = bytes_of_string(directories[at]);
	struct kv_view *view = kv_view_open(replica_kv(replica));
	uint64_t until_ns = replica_read_lease(replica, directory, kv_view_index(view));
	uint64_t excluded = until_ns != 0 ? reads_find_excluded(node, at, view, &until_ns) : 0;
	bool pending = false;
	if (at == READS_DEEP && reads.burst > READS_BURST_TAIL)
		reads_starve(node, excluded);
	if (until_ns != 0)
		reads.readers[node].cache[at] = (struct cached){until_ns, kv_view_index(view),
		                                                outline_without(view, directory, excluded), excluded};
	else if (replica_barrier(replica, clock_steady_ns() + READS_BARRIER_MS * CLOCK_NS_PER_MS, reads_ready, NULL,
	                         &pending) != ERR_OK)
		world_say(node, "a barrier is refused");
	else if (reads.cuts && node == checker_leader() && reads_renews_keys(node, at))
		world_plan(WORLD_READS, 0, world_below(READS_CUT_IN_US), node, NULL);
	kv_view_close(view);
}

static void reads_do(unsigned node, size_t wanted)
{
	struct reader *reader = &reads.readers[node];
	if (machine_is_up(node) && reads.wanted >> wanted & 1 && clock_steady_ns() >= reader->cache[wanted].until_ns)
		reads_fill(node, wanted);
	for (size_t at = 0; at < READS_DIRECTORIES; at++) {
		if (clock_steady_ns() < reader->cache[at].until_ns)
			reads_judge(node, at, &reader->cache[at]);
		if (clock_steady_ns() < reader->orphans[at].until_ns)
			reads_judge(node, at, &reader->orphans[at]);
	}
}

/* Reads the directories of stack_changes.h, from the cache and from the views of the last call. */
static void reads_do_changed(unsigned node)
{
	for (size_t at = READS_CHANGED; at < READS_DIRECTORIES && machine_is_up(node); at++) {
		struct replica *replica = machine_at(node)->replica;
		struct cached *earlier = &reads.readers[node].earlier[at];
		struct bytes directory = bytes_of_string(directories[at]);
		if (earlier->index != 0 && replica_read_lease(replica, directory, earlier->index) != 0)
			reads_judge(node, at, earlier);
		struct kv_view *view = kv_view_open(replica_kv(replica));
		*earlier =
		    (struct cached){0, kv_view_index(view), outline_without(view, directory, UINT64_MAX), UINT64_MAX};
		kv_view_close(view);
		if (clock_steady_ns() >= reads.readers[node].cache[at].until_ns)
			reads_fill(node, at);
	}
}

static void reads_after_change(unsigned node)
{
	reads.changer = node;
	world_enter(node);
	reads_do_changed(node);
	world_leave();
}

/* ---- saving ---- */

bool reads_is_save(const struct kv_change *change)
{
	return change->event_count != 0 &&
	       (bytes_have_prefix(change->events[0].record.key, bytes_of_string(directories[READS_SAVED])) ||
	        bytes_have_prefix(change->events[0].record.key, BYTES_LITERAL(CHANGES_TOP)) ||
	        bytes_have_prefix(change->events[0].record.key, bytes_of_string(directories[READS_BUSY])));
}

static void reads_keep(struct reader *reader)
{
	struct cached *cached = &reader->cache[READS_SAVED];
	struct kv_view *view = kv_view_open(replica_kv(machine_at((unsigned)(reader - reads.readers))->replica));
	cached->index = kv_view_index(view);
	cached->outline = outline_without(view, bytes_of_string(directories[READS_SAVED]), cached->excluded);
	kv_view_close(view);
	counters_add(COUNTER_READ_LEASE_KEPT);
	/* These saves have just made the file busy, but the lease still covers it. So another writer must recall it. */
	if (reads.is_busy && reader == &reads.readers[1] && ++reader->kept_saves % READS_SAVES_IN_A_ROW == 0) {
		reader->rests_until_us = world_now_us() + READS_CALLS_US;
		world_plan(WORLD_READS, 0, 0, READS_OVERWRITE, NULL);
	}
}

/* After an error, the cache shows the old value again. Reads can come between the steps, so `saves` ends last. */
static void reads_saved(void *argument, enum err err, struct kv_result *result)
{
	struct reader *reader = argument;
	kv_result_free(result);
	if (err == ERR_OK && clock_steady_ns() < reader->cache[READS_SAVED].until_ns)
		reads_keep(reader);
	reader->saves = false;
}

static void reads_created(void *argument, enum err err, struct kv_result *result)
{
	(void)argument;
	(void)err;
	kv_result_free(result);
}

/* Each node has one key, which is never removed. */
static void reads_save(unsigned node)
{
	AUTO_ARENA struct arena arena = {0};
	struct reader *reader = &reads.readers[node];
	struct kv_record record;
	if (!machine_is_up(node) || reader->saves || world_now_us() < reader->rests_until_us)
		return;
	struct replica *replica = machine_at(node)->replica;
	const struct kv_op op = {
	    .kind = KV_PUT, .put.key = bytes_of_string(arena_format(&arena, "%s%u", directories[READS_SAVED], node))};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	struct kv_view *view = kv_view_open(replica_kv(replica));
	reader->saves = command.is_shown = kv_get(view, op.put.key, &arena, &record) == ERR_OK;
	kv_view_close(view);
	uint64_t deadline_ns = clock_steady_ns() + world_below(READS_SAVE_MS_MAX) * CLOCK_NS_PER_MS;
	if (replica_propose(replica, &command, deadline_ns, command.is_shown ? reads_saved : reads_created, reader) !=
	    ERR_OK)
		reader->saves = false;
}

static void reads_write(size_t at, unsigned file, bool deletes)
{
	AUTO_ARENA struct arena arena = {0};
	unsigned node = checker_leader();
	struct bytes key = bytes_of_string(arena_format(&arena, "%s%u", directories[at], file));
	const struct kv_op op = deletes ? (struct kv_op){.kind = KV_DELETE, .del.range.start = key}
	                                : (struct kv_op){.kind = KV_PUT, .put.key = key};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	if (node == 0 || !machine_is_up(node))
		return;
	reads.written_us = world_now_us();
	world_enter(node);
	uint64_t deadline_ns = clock_steady_ns() + READS_BARRIER_MS * CLOCK_NS_PER_MS;
	if (replica_propose(machine_at(node)->replica, &command, deadline_ns, reads_created, NULL) != ERR_OK)
		world_say(node, "a write is refused");
	world_leave();
}

bool reads_withholds_entries(unsigned node)
{
	return reads.starves && node == reads.starved_node;
}

/* File 0 is busy during the whole burst, and file 1 only at its start. File 1 also keeps the directory in existence. */
static void reads_write_burst(void)
{
	uint64_t pause_us = READS_BURST_EVERY_US;
	reads_write(READS_DEEP, 0, world_chance(READS_DELETE_PPM) && !reads.starves);
	if (reads.burst > READS_BURST_TAIL)
		reads_write(READS_DEEP, 1, false);
	if (reads.savers != 0 && world_chance(READS_RARE_PPM))
		reads_write(READS_SAVED, 1, false);
	if (reads.burst-- == 0) {
		reads.starved_node = 0;
		reads.burst = world_below(2) == 0 ? READS_BURST_MAX : (unsigned)world_below(READS_BURST_MAX);
		reads.burst += reads.starves ? READS_BURST_MAX : 0; /* more time for a lease without both files */
		pause_us = world_chance(READS_REST_PPM) && !reads.starves ? READS_REST_US : WORLD_S;
	}
	world_plan(WORLD_READS, 0, world_below(pause_us), READS_BURST, NULL);
}

/* In a run that skims, nodes seldom read the lower directory, so that only a subtree lease covers it. They do when the
 * subtree is quiet, and a write follows. A view from before the previous write must not be covered. */
static void reads_do_busy(unsigned node)
{
	bool has_expired = clock_steady_ns() >= reads.readers[node].cache[READS_BUSY].until_ns;
	reads_do(node, reads.skims || world_below(2) == 0 ? READS_BUSY : READS_DEEP);
	if (!reads.skims || !machine_is_up(node) || !has_expired) /* a look would renew it without the subtree */
		return;
	struct bytes top = bytes_of_string(directories[READS_BUSY]);
	uint64_t until_ns = replica_read_lease(machine_at(node)->replica, top, UINT64_MAX);
	if (until_ns < clock_steady_ns() + READS_LEFT_MS * CLOCK_NS_PER_MS)
		return;
	if (world_now_us() < reads.written_us + READS_QUIET_US)
		return;
	struct bytes deep = bytes_of_string(directories[READS_DEEP]);
	if (reads.skimmed.index != 0 && replica_read_lease(machine_at(node)->replica, deep, reads.skimmed.index) != 0)
		reads_judge(node, READS_DEEP, &reads.skimmed);
	reads_do(node, READS_DEEP);
	reads.skimmed = reads.readers[node].cache[READS_DEEP];
	world_plan(WORLD_READS, 0, 0, READS_WRITE, NULL);
}

/* ---- faults ---- */

/* A leader must not be stopped with its clock: it would trust its own lease for too long. */
static void reads_stop(unsigned node)
{
	struct reader *reader = &reads.readers[node];
	unsigned leader = checker_leader();
	if (leader == 0 || !machine_is_up(leader) || !machine_is_up(node) ||
	    (reader->stopped_us != 0 && world_now_us() < reader->stopped_us + READS_STOP_APART_US))
		return;
	struct replica_place own = replica_place(machine_at(node)->replica);
	if (leader == node || own.leader_id != machine_at(leader)->member ||
	    own.term != replica_place(machine_at(leader)->replica).term)
		return;
	reader->stopped_us = world_now_us();
	reader->stopped_term = own.term;
	world_say(node, "stopped with its clock");
	world_stop(node, 1 + world_below(READS_STOP_US_MAX));
}

/* Clients make changes right after a transfer, while the leases of the former leader could still run. */
static void reads_transfer(void)
{
	unsigned leader = checker_leader();
	if (leader == 0 || !machine_is_up(leader) || !world_chance(READS_TRANSFER_PPM))
		return;
	reads.calls_until_us = world_now_us() + READS_CALLS_US;
	world_enter(leader);
	replica_transfer(machine_at(leader)->replica, 0);
	world_leave();
}

/* The node has just asked for leases. A follower gets its grant late, and no recall. A leader is replaced. */
static void reads_cut_off(unsigned node)
{
	if (!reads.cuts || reads.cut_until_us != 0 || !machine_is_up(node))
		return;
	world_say(node, "cut off after it has asked for read leases");
	for (unsigned other = 1; other <= machine_count(); other++) {
		network_cut(node, other);
		network_cut(other, node);
	}
	if (node != checker_leader())
		world_pause(node, READS_CUT_PAUSE_US);
	reads.cut_node = node;
	reads.calls_until_us = reads.cut_until_us = world_now_us() + READS_CUT_US;
}

/* A follower is cut off while its grant is on the way. A cut at a random time rarely hits that moment. */
void reads_grant_sent(unsigned node, const Peer__ReadLeases *grant)
{
	for (size_t i = 0; i < grant->n_directories && reads.cuts; i++)
		if (bytes_equal(proto_bytes(grant->directories[i]), bytes_of_string(directories[READS_KEYS])))
			world_plan(WORLD_READS, 0, 0, node, NULL);
}

static void reads_on_time(const struct event *event)
{
	if (reads.calm)
		return;
	if (event->number == READS_BURST) {
		reads_write_burst();
		return;
	}
	if (event->number == READS_OVERWRITE) {
		reads_write(READS_SAVED, 1, false);
		return;
	}
	if (event->number == READS_WRITE) {
		reads_write(READS_DEEP, 1, false);
		if (reads.written_us == 0) /* there is no leader yet */
			world_plan(WORLD_READS, 0, READS_EVERY_US, READS_WRITE, NULL);
		return;
	}
	if (reads.skims || reads.starves)
		*network_weather() = (struct weather){0};
	if (reads.is_far && network_weather()->delay_us_max < READS_FAR_US)
		network_weather()->delay_us_max = READS_FAR_US;
	if (event->number != 0) {
		reads_cut_off((unsigned)event->number);
		return;
	}
	if (reads.cut_until_us != 0 && world_now_us() >= reads.cut_until_us) {
		reads.cut_until_us = reads.cut_node = 0;
		network_heal();
	}
	for (unsigned node = 1; node <= machine_count(); node++) {
		world_enter(node);
		if (node == reads.cut_node)
			reads_do(node, READS_KEYS);
		if (!reads.skims) /* each request would also renew the leases in the subtree */
			reads_do(node, node <= reads.savers ? READS_SAVED : (size_t)world_below(READS_CHANGED));
		if (reads.has_changes && (node == reads.changer || world_chance(READS_RARE_PPM)))
			reads_do_changed(node);
		if (reads.is_busy)
			reads_do_busy(node);
		if (node <= reads.savers && world_chance(reads.is_busy ? READS_BUSY_SAVE_PPM : READS_SAVE_PPM))
			reads_save(node);
		world_leave();
	}
	if (reads.stops_clocks && world_chance(READS_STOP_PPM))
		reads_stop(1 + (unsigned)world_below(machine_count()));
	if (world_now_us() < reads.calls_until_us && checker_leader() != 0 && checker_leader() != reads.cut_node)
		history_call(checker_leader());
	else if (reads.transfers)
		reads_transfer();
	world_plan(WORLD_READS, 0, world_below(READS_EVERY_US), 0, NULL);
}

/* ---- start and end ---- */

void reads_begin(void)
{
	memset(&reads, 0, sizeof reads);
	world_handle(WORLD_READS, reads_on_time);
	reads.has_changes = world_seed % READS_CHANGES_SEEDS == 0;
	changes_begin(reads.has_changes, reads_after_change);
	if (!reads.has_changes && !world_chance(READS_SEEDS_PPM))
		return;
	reads.wanted = world_number();
	reads.stops_clocks = world_chance(READS_STOP_SEEDS_PPM);
	reads.transfers = world_chance(READS_TRANSFER_SEEDS_PPM);
	reads.cuts = world_chance(READS_CUT_SEEDS_PPM);
	reads.savers = !reads.has_changes && world_chance(READS_SAVE_SEEDS_PPM) ? 1 + (unsigned)world_below(2) : 0;
	reads.is_busy = !reads.cuts && !reads.has_changes && world_chance(READS_BUSY_SEEDS_PPM);
	if (reads.cuts || reads.savers != 0 || reads.is_busy)
		reads.wanted = UINT64_MAX;
	if (reads.has_changes)
		reads.is_far = world_seed % 3 == 0; /* then the node asks for subtrees */
	if (reads.is_busy) {
		reads.is_far = world_below(2) == 0;
		reads.skims = reads.is_far && world_below(3) != 0;
		reads.burst = READS_BURST_MAX;
		reads.starves = !reads.skims && world_seed % 2 == 0;
		world_plan(WORLD_READS, 0, 0, reads.skims ? READS_WRITE : READS_BURST, NULL);
	}
	world_plan(WORLD_READS, 0, 0, 0, NULL);
}

bool reads_cut_nodes(void)
{
	return reads.cuts;
}

void reads_end_cuts(void)
{
	reads.cuts = reads.starves = false;
}

void reads_calm(void)
{
	reads.calm = true;
	changes_calm();
}
