/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/mirror/mirror.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/cursor.h"
#include "base/memory.h"
#include "base/proto.h"
#include "replica/mirror/piece.h"
#include "store/mirror.h"
#include "store/object/note.h"
#include "store/object/object.h"

enum {
	MIRROR_CHANGE_BYTES_MAX = 1 << 30, /* four times the limit of a transaction; the end of a lease has none */
	MIRROR_TRIM_BYTES_MIN = 2 << 20,   /* less history is not worth a snapshot */
	MIRROR_TRIM_ROOM_BYTES =
	    16 << 20, /* the history stays while this much is free beside the room for a snapshot */
	MIRROR_SNAPSHOT_BYTES_MIN = 2 << 20, /* to create and open a second database */
	MIRROR_LABEL_ORIGIN = 16,            /* the label has the cluster, the tag, and two moments at these offsets */
	MIRROR_LABEL_REACHED = 32,
	MIRROR_LABEL_TIMELINE = 48, /* any number of moments follow */
	MIRROR_LABEL_BYTES_MAX = MIRROR_LABEL_TIMELINE + TIMELINE_MOMENTS_MAX * sizeof(struct feed_moment),
};

struct mirror {
	struct store *store;
	uint64_t cluster, tag;
	bool was_snapshot; /* the latest piece was part of a snapshot */
	bool is_trimming;
	uint64_t trimmed_bytes; /* the store's size on disk after the last snapshot, even if that failed */
	/* Of the transfer under way: */
	uint64_t pieces;
	struct store_refill *refill; /* NULL: it is no snapshot */
	struct kv_event *events;     /* of the unfinished change; in the arena */
	size_t event_count, event_bytes;
	struct arena arena;
};

/* Without a readable label, the first transfer is a snapshot. */
struct mirror *mirror_open(struct store *store)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes label;
	struct mirror *mirror = memory_new(sizeof *mirror);
	struct cursor cursor = cursor_over(store_config(store, &arena, &label) == ERR_OK ? label : BYTES_NONE);
	mirror->store = store;
	mirror->cluster = cursor_u64(&cursor);
	mirror->tag = cursor_u64(&cursor);
	return mirror;
}

uint64_t mirror_cluster_of(struct kv_view *view)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes label;
	struct cursor cursor = cursor_over(store_label(view, &arena, &label) == ERR_OK ? label : BYTES_NONE);
	return cursor_u64(&cursor);
}

static struct feed_moment mirror_moment(struct kv_view *view, size_t offset)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes label;
	if (store_label(view, &arena, &label) != ERR_OK || label.size < offset + 2 * sizeof(uint64_t))
		return (struct feed_moment){0};
	struct cursor cursor = cursor_over(bytes_from(label, offset));
	int64_t revision = (int64_t)cursor_u64(&cursor);
	return (struct feed_moment){revision, (int64_t)cursor_u64(&cursor)};
}

struct feed_moment origin_of_mirror(struct kv_view *view)
{
	return mirror_moment(view, MIRROR_LABEL_ORIGIN);
}

struct feed_moment origin_reached_by_mirror(struct kv_view *view)
{
	return mirror_moment(view, MIRROR_LABEL_REACHED);
}

void timeline_of_mirror(struct kv_view *view, struct timeline_moments *ret_moments)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes label;
	ret_moments->count = 0;
	if (store_label(view, &arena, &label) != ERR_OK || label.size < MIRROR_LABEL_TIMELINE ||
	    label.size > MIRROR_LABEL_BYTES_MAX)
		return;
	struct cursor cursor = cursor_over(bytes_from(label, MIRROR_LABEL_TIMELINE));
	while (ret_moments->count < (label.size - MIRROR_LABEL_TIMELINE) / sizeof(struct feed_moment)) {
		int64_t revision = (int64_t)cursor_u64(&cursor);
		ret_moments->all[ret_moments->count++] = (struct feed_moment){revision, (int64_t)cursor_u64(&cursor)};
	}
}

static void mirror_forget_events(struct mirror *mirror)
{
	arena_fini(&mirror->arena);
	mirror->events = NULL;
	mirror->event_count = mirror->event_bytes = 0;
}

void mirror_forget_transfer(struct mirror *mirror)
{
	mirror_forget_events(mirror);
	store_refill_abort(mirror->refill);
	mirror->refill = NULL;
	mirror->pieces = 0;
}

void mirror_close(struct mirror *mirror)
{
	if (mirror != NULL)
		mirror_forget_transfer(mirror);
	free(mirror);
}

struct feed_position mirror_position(const struct mirror *mirror)
{
	struct kv_view *view = kv_view_open(store_kv(mirror->store));
	int64_t revision = kv_view_index(view) != 0 ? kv_view_revision(view) : 0;
	kv_view_close(view);
	return (struct feed_position){.cluster = mirror->cluster,
	                              .revision = revision,
	                              .tag = mirror->is_trimming ? 0 : mirror->tag,
	                              .features = MIRROR_COPIES_RUNS};
}

uint64_t mirror_needed_bytes(const struct mirror *mirror)
{
	return mirror->was_snapshot ? 0 : store_mirror_needed_bytes(mirror->store);
}

/* ---- dropping the history ---- */

static struct kv_stats mirror_stats(const struct mirror *mirror)
{
	struct kv_stats stats;
	struct kv_view *view = kv_view_open(store_kv(mirror->store));
	enum err err = kv_stats(view, &stats);
	kv_view_close(view);
	return err == ERR_OK ? stats : (struct kv_stats){0};
}

/* Deleting rows frees no space until RocksDB has rewritten its files, which needs more room than a new database does.
 * A snapshot is on disk twice for a moment: in RocksDB's log, and in its tables. */
bool mirror_plan_trim(struct mirror *mirror, uint64_t room_bytes)
{
	struct kv_view *view = kv_view_open(store_kv(mirror->store));
	uint64_t live_bytes = kv_view_used_bytes(view), needed_bytes = 2 * live_bytes + MIRROR_SNAPSHOT_BYTES_MIN;
	kv_view_close(view);
	if (mirror->was_snapshot || room_bytes < needed_bytes || room_bytes > needed_bytes + MIRROR_TRIM_ROOM_BYTES)
		return false;
	uint64_t allowed_bytes = MAX(room_bytes - needed_bytes, MIRROR_TRIM_BYTES_MIN);
	mirror->is_trimming = mirror_stats(mirror).disk_bytes > MAX(live_bytes, mirror->trimmed_bytes) + allowed_bytes;
	return mirror->is_trimming;
}

bool mirror_is_trimming(const struct mirror *mirror)
{
	return mirror->is_trimming;
}

/* ---- items ---- */

static enum err mirror_take_event(struct mirror *mirror, const Mirror__Event *message)
{
	if (message->record == NULL || message->told > KV_TOLD_NOTHING || mirror->event_bytes > MIRROR_CHANGE_BYTES_MAX)
		return ERR_PROTOCOL;
	struct kv_record record = piece_record(message->record);
	record.key = arena_dup(&mirror->arena, record.key);
	record.value = arena_dup(&mirror->arena, record.value);
	record.attr = arena_dup(&mirror->arena, record.attr);
	mirror->event_bytes += sizeof *mirror->events + record.key.size + record.value.size + record.attr.size;
	mirror->events = arena_more(&mirror->arena, mirror->events, mirror->event_count, sizeof *mirror->events);
	mirror->events[mirror->event_count++] = (struct kv_event){
	    .type = message->is_delete ? KV_EVENT_DELETE : KV_EVENT_PUT, .record = record, .told = message->told};
	return ERR_OK;
}

/* A directory can change places with a file. Returns the number of moves. */
static size_t move_of(struct bytes from, struct bytes to, struct arena *arena, struct store_move *ret_move)
{
	*ret_move =
	    (struct store_move){from, object_key_is_directory(to) ? to : object_key_in(to, BYTES_NONE, true, arena)};
	return object_key_is_directory(from);
}

static enum err mirror_take_change(struct mirror *mirror, const Mirror__Change *message)
{
	struct kv_change change = piece_change(message);
	struct store_move moves[2];
	struct note note;
	size_t count = 0;
	change.events = mirror->events;
	change.event_count = mirror->event_count;
	if (note_decode(change.note, &note) == ERR_OK && (note.kind == NOTE_RENAME || note.kind == NOTE_EXCHANGE)) {
		count = move_of(note.path, note.to, &mirror->arena, moves);
		if (note.kind == NOTE_EXCHANGE)
			count += move_of(note.to, note.path, &mirror->arena, moves + count);
	}
	enum err err = mirror->refill != NULL ? store_refill_change(mirror->refill, &change)
	                                      : store_mirror_change(mirror->store, &change, moves, count);
	mirror_forget_events(mirror);
	return err;
}

static enum err mirror_copy_run(struct mirror *mirror, const Mirror__Run *run, struct kv_reading *reading)
{
	uint32_t count = 0, checksum = 0;
	for (bool is_done = false; !is_done && count < run->count;) {
		AUTO_ARENA struct arena arena = {0};
		struct kv_response found = {0};
		TRY(kv_reading_step(reading, 1, &arena, &found, &is_done));
		for (size_t at = 0; at < found.record_count && count < run->count; at++, count++) {
			checksum = piece_sum_record(checksum, &found.records[at]);
			TRY(store_refill_record(mirror->refill, &found.records[at]));
		}
	}
	return count == run->count && checksum == run->checksum ? ERR_OK : ERR_PROTOCOL;
}

static enum err mirror_take_run(struct mirror *mirror, const Mirror__Run *run)
{
	const struct kv_range_request request = {.range = {proto_bytes(run->first_key), BYTES_LITERAL("\0")}};
	struct kv_view *view = kv_view_open(store_kv(mirror->store));
	struct kv_reading *reading;
	enum err err = ERR_PROTOCOL;
	if (run->first_key.len <= LIMIT_KEY_BYTES && kv_reading_new(view, &request, &reading) == ERR_OK) {
		err = mirror_copy_run(mirror, run, reading);
		kv_reading_free(reading);
	} else {
		kv_view_close(view);
	}
	if (err != ERR_OK)
		mirror->tag = 0; /* the store is not what the upstream assumes, so ask for all records */
	return err;
}

static enum err mirror_take_item(struct mirror *mirror, const Mirror__Item *item)
{
	if (item->kind_case == MIRROR__ITEM__KIND_EVENT)
		return mirror_take_event(mirror, item->event);
	if (item->kind_case == MIRROR__ITEM__KIND_CHANGE)
		return mirror_take_change(mirror, item->change);
	if (item->kind_case == MIRROR__ITEM__KIND_RECORD && mirror->refill != NULL) {
		const struct kv_record record = piece_record(item->record);
		return store_refill_record(mirror->refill, &record);
	}
	if (item->kind_case == MIRROR__ITEM__KIND_RUN && mirror->refill != NULL)
		return mirror_take_run(mirror, item->run);
	if (item->kind_case == MIRROR__ITEM__KIND_DIRECTORY && mirror->refill != NULL) {
		const struct kv_directory directory = piece_directory(item->directory);
		return store_refill_directory(mirror->refill, proto_bytes(item->directory->prefix), &directory);
	}
	return ERR_PROTOCOL;
}

/* ---- pieces ---- */

static enum err mirror_begin_piece(struct mirror *mirror, const Mirror__Piece *piece)
{
	if (piece->number == 0 && piece->is_snapshot) {
		mirror_forget_transfer(mirror);
		TRY(store_refill_begin(mirror->store, piece->compacted, &mirror->refill));
	} else if (piece->number == 0 && (piece->after == 0 || piece->after != mirror_position(mirror).revision)) {
		return ERR_PROTOCOL;
	}
	return piece->number == mirror->pieces++ && (bool)piece->is_snapshot == (mirror->refill != NULL) ? ERR_OK
	                                                                                                 : ERR_PROTOCOL;
}

/* A later release may send more moments. */
static void mirror_put_timeline(const struct mirror *mirror, const Mirror__Position *reached, struct buffer *label)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes before;
	for (size_t at = 0; at < reached->n_timeline && label->size < MIRROR_LABEL_BYTES_MAX; at++)
		buffer_put_u64(label, (uint64_t)reached->timeline[at]);
	if (reached->n_timeline != 0 || reached->cluster != mirror->cluster)
		return;
	struct kv_view *view = kv_view_open(store_kv(mirror->store));
	if (store_label(view, &arena, &before) == ERR_OK && before.size > MIRROR_LABEL_TIMELINE)
		buffer_put(label, bytes_part(before, MIRROR_LABEL_TIMELINE, MIRROR_LABEL_BYTES_MAX - label->size));
	kv_view_close(view);
}

/* `reached` NULL: the transfer is not complete. Its whole changes count all the same. */
static enum err mirror_end_piece(struct mirror *mirror, const Mirror__Piece *piece, const Mirror__Position *reached)
{
	AUTO_BUFFER struct buffer label;
	struct store_refill *refill = mirror->refill;
	struct store_progress progress = {
	    .marks = {piece->compacted, piece->compacted_time_ns, piece->erase_index, piece->users}};
	buffer_init(&label, MIRROR_LABEL_BYTES_MAX);
	if (reached == NULL)
		return refill != NULL ? ERR_OK : store_mirror_commit(mirror->store, &progress);
	buffer_put_u64(&label, reached->cluster);
	buffer_put_u64(&label, reached->tag);
	buffer_put_u64(&label, (uint64_t)reached->origin_revision);
	buffer_put_u64(&label, (uint64_t)reached->origin_time_ns);
	buffer_put_u64(&label, (uint64_t)reached->revision);
	buffer_put_u64(&label, (uint64_t)reached->time_ns);
	mirror_put_timeline(mirror, reached, &label);
	progress.revision = reached->revision;
	progress.label = buffer_bytes(&label);
	mirror->refill = NULL;
	mirror->pieces = 0;
	TRY(refill != NULL ? store_refill_finish(refill, &progress) : store_mirror_commit(mirror->store, &progress));
	mirror->cluster = reached->cluster;
	mirror->tag = reached->tag;
	return ERR_OK;
}

static enum err mirror_take_piece(struct mirror *mirror, const Mirror__Piece *piece)
{
	enum err err = ERR_OK;
	mirror->was_snapshot = piece->is_snapshot;
	TRY(mirror_begin_piece(mirror, piece));
	for (size_t at = 0; at < piece->n_items && err == ERR_OK; at++)
		err = mirror_take_item(mirror, piece->items[at]);
	if (err == ERR_OK && piece->reached != NULL && mirror->event_count != 0)
		err = ERR_PROTOCOL;
	enum err ended = mirror_end_piece(mirror, piece, err == ERR_OK ? piece->reached : NULL);
	if (!piece->is_snapshot &&
	    ((err != ERR_OK && err != ERR_NO_SPACE) || (ended != ERR_OK && ended != ERR_NO_SPACE)))
		mirror->tag = 0; /* the changes do not fit this store, and never will */
	return ended != ERR_OK ? ended : err;
}

enum err mirror_take(struct mirror *mirror, struct bytes packed)
{
	AUTO_ARENA struct arena arena = {0};
	ProtobufCAllocator allocator = proto_allocator(&arena);
	const Mirror__Piece *piece = mirror__piece__unpack(&allocator, packed.size, packed.data);
	enum err err = piece != NULL ? mirror_take_piece(mirror, piece) : ERR_PROTOCOL;
	if (err != ERR_OK)
		mirror_forget_transfer(mirror);
	if (mirror->was_snapshot && mirror->refill == NULL) {
		mirror->is_trimming = false;
		mirror->trimmed_bytes = mirror_stats(mirror).disk_bytes;
	}
	return err;
}
