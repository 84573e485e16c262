/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/pages.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bug.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mailbox.h"
#include "base/memory.h"
#include "base/role.h"
#include "base/thread.h"
#include "fs/replay/replay.h"
#include "fs/op/process.h"
#include "fs/stage/stage.h"

enum {
	/* Locks that are being taken or released. The number of the kernel's requests limits them. */
	PAGES_WAITING_MAX = 65536,
};

struct pages {
	struct fs *fs;
	struct mailbox *mailbox;
	atomic_size_t waiting;        /* locks */
	struct helper_process helper; /* used by the thread; all threads read its pid */
	_Atomic bool was_asked;       /* the helper has sent a request, so the mount that it holds is ours */
	uint64_t off_until_ns;        /* used by the thread; steady clock; UINT64_MAX: for ever */
	struct thread thread;
};

struct pages_letter {
	struct mailbox_letter link;
	struct call *call;
	void (*then)(struct call *call);
};

struct pages *pages_new(struct fs *fs)
{
	struct pages *pages = memory_new(sizeof *pages);
	pages->fs = fs;
	pages->mailbox = mailbox_new(PAGES_WAITING_MAX);
	helper_process_init(&pages->helper);
	return pages;
}

void pages_free(struct pages *pages)
{
	check(!pages->thread.runs);
	mailbox_free(pages->mailbox);
	helper_process_fini(&pages->helper);
	free(pages);
}

/* The pages can no longer be written or dropped. The next daemon gets the request again; before Linux 6.9, only if
 * the caller repeats it. */
static void pages_give_up(struct pages *pages, struct call *call, void (*then)(struct call *call))
{
	if (call_postpone(call, ERR_STOPPED))
		return;
	if (pages->fs->is_paused)
		call_give_up(call);
	then(call);
}

/* ---- the thread ---- */

/* The helper holds the mount through a clone, and finds files by their handles: both need root. Logs the warning
 * once. */
static bool pages_has_rights(struct pages *pages)
{
	if (geteuid() == 0)
		return true;
	if (pages->off_until_ns == 0)
		log_warn(
		    "mappings_not_shared",
		    "mount=%s reason=\"the daemon does not run as root\" consequence=\"taking or releasing a lock does "
		    "not refresh or save memory-mapped files; programs must call msync(2), and map the file again\"",
		    pages->fs->options.mount_point);
	pages->off_until_ns = UINT64_MAX;
	return false;
}

static bool pages_begin(struct pages *pages)
{
	const char *mount_point = pages->fs->options.mount_point;
	if (atomic_load(&pages->helper.pid) != 0)
		return true;
	if (!pages_has_rights(pages) || clock_steady_ns() < pages->off_until_ns)
		return false;
	atomic_store(&pages->was_asked, false);
	enum err err = helper_process_start(&pages->helper, mount_point);
	if (err == ERR_OK && atomic_load(&pages->was_asked))
		return true;
	if (err == ERR_OK)
		log_error("pages_helper_elsewhere", "mount=%s reason=\"something else is mounted over it\"",
		          mount_point);
	helper_process_end(&pages->helper);
	pages->off_until_ns = clock_steady_ns() + helper_process_retry_ms(&pages->helper) * CLOCK_NS_PER_MS;
	return false;
}

/* If the helper has ended, starts a new one: it may have been killed, or the mount may have been moved. */
static void pages_drop(struct pages *pages, uint64_t node)
{
	struct helper_process *helper = &pages->helper;
	struct helper_call call = {
	    .kind = HELPER_PAGES, .at = {.directory = node, .path = "", .name = ""}, .to = {.path = "", .name = ""}};
	int error = 0;
	enum err err = ERR_CLOSED;
	for (int tries = 0; tries < 2 && err == ERR_CLOSED; tries++) {
		if (!pages_begin(pages))
			return;
		err = helper_process_ask(helper, &call, &error);
		if (err == ERR_CLOSED)
			helper_process_end(helper);
	}
	if (error != 0)
		log_debug("pages_kept", "error=\"%s\"", strerror(error));
}

static void pages_serve(struct pages *pages, struct mailbox_letter *letters)
{
	while (letters) {
		struct pages_letter *letter = (struct pages_letter *)letters;
		letters = letters->next;
		if (!mailbox_is_stopped(pages->mailbox) && !call_is_canceled(letter->call))
			pages_drop(pages, node_id(letter->call->nodes[0]));
		if (mailbox_is_stopped(pages->mailbox))
			pages_give_up(pages, letter->call, letter->then);
		else
			letter->then(letter->call);
		free(letter);
		atomic_fetch_sub(&pages->waiting, 1);
	}
}

static void *pages_run(void *argument)
{
	struct pages *pages = argument;
	role_take(&role_fuse);
	while (!mailbox_is_stopped(pages->mailbox))
		pages_serve(pages, mailbox_drain(pages->mailbox, UINT64_MAX));
	helper_process_end(&pages->helper);
	return NULL;
}

enum err pages_start(struct pages *pages)
{
	return thread_start(&pages->thread, "pages", pages_run, pages);
}

void pages_stop(struct pages *pages)
{
	if (!pages->thread.runs)
		return;
	mailbox_stop(pages->mailbox);
	helper_process_stop(&pages->helper);
	thread_join(&pages->thread);
	pages_serve(pages, mailbox_drain(pages->mailbox, 0));
}

/* ---- for other threads ---- */

void pages_flush(struct pages *pages, struct call *call, void (*then)(struct call *call))
{
	struct stage *stage = call->nodes[0] ? node_get_stage(pages->fs->nodes, call->nodes[0]) : NULL;
	if (!stage || !stage_look(stage).is_mapped) {
		then(call);
		return;
	}
	struct pages_letter *letter = memory_new(sizeof *letter);
	*letter = (struct pages_letter){.call = call, .then = then};
	atomic_fetch_add(&pages->waiting, 1);
	if (mailbox_post(pages->mailbox, &letter->link) == ERR_OK)
		return;
	free(letter);
	pages_give_up(pages, call, then);
	atomic_fetch_sub(&pages->waiting, 1);
}

static bool pages_are_behind(struct call *call)
{
	return paged_is_behind(call->stage);
}

/* The request does not tell where the read begins. */
static bool pages_read_goes_on(struct call *call)
{
	const struct process_file file = {call->fs->device, node_record_id(call->fs->nodes, call->nodes[0]), 1};
	return process_has_file(call->thread, &file) == PROCESS_HAS_FILE;
}

/* The kernel ignores attributes if it has taken others since it asked (attr_version in fuse_change_attributes()). So
 * before a read goes on with a newer content, the helper asks for them. */
enum verdict pages_admit(struct call *call, struct kv_view *view, struct handle *handle)
{
	struct handle *reader = handle && !handle->writable && !HAS_BUG(READERS_IGNORED) ? handle : NULL;
	call->stage = fs_reads_pages(call->fs) ? node_get_stage(call->fs->nodes, call->nodes[0]) : NULL;
	if (!call->stage)
		return VERDICT_GO;
	enum paged_answer answer = paged_admit(call, reader, view);
	bool is_behind = answer == PAGED_BEHIND || answer == PAGED_WITHIN;
	if (answer == PAGED_AGAIN)
		return VERDICT_AGAIN;
	if ((answer == PAGED_SAME && !call->held.waits) || (HAS_BUG(NEW_SIZE_TRUSTED) && !is_behind))
		return VERDICT_GO;
	if (answer == PAGED_WITHIN && pages_read_goes_on(call))
		return VERDICT_GO;
	call_move(call, CALL_WAITING, CALL_COMMITTED); /* after EINTR, a program could close the handle */
	if (!is_behind) {
		call->held.waits = NULL;
		pages_flush(call->fs->pages, call, cache_look_again);
		return VERDICT_WAIT;
	}
	if (reader)
		paged_leave(reader);
	return cache_hold(call, pages_are_behind, cache_look_again) ? VERDICT_WAIT : VERDICT_AGAIN;
}

bool pages_stat_past(struct call *call, struct kv_view *view, struct stat *ret_stat)
{
	struct node *node = call->nodes[0];
	struct stage *stage = node_get_stage(call->fs->nodes, node);
	struct object file;
	if (!stage || !paged_is_behind(stage) || call->cover.permissions == 0 ||
	    call->cover.permissions != atomic_load(&node_cached(node)->permissions) ||
	    fs_object(call->fs, view, node, &call->scratch, &file) != VERDICT_GO ||
	    object_stat(&file, ret_stat) != ERR_OK)
		return false;
	reply_forget_attr(call->fs, node_id(node));
	return true;
}

void pages_await_readers(void *argument, struct node *node)
{
	struct fs *fs = argument;
	struct stage *stage = node_get_stage(fs->nodes, node);
	if (!stage || !paged_is_behind(stage) || HAS_BUG(REPLAY_PASSES_READERS))
		return;
	struct kv_view *view = fs_view(fs);
	struct call look = {.stage = stage};
	paged_admit(&look, NULL, view); /* the file may only have grown */
	arena_fini(&look.scratch);
	kv_view_close(view);
	while (paged_is_behind(stage))
		poll(NULL, 0, 1);
	cache_continue(fs);
}

bool pages_are_idle(struct pages *pages)
{
	return atomic_load(&pages->waiting) == 0;
}

bool pages_is_helper(struct pages *pages, fuse_req_t req)
{
	bool is_helper = helper_process_sent(&pages->helper, req);
	if (is_helper)
		atomic_store(&pages->was_asked, true);
	return is_helper;
}

bool pages_open(struct pages *pages, fuse_req_t req, struct fuse_file_info *info)
{
	if (!pages_is_helper(pages, req))
		return false;
	replay_reply_open(req, info);
	return true;
}
