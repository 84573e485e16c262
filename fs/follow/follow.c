/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/follow/follow.h"

#include "base/clock.h"
#include "fs/lock/lock.h"
#include "fs/stage/stage.h"

/* A content is readable until the change that dropped it is compacted, so the newest view has it. */
void follow_deletion(void *argument, struct node *node, const struct kv_record *prev)
{
	struct fs *fs = argument;
	struct stage *stage = stage_of(fs, node);
	if (!stage_wants_last(stage, prev)) {
		stage_orphan(stage, prev);
		return;
	}
	AUTO_ARENA struct arena arena = {0};
	struct kv_record last = *prev;
	struct kv_view *view = kv_view_open(fs->kv);
	enum err err = kv_content(view, &arena, &last);
	(void)err; /* logged: then the content is lost */
	stage_orphan(stage, &last);
	kv_view_close(view);
}

static bool fs_is_own(struct fs *fs, const struct note *note)
{
	return note && note->mount == fs->nonce && inflight_claim(fs->inflight, note->op);
}

/* ---- files that other members write, see writing.h ---- */

static uint64_t fs_written_id(const struct kv_change *change, const struct note *note)
{
	struct bytes key = note->moves_open_file ? note->to : note->path;
	for (size_t i = 0; i < change->event_count; i++)
		if (change->events[i].type == KV_EVENT_PUT && bytes_equal(change->events[i].record.key, key))
			return change->events[i].record.id;
	return 0;
}

/* The member may have closed the file before its change is applied here. Then watchers get the close together with the
 * change. Returns the file if it stays open, or 0. */
static uint64_t fs_follow_writing(struct fs *fs, const struct kv_change *change, struct note *note)
{
	bool is_open = note_is_of_open(note), writes = note->kind <= NOTE_APPEND || is_open;
	if (!writes || change->proposer == replica_place(fs->replica).member_id)
		return 0;
	uint64_t file = fs_written_id(change, note);
	if (file == 0)
		return 0;
	if (writing_ended(&fs->writing, change->proposer, file))
		node_set_awaited(fs->nodes, file, false);
	bool is_save = note->kind == NOTE_WRITING || note->kind == NOTE_CREATE_WRITING;
	if (is_save && writing_is_closed(&fs->writing, change->proposer, file, change->index, clock_steady_ns()))
		note->kind = note->kind == NOTE_WRITING ? NOTE_WRITE : NOTE_CREATE;
	return note_is_of_open(note) ? file : 0;
}

_Static_assert((int)WRITING_SAVES_BYTES_MAX == (int)REPLICA_SAVES_BYTES_MAX, "a status has all last saves");

static void fs_receive_writing(void *argument, const struct replica_writing *writing)
{
	struct fs *fs = argument;
	const struct writing_report report = {writing->member, writing->applied, writing->files, writing->count,
	                                      writing->last_saves};
	if (writing_receive(&fs->writing, &report, clock_steady_ns()))
		inbox_wake(&fs->inbox);
}

static struct replica_writing fs_report_writing(void *argument, struct arena *arena)
{
	struct fs *fs = argument;
	struct writing_report report = writing_report(&fs->writing, clock_steady_ns(), arena);
	return (struct replica_writing){
	    .applied = report.applied, .files = report.files, .count = report.count, .last_saves = report.last_saves};
}

/* ---- each change ---- */

/* The change without the events that the same change undid: no program sees those. Memory: the arena. */
static struct kv_change fs_net_change(const struct kv_change *change, struct arena *arena)
{
	struct kv_change net = *change;
	struct kv_event *events = arena_take(arena, change->event_count * sizeof *events);
	net.events = events;
	net.event_count = 0;
	for (size_t i = 0; i < change->event_count; i++)
		if (!change->events[i].is_brief)
			events[net.event_count++] = change->events[i];
	return net;
}

/* A file that has lost writes here is complete again once a command or another node has replaced its content. */
static void fs_follow_rewrites(struct fs *fs, const struct kv_change *change, const struct note *note)
{
	if (note != NULL && (note->kind != NOTE_WRITE || change->proposer == replica_place(fs->replica).member_id))
		return;
	for (size_t i = 0; i < change->event_count; i++) {
		const struct kv_event *event = &change->events[i];
		if (event->type == KV_EVENT_PUT && event->has_prev && !kv_same_value(&event->prev, &event->record))
			incomplete_clear(fs, event->record.id);
	}
}

static void fs_follow(struct fs *fs, const struct kv_change *change)
{
	struct note decoded;
	/* If the note cannot be read, the change is replayed from its events. */
	bool has = change->note.size != 0 && note_decode(change->note, &decoded) == ERR_OK;
	const struct note *note = has ? &decoded : NULL;
	uint64_t open_file = has ? fs_follow_writing(fs, change, &decoded) : 0;
	if (change->time_ns > atomic_load(&fs->newest_time_ns))
		atomic_store(&fs->newest_time_ns, change->time_ns);
	cache_follow(fs->cache, change);
	lock_table_changed(fs->locks, change);
	remains_follow(fs, change);
	if (incomplete_has_any(fs))
		fs_follow_rewrites(fs, change, note);
	replay_changing(fs->replay, change, note, fs_is_own(fs, note) ? REPLAY_OWN : REPLAY_REMOTE);
	node_follow(fs->nodes, change, note, follow_deletion, fs);
	replay_changed(fs->replay);
	if (open_file != 0)
		node_set_awaited(fs->nodes, open_file, true);
	/* Only now may a report close the file: its events are queued, and a new file has its node. */
	if (open_file != 0 &&
	    !writing_goes_on(&fs->writing, change->proposer, open_file, change->index, clock_steady_ns()))
		replay_closed(fs->replay, open_file);
	if (!node_has_suspects(fs->nodes))
		return;
	struct kv_view *view = kv_view_open(fs->kv);
	node_follow_directories(fs->nodes, view);
	kv_view_close(view);
}

static void follow_record_revision(struct fs *fs)
{
	ledger_put_deferred(fs->ledger, &fs->revision_entry,
	                    LEDGER_RECORD(REVISION, .revision = node_table_revision(fs->nodes)));
}

void follow_change(void *argument, const struct kv_change *change)
{
	struct fs *fs = argument;
	AUTO_ARENA struct arena arena;
	size_t at = 0;
	while (at < change->event_count && !change->events[at].is_brief)
		at++;
	arena_init(&arena);
	const struct kv_change net = at < change->event_count ? fs_net_change(change, &arena) : *change;
	ledger_begin(fs->ledger);
	fs_follow(fs, &net);
	follow_record_revision(fs);
	ledger_end(fs->ledger);
}

static void fs_replaced(void *argument, struct kv_view *before)
{
	struct fs *fs = argument;
	struct kv_view *view = kv_view_open(fs->kv);
	ledger_begin(fs->ledger);
	cache_follow_replaced(fs->cache, kv_view_revision(view));
	replay_replacing(fs->replay, before);
	node_follow_replaced(fs->nodes, &(struct node_states){.before = before, .now = view}, follow_deletion, fs);
	lock_table_replaced(fs->locks, view);
	stage_forget_all(fs);
	replay_replaced(fs->replay, view);
	follow_record_revision(fs);
	ledger_end(fs->ledger);
	kv_view_close(view);
}

static void fs_leased(void *argument, const struct kv_lease_event *event)
{
	struct fs *fs = argument;
	if (event->type == KV_LEASE_ENDED)
		lock_lease_ended(fs->locks, event->lease.id);
}

void follow_subscribe(struct fs *fs)
{
	const struct kv_observer observer = {
	    .changed = follow_change, .replaced = fs_replaced, .argument = fs, .leased = fs_leased};
	follow_record_revision(fs);
	replica_observe(fs->replica, &observer);
	replica_share_writing(fs->replica, &(struct replica_writers){
	                                       .tell = fs_report_writing, .heard = fs_receive_writing, .argument = fs});
}
