/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns etcfsd into one for the tests of the kernel's caches. FAULTY_BUG plants a fault of base/bug.h, by its name
 * below. With FAULTY_OLD_KERNEL, the daemon treats any kernel like Linux 6.1. With FAULTY_SLOW_STAT, it
 * pauses between its look at the store and its look at the stage. FAULTY_CLOCK names a file with the nanoseconds, as
 * an int64_t, that its wall clock is ahead; the file may change. With FAULTY_SHORT_INIT, INIT is that of Linux 5.15.
 * While the file that FAULTY_STALL names exists, the daemon applies no entry. FAULTY_CRASH names a directory, in which
 * a file with the name of one of the moments below makes the daemon kill itself there, once; a directory does so every
 * time. With FAULTY_NO_RESEND, the kernel is not asked to repeat requests, as before Linux 6.9. FAULTY_ATTACH affects
 * the last step of a new mount: with "refused" it fails, and with "slow" the daemon learns of its success a second
 * late.
 * FAULTY_NAMES_MAX replaces CACHED_NAMES_MAX. While the file that FAULTY_STOPPED_CLOCK names exists, the steady clock
 * does not pass the nanoseconds in it, a uint64_t. If the file that FAULTY_LATE_LISTING names exists, the next answer
 * with data waits: see faulty_hold_listing().
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/memory.h"
#include "fs/call/call.h"
#include "fs/mount/outer.h"
#include "fs/mount/swap.h"
#include "fs/replay/replay_state.h"
#include "fs/restart/restart.h"
#include "store/object/object.h"
#include "store/store.h"

enum { FAULTY_PAUSE_MS = 20 /* longer than a save takes */, FAULTY_LATE_MS = 1000, FAULTY_MINOR_OF_5_15 = 34 };

enum bug bug_planted;

static const char *const faulty_names[] = {
    [BUG_CACHED_WITHOUT_LEASE] = "cached-without-lease",
    [BUG_CACHED_AFTER_RECALL] = "cached-after-recall",
    [BUG_ATTRIBUTES_KEPT] = "attributes-kept",
    [BUG_NAMES_NOT_DOUBTED] = "names-not-doubted",
    [BUG_DIRECTORY_NOT_HELD] = "directory-not-held",
    [BUG_OWN_NAME_KEPT] = "own-name-kept",
    [BUG_REPLAYED_NAME_KEPT] = "replayed-name-kept",
    [BUG_ATTRIBUTES_WITH_NAME] = "attributes-with-name",
    [BUG_LATE_LISTING_KEPT] = "late-listing-kept",
    [BUG_BUSY_NAME_KEPT] = "busy-name-kept",
    [BUG_BUSY_LOOKUP_TRUSTED] = "busy-lookup-trusted",
    [BUG_SUSPENSION_IGNORED] = "suspension-ignored",
    [BUG_SUSPENDED_KEY_CACHED] = "suspended-key-cached",
    [BUG_SUSPENDED_FILE_KEPT] = "suspended-file-kept",
    [BUG_ONE_LINK_LEASED] = "one-link-leased",
    [BUG_READERS_IGNORED] = "readers-ignored",
    [BUG_NEW_SIZE_TRUSTED] = "new-size-trusted",
    [BUG_REPLAY_PASSES_READERS] = "replay-passes-readers",
    [BUG_EVICTED_NAME_KEPT] = "evicted-name-kept",
    [BUG_OVERDUE_NAME_KEPT] = "overdue-name-kept",
    [BUG_OPENED_WHILE_LEASED] = "opened-while-leased",
    [BUG_LEASED_BESIDE_OTHERS] = "leased-beside-others",
    [BUG_CACHED_READS_IGNORED] = "cached-reads-ignored",
    [BUG_READERS_OUTLAST_SAVE] = "readers-outlast-save",
    [BUG_LEASED_BEFORE_SIZED] = "leased-before-sized",
    [BUG_DEAD_HELPER_OBEYED] = "dead-helper-obeyed",
    [BUG_RESENT_CHANGE_EXECUTED] = "resent-change-executed",
    [BUG_INCOMPLETE_FILE_RENAMED] = "incomplete-file-renamed",
    [BUG_ATTRIBUTES_OUTLIVE_CRASH] = "attributes-outlive-crash",
    [BUG_NAMES_OUTLIVE_CRASH] = "names-outlive-crash",
    [BUG_STEPS_LOST_IN_CRASH] = "steps-lost-in-crash",
    [BUG_MISSED_CHANGES_SKIPPED] = "missed-changes-skipped",
};

__attribute__((constructor)) static void faulty_plant(void)
{
	const char *name = getenv("FAULTY_BUG");
	for (size_t at = 0; at < sizeof faulty_names / sizeof *faulty_names && name != NULL; at++)
		if (faulty_names[at] != NULL && strcmp(name, faulty_names[at]) == 0)
			bug_planted = (enum bug)at;
	check(name == NULL || bug_planted != BUG_NONE);
}

void real_init_asked(struct init *init, const void *request, size_t size) __asm__("__real_init_asked");
void faulty_init_asked(struct init *init, const void *request, size_t size) __asm__("__wrap_init_asked");

void faulty_init_asked(struct init *init, const void *request, size_t size)
{
	if (!init->was_answered && getenv("FAULTY_SHORT_INIT") != NULL) {
		/* The buffer is libfuse's, which reads it next. */
		struct fuse_init_in *in = (void *)((const struct fuse_in_header *)request + 1);
		in->minor = FAULTY_MINOR_OF_5_15;
		in->flags &= FUSE_INIT_EXT - 1;
		size = sizeof(struct fuse_in_header) + offsetof(struct fuse_init_in, flags2);
	}
	real_init_asked(init, request, size);
	if (getenv("FAULTY_OLD_KERNEL") != NULL)
		init->direct_reads = init->has_stable_names = false;
	if (getenv("FAULTY_NO_RESEND") != NULL)
		init->can_resend = false;
}

bool real_backlog_ask_again(int connection) __asm__("__real_backlog_ask_again");
bool faulty_backlog_ask_again(int connection) __asm__("__wrap_backlog_ask_again");

bool faulty_backlog_ask_again(int connection)
{
	return getenv("FAULTY_NO_RESEND") == NULL && real_backlog_ask_again(connection);
}

enum err real_object_stat(const struct object *object, struct stat *ret_stat) __asm__("__real_object_stat");
enum err faulty_object_stat(const struct object *object, struct stat *ret_stat) __asm__("__wrap_object_stat");

enum err faulty_object_stat(const struct object *object, struct stat *ret_stat)
{
	if (getenv("FAULTY_SLOW_STAT") != NULL)
		poll(NULL, 0, FAULTY_PAUSE_MS);
	return real_object_stat(object, ret_stat);
}

uint32_t real_concealed_checksum(void) __asm__("__real_concealed_checksum");
uint32_t faulty_concealed_checksum(void) __asm__("__wrap_concealed_checksum");

/* A moment after its start, a daemon notices the cluster's owners, and drops all attributes. That would hide the bug
 * from a test that does not look at once. */
uint32_t faulty_concealed_checksum(void)
{
	return HAS_BUG(ATTRIBUTES_OUTLIVE_CRASH) ? 0 : real_concealed_checksum();
}

size_t real_store_apply(struct store *store, const struct store_entry *entries, size_t count, const bool *wanted,
                        struct kv_result **ret_results) __asm__("__real_store_apply");
size_t faulty_store_apply(struct store *store, const struct store_entry *entries, size_t count, const bool *wanted,
                          struct kv_result **ret_results) __asm__("__wrap_store_apply");

size_t faulty_store_apply(struct store *store, const struct store_entry *entries, size_t count, const bool *wanted,
                          struct kv_result **ret_results)
{
	const char *path = getenv("FAULTY_STALL");
	while (path != NULL && access(path, F_OK) == 0)
		poll(NULL, 0, 1);
	return real_store_apply(store, entries, count, wanted, ret_results);
}

int real_reply_statfs(void *request, const void *answer) __asm__("__real_fuse_reply_statfs");
int faulty_reply_statfs(void *request, const void *answer) __asm__("__wrap_fuse_reply_statfs");

/* FAULTY_HANG names a directory. If it has a file that is named after this process, statfs(2) blocks the thread that
 * handles it: for a FIFO, in I/O until the FIFO has a writer, and for a regular file, for ever, as in a deadlock. */
int faulty_reply_statfs(void *request, const void *answer)
{
	const char *directory = getenv("FAULTY_HANG");
	AUTO_FREE char *path = directory != NULL ? memory_format("%s/%d", directory, (int)getpid()) : NULL;
	AUTO_FD int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	while (fd >= 0 && lseek(fd, 0, SEEK_SET) == 0)
		poll(NULL, 0, -1);
	return real_reply_statfs(request, answer);
}

int64_t real_clock_wall_ns(void) __asm__("__real_clock_wall_ns");
int64_t faulty_clock_wall_ns(void) __asm__("__wrap_clock_wall_ns");

int64_t faulty_clock_wall_ns(void)
{
	int64_t ahead_ns = 0;
	const char *path = getenv("FAULTY_CLOCK");
	int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd >= 0) {
		check(read(fd, &ahead_ns, sizeof ahead_ns) == sizeof ahead_ns);
		close(fd);
	}
	return real_clock_wall_ns() + ahead_ns;
}

int real_clock_gettime(clockid_t id, struct timespec *ret_time) __asm__("__real_clock_gettime");
int faulty_clock_gettime(clockid_t id, struct timespec *ret_time) __asm__("__wrap_clock_gettime");

int faulty_clock_gettime(clockid_t id, struct timespec *ret_time)
{
	int failed = real_clock_gettime(id, ret_time);
	const char *path = id == CLOCK_BOOTTIME ? getenv("FAULTY_STOPPED_CLOCK") : NULL;
	AUTO_FD int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	uint64_t stop_ns = 0;
	if (fd >= 0 && read(fd, &stop_ns, sizeof stop_ns) == sizeof stop_ns &&
	    stop_ns < (uint64_t)ret_time->tv_sec * CLOCK_NS_PER_S + (uint64_t)ret_time->tv_nsec)
		*ret_time = (struct timespec){(time_t)(stop_ns / CLOCK_NS_PER_S), (long)(stop_ns % CLOCK_NS_PER_S)};
	return failed;
}

/* ---- planted crashes ---- */

static void faulty_crash_at(const char *moment)
{
	AUTO_ARENA struct arena arena = {0};
	const char *directory = getenv("FAULTY_CRASH");
	if (directory != NULL &&
	    (unlink(arena_format(&arena, "%s/crash-%s", directory, moment)) == 0 || errno == EISDIR))
		raise(SIGKILL);
}

bool real_replay_lookup(struct replay *replay, fuse_req_t req, fuse_ino_t parent,
                        const char *name) __asm__("__real_replay_lookup");
bool faulty_replay_lookup(struct replay *replay, fuse_req_t req, fuse_ino_t parent,
                          const char *name) __asm__("__wrap_replay_lookup");

bool faulty_replay_lookup(struct replay *replay, fuse_req_t req, fuse_ino_t parent, const char *name)
{
	if (helper_process_sent(&replay->helper, req))
		faulty_crash_at("replayed-lookup");
	return real_replay_lookup(replay, req, parent, name);
}

void real_replay_changed(struct replay *replay) __asm__("__real_replay_changed");
void faulty_replay_changed(struct replay *replay) __asm__("__wrap_replay_changed");

void faulty_replay_changed(struct replay *replay)
{
	faulty_crash_at("before-events");
	real_replay_changed(replay);
}

void real_inflight_remove(struct inflight *inflight, uint64_t op) __asm__("__real_inflight_remove");
void faulty_inflight_remove(struct inflight *inflight, uint64_t op) __asm__("__wrap_inflight_remove");

void faulty_inflight_remove(struct inflight *inflight, uint64_t op)
{
	faulty_crash_at("before-answer");
	real_inflight_remove(inflight, op);
}

/* If the file exists, renames it, and holds the answer back until the test has removed it. */
static void faulty_hold_listing(void)
{
	const char *path = getenv("FAULTY_LATE_LISTING");
	AUTO_FREE char *held = path != NULL ? memory_format("%s.held", path) : NULL;
	if (path == NULL || rename(path, held) != 0)
		return;
	while (access(held, F_OK) == 0)
		poll(NULL, 0, 1);
}

int real_fuse_reply_buf(fuse_req_t req, const char *data, size_t size) __asm__("__real_fuse_reply_buf");
int faulty_fuse_reply_buf(fuse_req_t req, const char *data, size_t size) __asm__("__wrap_fuse_reply_buf");

int faulty_fuse_reply_buf(fuse_req_t req, const char *data, size_t size)
{
	faulty_crash_at("before-data");
	faulty_hold_listing();
	return real_fuse_reply_buf(req, data, size);
}

int real_helper_do(int root, const struct helper_call *call) __asm__("__real_helper_do");
int faulty_helper_do(int root, const struct helper_call *call) __asm__("__wrap_helper_do");

int faulty_helper_do(int root, const struct helper_call *call)
{
	/* A helper that is killed with its daemon sometimes finishes its system call first. This one always does. */
	if (getenv("FAULTY_CRASH") != NULL && call->kind == HELPER_REMOVE)
		prctl(PR_SET_PDEATHSIG, 0);
	int error = real_helper_do(root, call);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	return error;
}

enum err real_replica_open(const struct replica_options *options,
                           struct replica **ret_replica) __asm__("__real_replica_open");
enum err faulty_replica_open(const struct replica_options *options,
                             struct replica **ret_replica) __asm__("__wrap_replica_open");

enum err faulty_replica_open(const struct replica_options *options, struct replica **ret_replica)
{
	faulty_crash_at("opening");
	return real_replica_open(options, ret_replica);
}

const char *real_recovery_load(struct fs *fs, const struct crash *crash) __asm__("__real_recovery_load");
const char *faulty_recovery_load(struct fs *fs, const struct crash *crash) __asm__("__wrap_recovery_load");

const char *faulty_recovery_load(struct fs *fs, const struct crash *crash)
{
	faulty_crash_at("recovering");
	return real_recovery_load(fs, crash);
}

enum err real_replica_start(struct replica *replica) __asm__("__real_replica_start");
enum err faulty_replica_start(struct replica *replica) __asm__("__wrap_replica_start");

enum err faulty_replica_start(struct replica *replica)
{
	faulty_crash_at("starting");
	return real_replica_start(replica);
}

int real_open_tree(int directory, const char *path, unsigned flags) __asm__("__real_open_tree");
int faulty_open_tree(int directory, const char *path, unsigned flags) __asm__("__wrap_open_tree");

/* Without a local copy, the first caller is the process that mounts, which dies instead of the daemon. */
int faulty_open_tree(int directory, const char *path, unsigned flags)
{
	faulty_crash_at("staged");
	return real_open_tree(directory, path, flags);
}

void real_outer_answer(struct fs *fs, const struct fuse_in_header *request) __asm__("__real_outer_answer");
void faulty_outer_answer(struct fs *fs, const struct fuse_in_header *request) __asm__("__wrap_outer_answer");

void faulty_outer_answer(struct fs *fs, const struct fuse_in_header *request)
{
	faulty_crash_at("attaching");
	real_outer_answer(fs, request);
}

bool real_swap_put_on_top(const char *path, int tree) __asm__("__real_swap_put_on_top");
bool faulty_swap_put_on_top(const char *path, int tree) __asm__("__wrap_swap_put_on_top");

bool faulty_swap_put_on_top(const char *path, int tree)
{
	const char *fault = getenv("FAULTY_ATTACH") ?: "";
	errno = EACCES;
	bool is_put = strcmp(fault, "refused") != 0 && real_swap_put_on_top(path, tree);
	if (strcmp(fault, "slow") == 0)
		poll(NULL, 0, FAULTY_LATE_MS);
	faulty_crash_at("attached");
	return is_put;
}

struct cached_names *real_cached_names_new(struct ledger *ledger, size_t count_max) __asm__("__real_cached_names_new");
struct cached_names *faulty_cached_names_new(struct ledger *ledger,
                                             size_t count_max) __asm__("__wrap_cached_names_new");

struct cached_names *faulty_cached_names_new(struct ledger *ledger, size_t count_max)
{
	const char *text = getenv("FAULTY_NAMES_MAX");
	return real_cached_names_new(ledger, text != NULL ? strtoul(text, NULL, 10) : count_max);
}

enum err real_cache_start(struct cache *cache) __asm__("__real_cache_start");
enum err faulty_cache_start(struct cache *cache) __asm__("__wrap_cache_start");

enum err faulty_cache_start(struct cache *cache)
{
	faulty_crash_at("serving");
	return real_cache_start(cache);
}

void real_op_lock_release(struct fs *fs, const struct handle *handle) __asm__("__real_op_lock_release");
void faulty_op_lock_release(struct fs *fs, const struct handle *handle) __asm__("__wrap_op_lock_release");

void faulty_op_lock_release(struct fs *fs, const struct handle *handle)
{
	faulty_crash_at("before-release");
	real_op_lock_release(fs, handle);
}
