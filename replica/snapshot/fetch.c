/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/snapshot/fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/proto.h"

enum {
	FETCH_OPEN_BYTES = 1 << 20, /* RocksDB aborts if it finds no room while it opens the files */
	FETCH_ADVISED_MIB = 17,     /* more than is missing: the room that a node needs, and rounding */
};

void fetch_init(struct fetch *fetch)
{
	*fetch = (struct fetch){.fd = -1};
}

void fetch_begin(struct fetch *fetch, uint64_t from, uint64_t index, uint64_t term, const char *directory,
                 uint64_t now_ns)
{
	check(fetch->state == FETCH_NONE);
	*fetch = (struct fetch){.state = FETCH_ASKING,
	                        .from = from,
	                        .index = index,
	                        .term = term,
	                        .directory = memory_dup_string(directory),
	                        .fd = -1,
	                        .heard_ns = now_ns,
	                        .give_up = fetch->give_up,
	                        .argument = fetch->argument};
	log_info("snapshot_fetch", "from=%016" PRIx64 " index=%" PRIu64 " term=%" PRIu64, from, index, term);
}

void fetch_leave(struct fetch *fetch)
{
	for (size_t i = 0; i < fetch->count; i++)
		free(fetch->files[i].name);
	free(fetch->files);
	free(fetch->directory);
	if (fetch->fd >= 0)
		close(fetch->fd);
	*fetch = (struct fetch){.fd = -1, .give_up = fetch->give_up, .argument = fetch->argument};
}

void fetch_end(struct fetch *fetch)
{
	if (fetch->directory != NULL && !fetch->is_silent) {
		enum err err = file_remove_tree(fetch->directory);
		(void)err; /* logged; removed at the next start */
	}
	fetch_leave(fetch);
}

char *fetch_take(struct fetch *fetch)
{
	check(fetch->state == FETCH_DONE);
	char *directory = fetch->directory;
	fetch->directory = NULL;
	fetch_leave(fetch);
	return directory;
}

static void fetch_fail(struct fetch *fetch, const char *reason)
{
	log_warn("snapshot_fetch_failed", "from=%016" PRIx64 " index=%" PRIu64 " reason=\"%s\"", fetch->from,
	         fetch->index, reason);
	fetch->state = FETCH_FAILED;
}

static void fetch_break(struct fetch *fetch, const char *reason)
{
	fetch_fail(fetch, reason);
	fetch->is_broken = true;
}

void fetch_refute(struct fetch *fetch)
{
	check(fetch->state == FETCH_DONE);
	fetch_break(fetch, "it is not a complete state");
}

/* ---- files ---- */

static char *fetch_path(const struct fetch *fetch, const char *name)
{
	return memory_format("%s/%s", fetch->directory, name);
}

/* Fails the fetch unless the rest of it fits on the disk. */
static bool fetch_fits(struct fetch *fetch)
{
	uint64_t room = file_room(fetch->directory);
	uint64_t needed = fetch->total_bytes - fetch->done_bytes + FETCH_OPEN_BYTES;
	if (room >= needed)
		return true;
	log_warn("disk_full",
	         "path=%s free_bytes=%" PRIu64 " reason=\"a snapshot does not fit\" "
	         "remedy=\"free %" PRIu64 " MiB on this disk; no data has been lost\"",
	         fetch->directory, room, ((needed - room) >> 20) + FETCH_ADVISED_MIB);
	fetch->state = FETCH_FAILED;
	fetch->lacks_room = true;
	return false;
}

/* At its beginning, or where an earlier fetch stopped. */
static bool fetch_open(struct fetch *fetch)
{
	AUTO_FREE char *path = fetch_path(fetch, fetch->files[fetch->file].name);
	int how = fetch->offset == 0 ? O_TRUNC : O_APPEND;
	fetch->fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | how, 0600);
	if (fetch->fd < 0) {
		log_error("file_failed", "call=open path=%s error=\"%s\"", path, strerror(errno));
		fetch_fail(fetch, "a file cannot be created");
	}
	return fetch->fd >= 0;
}

/* The file has arrived. True if it is durable, and the disk returns it as it was offered. */
static bool fetch_is_as_offered(struct fetch *fetch)
{
	const struct snapshot_file *file = &fetch->files[fetch->file];
	AUTO_FREE char *path = fetch_path(fetch, file->name);
	uint64_t size = 0;
	uint32_t checksum = 0;
	bool synced = fsync(fetch->fd) == 0;
	/* Read from the disk, not from the cache. */
	(void)posix_fadvise(fetch->fd, 0, 0, POSIX_FADV_DONTNEED);
	close(fetch->fd);
	fetch->fd = -1;
	if (!synced) {
		fetch_fail(fetch, "a file cannot be synced");
		return false;
	}
	return file_checksum(path, &size, &checksum) == ERR_OK && size == file->size && checksum == file->checksum;
}

/* Discards the file, and requests it from its beginning. */
static void fetch_again(struct fetch *fetch)
{
	const struct snapshot_file *file = &fetch->files[fetch->file];
	log_warn("snapshot_file_spoilt", "from=%016" PRIx64 " index=%" PRIu64 " file=%s", fetch->from, fetch->index,
	         file->name);
	fetch->done_bytes -= file->size;
	fetch->offset = fetch->asked_offset = 0;
	fetch->asked_file = fetch->file;
	fetch->asked = 0;
	if (++fetch->spoilt == FETCH_SPOILT_MAX)
		fetch_break(fetch, "its files differ from the offer");
}

static void fetch_complete(struct fetch *fetch)
{
	if (file_sync_directory(fetch->directory) == ERR_OK)
		fetch->state = FETCH_DONE;
	else
		fetch_fail(fetch, "its directory cannot be synced");
}

/* Begins the next file when the current one is complete. Empty files have no chunks. */
static void fetch_advance(struct fetch *fetch)
{
	while (fetch->state == FETCH_PULLING && fetch->file < fetch->count) {
		if (fetch->fd < 0 && !fetch_open(fetch))
			return;
		if (fetch->offset < fetch->files[fetch->file].size)
			return;
		if (fetch_is_as_offered(fetch)) {
			fetch->offset = 0;
			fetch->file++;
		} else if (fetch->state == FETCH_PULLING) {
			fetch_again(fetch);
		}
	}
	if (fetch->state == FETCH_PULLING && fetch_fits(fetch))
		fetch_complete(fetch);
}

/* ---- files of an earlier fetch ---- */

static bool fetch_is_offered(const struct fetch *fetch, const char *name)
{
	for (size_t i = 0; i < fetch->count; i++)
		if (strcmp(fetch->files[i].name, name) == 0)
			return true;
	return false;
}

static void fetch_remove_others(const struct fetch *fetch)
{
	AUTO_DIRECTORY DIR *directory = opendir(fetch->directory);
	for (const char *name; (name = directory_next(directory)) != NULL;) {
		if (fetch_is_offered(fetch, name))
			continue;
		AUTO_FREE char *path = fetch_path(fetch, name);
		enum err err = file_remove_tree(path);
		(void)err; /* logged */
	}
}

/* True if the file is complete. If not, *ret_size is the size of its beginning that is here. */
static bool fetch_find(const struct fetch *fetch, const struct snapshot_file *file, uint64_t *ret_size)
{
	AUTO_FREE char *path = fetch_path(fetch, file->name);
	uint64_t size = 0;
	uint32_t checksum = 0;
	*ret_size = 0;
	if (file_checksum(path, &size, &checksum) != ERR_OK || size > file->size)
		return false;
	bool whole = size == file->size && checksum == file->checksum;
	*ret_size = whole || size < file->size ? size : 0;
	return whole;
}

/* False: given up. */
static bool fetch_resume(struct fetch *fetch)
{
	uint64_t here = 0;
	fetch_remove_others(fetch);
	while (fetch->file < fetch->count) {
		if (fetch->give_up != NULL && fetch->give_up(fetch->argument))
			return false;
		if (!fetch_find(fetch, &fetch->files[fetch->file], &here))
			break;
		fetch->done_bytes += here;
		fetch->file++;
		here = 0;
	}
	fetch->offset = fetch->asked_offset = here;
	fetch->asked_file = fetch->file;
	fetch->done_bytes += here;
	if (fetch->done_bytes != 0)
		log_info("snapshot_fetch_goes_on", "index=%" PRIu64 " done=%" PRIu64 " total=%" PRIu64, fetch->index,
		         fetch->done_bytes, fetch->total_bytes);
	return true;
}

/* ---- answers ---- */

/* A name must be a single component of a path, without a special meaning. */
static bool fetch_name_is_good(const char *name)
{
	return name[0] != 0 && name[0] != '.' && strchr(name, '/') == NULL && strlen(name) <= 255;
}

static bool fetch_offer_is_good(const Peer__SnapshotOffer *offer)
{
	if (offer->n_files == 0 || offer->n_files > SNAPSHOT_FILES_MAX)
		return false;
	for (size_t i = 0; i < offer->n_files; i++)
		if (!fetch_name_is_good(offer->files[i]->name) ||
		    offer->files[i]->size > INT64_MAX / SNAPSHOT_FILES_MAX)
			return false;
	return true;
}

void fetch_offered(struct fetch *fetch, uint64_t from, const Peer__SnapshotOffer *offer, uint64_t now_ns)
{
	bool asks = fetch->state == FETCH_ASKING || fetch->state == FETCH_PULLING;
	if (!asks || from != fetch->from || offer->index != fetch->index || offer->term != fetch->term)
		return;
	fetch->heard_ns = now_ns;
	if (offer->n_files == 0) {
		fetch_fail(fetch, "it does not exist any more");
		return;
	}
	if (fetch->state != FETCH_ASKING)
		return;
	if (!fetch_offer_is_good(offer)) {
		fetch_fail(fetch, "the offer is invalid");
		return;
	}
	if (file_make_directory(fetch->directory, 0700) != ERR_OK) {
		fetch_fail(fetch, "its directory cannot be created");
		return;
	}
	fetch->files = memory_new_array(offer->n_files, sizeof *fetch->files);
	fetch->count = offer->n_files;
	for (size_t i = 0; i < offer->n_files; i++) {
		fetch->files[i] = (struct snapshot_file){.name = memory_dup_string(offer->files[i]->name),
		                                         .size = offer->files[i]->size,
		                                         .checksum = offer->files[i]->checksum};
		fetch->total_bytes += offer->files[i]->size;
	}
	fetch->state = FETCH_PULLING;
	if (fetch_resume(fetch) && fetch_fits(fetch))
		fetch_advance(fetch);
}

/* Chunks arrive in the order of the requests, unless a connection broke in between. Others are ignored, and requested
 * again if nothing comes. */
void fetch_came(struct fetch *fetch, uint64_t from, const Peer__Chunk *chunk, uint64_t now_ns)
{
	if (fetch->state != FETCH_PULLING || from != fetch->from || chunk->index != fetch->index ||
	    chunk->term != fetch->term || chunk->file != fetch->file || chunk->offset != fetch->offset)
		return;
	uint64_t rest = fetch->files[fetch->file].size - fetch->offset;
	if (chunk->data.len == 0 || chunk->data.len > rest) {
		fetch_fail(fetch, "a chunk does not have the requested size");
		return;
	}
	fetch->heard_ns = fetch->asked_ns = now_ns;
	fetch->asked -= fetch->asked != 0;
	if (file_write_all(fetch->fd, proto_bytes(chunk->data)) != ERR_OK) {
		fetch_fail(fetch, "a file cannot be written");
		return;
	}
	fetch->offset += chunk->data.len;
	fetch->done_bytes += chunk->data.len;
	fetch_advance(fetch);
}

void fetch_arriving(struct fetch *fetch, uint64_t from, uint64_t now_ns)
{
	if (fetch->state == FETCH_PULLING && from == fetch->from)
		fetch->heard_ns = fetch->asked_ns = now_ns;
}

/* ---- requests ---- */

static void fetch_ask_offer(const struct fetch *fetch, struct arena *arena, Peer__Envelope *envelope)
{
	Peer__SnapshotAsk *ask = arena_take(arena, sizeof *ask);
	*ask = (Peer__SnapshotAsk){.base = PROTO_BASE(peer__snapshot_ask), .index = fetch->index, .term = fetch->term};
	envelope->body_case = PEER__ENVELOPE__BODY_SNAPSHOT_ASK;
	envelope->snapshot_ask = ask;
}

static void fetch_ask_chunk(struct fetch *fetch, struct arena *arena, Peer__Envelope *envelope)
{
	Peer__ChunkAsk *ask = arena_take(arena, sizeof *ask);
	uint64_t rest = fetch->files[fetch->asked_file].size - fetch->asked_offset;
	*ask = (Peer__ChunkAsk){
	    .base = PROTO_BASE(peer__chunk_ask),
	    .index = fetch->index,
	    .term = fetch->term,
	    .file = (uint32_t)fetch->asked_file,
	    .offset = fetch->asked_offset,
	    .size = rest < SNAPSHOT_CHUNK_BYTES ? (uint32_t)rest : SNAPSHOT_CHUNK_BYTES,
	};
	fetch->asked_offset += ask->size;
	fetch->asked++;
	envelope->body_case = PEER__ENVELOPE__BODY_CHUNK_ASK;
	envelope->chunk_ask = ask;
}

/* Skips files that were requested completely. False: everything was requested. */
static bool fetch_more_to_ask(struct fetch *fetch)
{
	while (fetch->asked_file < fetch->count && fetch->asked_offset >= fetch->files[fetch->asked_file].size) {
		fetch->asked_file++;
		fetch->asked_offset = 0;
	}
	return fetch->asked_file < fetch->count;
}

static bool fetch_is_impatient(const struct fetch *fetch, uint64_t now_ns)
{
	return now_ns - fetch->asked_ns >= SNAPSHOT_PATIENCE_MS * CLOCK_NS_PER_MS;
}

bool fetch_next(struct fetch *fetch, uint64_t now_ns, struct arena *arena, Peer__Envelope *ret_envelope)
{
	bool asks = fetch->state == FETCH_ASKING || fetch->state == FETCH_PULLING;
	if (asks && now_ns - fetch->heard_ns > SNAPSHOT_SILENCE_MS * CLOCK_NS_PER_MS) {
		fetch_fail(fetch, "the transfer timed out");
		fetch->is_silent = true;
		return false;
	}
	if (fetch->state == FETCH_ASKING && fetch_is_impatient(fetch, now_ns)) {
		fetch->asked_ns = now_ns;
		fetch_ask_offer(fetch, arena, ret_envelope);
		return true;
	}
	if (fetch->state != FETCH_PULLING)
		return false;
	if (fetch->asked != 0 && fetch_is_impatient(fetch, now_ns)) {
		fetch->asked = 0;
		fetch->asked_file = fetch->file;
		fetch->asked_offset = fetch->offset;
	}
	if (fetch->asked == SNAPSHOT_CHUNKS_MAX || !fetch_more_to_ask(fetch))
		return false;
	fetch->asked_ns = now_ns;
	fetch_ask_chunk(fetch, arena, ret_envelope);
	return true;
}

uint64_t fetch_wake_ns(const struct fetch *fetch)
{
	bool asks = fetch->state == FETCH_ASKING || fetch->state == FETCH_PULLING;
	return asks ? fetch->asked_ns + SNAPSHOT_PATIENCE_MS * CLOCK_NS_PER_MS : UINT64_MAX;
}
