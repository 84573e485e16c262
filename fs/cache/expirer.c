/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/expirer.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/role.h"
#include "base/thread.h"
#include "fs/options.h"
#include "fs/helper/helper.h"

enum { EXPIRER_AGAIN_MS = 10 /* after a call that did not reach its name */, EXPIRER_LATELY_MS = 2000 };

/* How far the helper's call has come. */
enum expirer_step { EXPIRER_IDLE, EXPIRER_SENT, EXPIRER_WALKS, EXPIRER_REACHED };

struct expirer {
	struct expirer_options options;
	struct helper_process helper; /* for the thread; all threads read its pid */
	struct thread thread, fallback;
	atomic_bool works;
	_Atomic uint64_t directory_ms; /* steady clock: see expirer_has_ended_directory() */
	_Atomic uint64_t progress_ms;  /* See expirer_progress_ms(). */
	pthread_mutex_t mutex;         /* protects the rest; a leaf, except for cached_names_done() */
	enum expirer_step step;
	struct cached_name name; /* of the call; its text is in the thread's arena */
	uint64_t sent_ms;
	bool is_done; /* before the call has ended */
};

/* ---- the helper's requests ---- */

/* The kernel ends the watches of an object without links when it drops the name. That is for the replay to do. */
static struct stat expirer_stat(struct expirer *expirer, struct node *node, mode_t type)
{
	struct stat stat;
	if (expirer->options.attributes(expirer->options.argument, node, &stat) != ERR_OK ||
	    (stat.st_mode & S_IFMT) != type)
		stat = (struct stat){.st_ino = kv_id_inode(node_id(node)), .st_mode = type};
	if (stat.st_nlink == 0)
		stat.st_nlink = 1;
	return stat;
}

/* True: the kernel has to walk again. */
static bool expirer_begins_walk(struct expirer *expirer)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&expirer->mutex);
	if (expirer->step != EXPIRER_SENT)
		return false;
	expirer->step = strcmp(expirer->name.name, CACHED_NAME_SELF) == 0 ? EXPIRER_REACHED : EXPIRER_WALKS;
	return expirer->step == EXPIRER_WALKS;
}

bool expirer_getattr(struct expirer *expirer, fuse_req_t req, fuse_ino_t id)
{
	if (!helper_process_sent(&expirer->helper, req))
		return false;
	struct node *node = expirer_begins_walk(expirer) ? NULL : node_find(expirer->options.nodes, id);
	if (node == NULL) {
		fuse_reply_err(req, ESTALE);
		return true;
	}
	const struct stat stat = expirer_stat(expirer, node, S_IFDIR);
	kernel_reply_attr(req, &stat, 0);
	node_unpin(expirer->options.nodes, node);
	return true;
}

bool expirer_lookup(struct expirer *expirer, fuse_req_t req)
{
	if (!helper_process_sent(&expirer->helper, req))
		return false;
	pthread_mutex_lock(&expirer->mutex);
	const struct cached_name name = expirer->name;
	if (name.node != 0)
		expirer->step = EXPIRER_REACHED;
	pthread_mutex_unlock(&expirer->mutex);
	/* A stop has abandoned the call, but the helper is not dead yet. With another error, the kernel would drop
	 * the name, and the mounts below it (Linux: fuse_dentry_revalidate()). */
	if (name.node == 0) {
		fuse_reply_err(req, ENOMEM);
		return true;
	}
	struct node_table *nodes = expirer->options.nodes;
	struct node *node = node_find(nodes, name.node);
	if (node == NULL) {
		fuse_reply_err(req, ENOENT);
		return true;
	}
	const struct fuse_entry_param entry = {.ino = name.node, .attr = expirer_stat(expirer, node, name.type)};
	node_count_lookup(nodes, node);
	if (kernel_reply_entry(req, &entry) != 0)
		node_forget(nodes, name.node, 1);
	node_unpin(nodes, node);
	return true;
}

/* The kernel keeps an access control list for all users, so the helper gets the true one if the directory exists. */
bool expirer_getxattr(struct expirer *expirer, fuse_req_t req, fuse_ino_t id)
{
	if (!helper_process_sent(&expirer->helper, req))
		return false;
	struct stat stat;
	struct node *node = node_find(expirer->options.nodes, id);
	bool is_there = node != NULL && expirer->options.attributes(expirer->options.argument, node, &stat) == ERR_OK;
	node_unpin(expirer->options.nodes, node);
	if (!is_there)
		fuse_reply_err(req, ENODATA);
	return !is_there;
}

/* ---- the thread ---- */

static bool expirer_is_forgotten(struct expirer *expirer, uint64_t id)
{
	struct node *node = node_find(expirer->options.nodes, id);
	bool is_forgotten =
	    id != NODE_ID_ROOT && (node == NULL || node_look(expirer->options.nodes, node, NULL).lookups == 0);
	node_unpin(expirer->options.nodes, node);
	return is_forgotten;
}

/* Ends the name of the call, unless that has happened. */
static void expirer_finish(struct expirer *expirer, uint64_t node)
{
	pthread_mutex_lock(&expirer->mutex);
	bool ends = expirer->step != EXPIRER_IDLE && !expirer->is_done && expirer->name.node == node;
	bool was_last = ends && cached_names_done(expirer->options.names, &expirer->name);
	expirer->is_done |= ends;
	pthread_mutex_unlock(&expirer->mutex);
	if (ends)
		atomic_store(&expirer->progress_ms, clock_steady_ms());
	if (was_last)
		expirer->options.ended(expirer->options.argument);
}

uint64_t expirer_review(struct expirer *expirer, uint64_t since_ms)
{
	pthread_mutex_lock(&expirer->mutex);
	const struct cached_name name = expirer->name;
	bool is_stuck = expirer->sent_ms <= since_ms;
	pthread_mutex_unlock(&expirer->mutex);
	if (name.node != 0 && expirer_is_forgotten(expirer, name.node))
		expirer_finish(expirer, name.node);
	return is_stuck ? name.directory : 0;
}

/* Returns the step before. */
static enum expirer_step expirer_move(struct expirer *expirer, enum expirer_step step, const struct cached_name *name)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&expirer->mutex);
	enum expirer_step before = expirer->step;
	expirer->step = step;
	expirer->name = *name;
	expirer->is_done &= step != EXPIRER_SENT;
	expirer->sent_ms = clock_steady_ms();
	return before;
}

static enum err expirer_ask(struct expirer *expirer, const struct cached_name *name, int *ret_error)
{
	struct helper_call call = {.kind = HELPER_EXPIRE,
	                           .at = {.directory = name->directory, .path = "", .name = name->name},
	                           .to = {.path = "", .name = ""}};
	return helper_process_ask(&expirer->helper, &call, ret_error);
}

/* ERR_BUSY: the name has to be tried again. */
static enum err expirer_expire(struct expirer *expirer, const struct cached_name *name)
{
	int error = 0;
	expirer_move(expirer, EXPIRER_SENT, name);
	if (name->type == S_IFDIR)
		atomic_store(&expirer->directory_ms, clock_steady_ms() + EXPIRER_LATELY_MS);
	bool is_done = expirer_is_forgotten(expirer, name->node);
	if (!is_done)
		expirer->options.begins(expirer->options.argument, name->directory);
	enum err err = is_done ? ERR_OK : expirer_ask(expirer, name, &error);
	enum expirer_step step = expirer_move(expirer, EXPIRER_WALKS, name);
	/* The kernel does not have the directory any more, or has removed it (Linux: IS_DEADDIR in __lookup_slow()). */
	bool is_gone = (step == EXPIRER_SENT && error == ESTALE) || (step == EXPIRER_WALKS && error == ENOENT);
	is_done |= err == ERR_OK && (step == EXPIRER_REACHED || is_gone);
	if (is_done)
		expirer_finish(expirer, name->node);
	else
		cached_names_put_off(expirer->options.names, name);
	expirer_move(expirer, EXPIRER_IDLE, &(struct cached_name){0});
	return err == ERR_OK && !is_done ? ERR_BUSY : err;
}

/* The first call shows whether the helper holds our mount, and may open directories by their handles. ERR_PERMISSION:
 * it may not, and another helper would fare no better. */
static enum err expirer_begin(struct expirer *expirer)
{
	const struct cached_name root = {.directory = NODE_ID_ROOT, .name = CACHED_NAME_SELF};
	int error = 0;
	enum err err = helper_process_start(&expirer->helper, expirer->options.mount_point);
	expirer_move(expirer, EXPIRER_SENT, &root);
	expirer->options.begins(expirer->options.argument, NODE_ID_ROOT);
	if (err == ERR_OK)
		err = expirer_ask(expirer, &root, &error);
	bool works = expirer_move(expirer, EXPIRER_IDLE, &(struct cached_name){0}) == EXPIRER_REACHED && err == ERR_OK;
	if (!works && err != ERR_STOPPED)
		log_warn("kernel_cache_off",
		         "mount=%s reason=\"%s\" consequence=\"every stat and open goes to the daemon, which is "
		         "slower\" remedy=\"allow system calls and capabilities as in etcfsd.service, and do not mount "
		         "anything over the mount point\"",
		         expirer->options.mount_point,
		         error != 0 ? strerror(error) : "the helper does not reach the mount");
	if (works || err == ERR_STOPPED)
		return err;
	return helper_is_denied_handles(error) ? ERR_PERMISSION : ERR_MOUNT;
}

/* A call such as a failed mkdir(2) ends with its lookup. The answer has woken the thread, so it has taken the answer if
 * it sleeps or is stopped again, or has ended. proc(5): the state follows the name, which is in parentheses. */
static enum taker_state expirer_taker_state(int32_t thread)
{
	char path[64], text[128] = "";
	snprintf(path, sizeof path, "/proc/%d/task/%d/stat", (int)thread, (int)thread);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return kill(thread, 0) != 0 && errno == ESRCH ? TAKER_IDLE : TAKER_BLOCKED;
	const char *name_end = read(fd, text, sizeof text - 1) > 0 ? strrchr(text, ')') : NULL;
	close(fd);
	if (name_end == NULL || name_end[1] != ' ' || name_end[2] == '\0')
		return TAKER_BLOCKED;
	if (name_end[2] == 'R')
		return TAKER_RUNNING;
	return strchr("STtZ", name_end[2]) != NULL ? TAKER_IDLE : TAKER_BLOCKED;
}

/* The kernel forgets most nodes afterwards, so their names need no call. If this fails, the calls just take longer. */
static enum err expirer_shrink(struct expirer *expirer)
{
	struct helper_call call = {.kind = HELPER_SHRINK,
	                           .at = {.directory = NODE_ID_ROOT, .path = "", .name = ""},
	                           .to = {.path = "", .name = ""}};
	int error = 0;
	enum err err = helper_process_ask(&expirer->helper, &call, &error);
	if (error != 0)
		log_debug("names_kept", "mount=%s reason=\"%s\"", expirer->options.mount_point, strerror(error));
	return err;
}

/* Expires one name, or waits for one. ERR_CLOSED: the helper has ended. */
static enum err expirer_serve(struct expirer *expirer)
{
	AUTO_ARENA struct arena arena = {0};
	struct cached_name name;
	if (cached_names_want_shrink(expirer->options.names))
		return expirer_shrink(expirer);
	if (!cached_names_next(expirer->options.names, cached_names_now_ms(), &arena, &name)) {
		cached_names_ask_takers(expirer->options.names, expirer_taker_state, cached_names_now_ms());
		return cached_names_sleep(expirer->options.names) ? ERR_OK : ERR_STOPPED;
	}
	enum err err = expirer_expire(expirer, &name);
	if (err == ERR_BUSY)
		return helper_process_sleep(&expirer->helper, EXPIRER_AGAIN_MS) ? ERR_OK : ERR_STOPPED;
	return err;
}

/* Starts a helper, and uses it for as long as it runs. True: another one should follow. */
static bool expirer_use_helper(struct expirer *expirer)
{
	enum err err = expirer_begin(expirer);
	bool has_worked = err == ERR_OK;
	atomic_store(&expirer->works, has_worked);
	while (err == ERR_OK)
		err = expirer_serve(expirer);
	atomic_store(&expirer->works, false);
	int status = helper_process_end(&expirer->helper);
	if (err == ERR_STOPPED || err == ERR_PERMISSION ||
	    (WIFEXITED(status) && WEXITSTATUS(status) == HELPER_EXIT_UNMOUNTED))
		return false;
	if (has_worked)
		log_warn("names_helper_ended", "mount=%s status=%d", expirer->options.mount_point, status);
	return helper_process_sleep(&expirer->helper,
	                            has_worked ? EXPIRER_AGAIN_MS : helper_process_retry_ms(&expirer->helper));
}

/* While there is no helper, nothing new is cached. Cached names time out, or are left to the fallback. */
static void *expirer_run(void *argument)
{
	role_take(&role_fuse);
	while (expirer_use_helper(argument)) {
	}
	return NULL;
}

static void *expirer_run_fallback(void *argument)
{
	const struct expirer_options *options = &((struct expirer *)argument)->options;
	AUTO_ARENA struct arena arena = {0};
	struct cached_name name;
	role_take(&role_fuse);
	for (uint64_t quiet_ms = 0; cached_names_await_overdue(options->names, &arena, &name); arena_reset(&arena)) {
		if (clock_steady_ms() >= quiet_ms)
			log_warn(
			    "names_helper_stuck",
			    "mount=%s reason=\"the helper process has not invalidated a cached file name in %d s\" "
			    "consequence=\"changed directories are inaccessible for that long\" "
			    "remedy=\"check that the process etcfs-names is running\"",
			    options->mount_point, CACHED_NAMES_OVERDUE_MS / 1000);
		quiet_ms = clock_steady_ms() + CACHED_NAMES_OVERDUE_MS;
		bool is_gone = HAS_BUG(OVERDUE_NAME_KEPT) || options->invalidate(options->argument, &name);
		if (is_gone && cached_names_done(options->names, &name))
			options->ended(options->argument);
	}
	return NULL;
}

bool expirer_has_ended_directory(struct expirer *expirer)
{
	return clock_steady_ms() < atomic_load(&expirer->directory_ms);
}

uint64_t expirer_progress_ms(struct expirer *expirer)
{
	return atomic_load(&expirer->progress_ms);
}

bool expirer_works(struct expirer *expirer)
{
	return atomic_load(&expirer->works);
}

struct expirer *expirer_new(const struct expirer_options *options)
{
	struct expirer *expirer = memory_new(sizeof *expirer);
	expirer->options = *options;
	helper_process_init(&expirer->helper);
	pthread_mutex_init(&expirer->mutex, NULL);
	return expirer;
}

enum err expirer_start(struct expirer *expirer)
{
	enum err err = thread_start(&expirer->fallback, "invalidator", expirer_run_fallback, expirer);
	return err == ERR_OK ? thread_start(&expirer->thread, "expirer", expirer_run, expirer) : err;
}

void expirer_stop(struct expirer *expirer)
{
	cached_names_stop(expirer->options.names);
	helper_process_stop(&expirer->helper);
	thread_join(&expirer->thread);
	thread_join(&expirer->fallback);
}

void expirer_free(struct expirer *expirer)
{
	check(!expirer->thread.runs);
	helper_process_fini(&expirer->helper);
	pthread_mutex_destroy(&expirer->mutex);
	free(expirer);
}
