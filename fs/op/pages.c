/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/pages.h"

#include <poll.h>
#include <stdlib.h>

#include "base/bug.h"
#include "base/check.h"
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
	return pages;
}

void pages_free(struct pages *pages)
{
	check(!pages->thread.runs);
	mailbox_free(pages->mailbox);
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

static void pages_serve(struct pages *pages, struct mailbox_letter *letters)
{
	while (letters) {
		struct pages_letter *letter = (struct pages_letter *)letters;
		letters = letters->next;
		if (!mailbox_is_stopped(pages->mailbox) && !call_is_canceled(letter->call))
			page_flusher_flush(pages->fs->page_flusher, node_id(letter->call->nodes[0]));
		if (mailbox_is_stopped(pages->mailbox))
			pages_give_up(pages, letter->call, letter->then);
		else
			letter->then(letter->call);
		free(letter);
		atomic_fetch_sub(&pages->fs->page_waiters, 1);
	}
}

static void *pages_run(void *argument)
{
	struct pages *pages = argument;
	role_take(&role_fuse);
	while (!mailbox_is_stopped(pages->mailbox))
		pages_serve(pages, mailbox_drain(pages->mailbox, UINT64_MAX));
	page_flusher_end(pages->fs->page_flusher);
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
	page_flusher_stop(pages->fs->page_flusher);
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
	atomic_fetch_add(&pages->fs->page_waiters, 1);
	if (mailbox_post(pages->mailbox, &letter->link) == ERR_OK)
		return;
	free(letter);
	pages_give_up(pages, call, then);
	atomic_fetch_sub(&pages->fs->page_waiters, 1);
}

static bool pages_are_behind(struct call *call)
{
	return paged_is_behind(call->paged.file);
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
	struct paged_reader *reader = handle && !handle->writable && !HAS_BUG(READERS_IGNORED) ? &handle->paged : NULL;
	call->stage = fs_reads_pages(call->fs) ? node_get_stage(call->fs->nodes, call->nodes[0]) : NULL;
	if (!call->stage)
		return VERDICT_GO;
	call->paged.file = &call->stage->paged;
	call->paged.has_handle = handle != NULL;
	enum paged_answer answer = paged_admit(&call->paged, reader, view, &call->scratch);
	stage_trim(call->stage);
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
		pages_flush(call->fs->pages, call, call_look_again);
		return VERDICT_WAIT;
	}
	if (reader)
		paged_leave(call->paged.file, reader);
	return call_hold(call, pages_are_behind, call_look_again) ? VERDICT_WAIT : VERDICT_AGAIN;
}

void pages_admit_opened(struct call *call, struct kv_view *view)
{
	struct paged_reader *reader = call->handle->writable ? NULL : &call->handle->paged;
	if (!HAS_BUG(OPENED_WHILE_LEASED) &&
	    !paged_open(&call->paged, reader, call->found.revision, view, &call->scratch))
		cache_drop_paged(call->fs->cache, call->nodes[0]);
	stage_trim(call->handle->stage);
}

bool pages_stat_past(struct call *call, struct kv_view *view, struct stat *ret_stat)
{
	struct node *node = call->nodes[0];
	struct stage *stage = node_get_stage(call->fs->nodes, node);
	struct object file;
	if (!stage || !paged_is_behind(&stage->paged) || call->cover.permissions == 0 ||
	    call->cover.permissions != atomic_load(&node_cached(node)->permissions) ||
	    fs_object(call->fs, view, node, &call->scratch, &file) != VERDICT_GO ||
	    object_stat(&file, ret_stat) != ERR_OK)
		return false;
	cache_forget_attr(call->fs, node_id(node));
	return true;
}

void pages_await_readers(void *argument, struct node *node)
{
	struct fs *fs = argument;
	struct stage *stage = node_get_stage(fs->nodes, node);
	if (!stage || !paged_is_behind(&stage->paged) || HAS_BUG(REPLAY_PASSES_READERS))
		return;
	struct kv_view *view = fs_view(fs);
	AUTO_ARENA struct arena arena = {0};
	struct paged_access access = {.file = &stage->paged};
	paged_admit(&access, NULL, view, &arena); /* the file may only have grown */
	kv_view_close(view);
	while (paged_is_behind(&stage->paged))
		poll(NULL, 0, 1);
	held_continue(fs);
}

bool pages_open(struct pages *pages, fuse_req_t req, struct fuse_file_info *info)
{
	if (!page_flusher_sent(pages->fs->page_flusher, req))
		return false;
	replay_reply_open(req, info);
	return true;
}
