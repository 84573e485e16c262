/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/member/known_peers.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "base/crc32c.h"
#include "base/cursor.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/memory.h"

enum {
	KNOWN_PEERS_MAGIC = 0x6c6c7245, /* "Erll" */
	KNOWN_PEERS_VERSION = 1,
	KNOWN_PEERS_BYTES_MAX = 4 + 4 + 4 + LIMIT_MEMBERS * 16 + 4,
};

struct known_peers {
	char *path;
	pthread_mutex_t mutex; /* protects all below, and the file; a leaf; held while the file is written */
	struct known_peer_list list;
};

static enum err known_peers_broken(enum err err, const char *path, const char *reason)
{
	log_error("peers_unusable", "path=%s reason=\"%s\" remedy=\"%s\"", path, reason,
	          err == ERR_FORMAT_NEWER
	              ? "run the newer version of etcfsd"
	              : "restore the file; or remove it if no other member has lost its data directory since it was "
	                "written");
	return err;
}

enum err known_peers_decode(struct bytes content, struct known_peer_list *ret_list)
{
	struct known_peer_list list = {0};
	struct cursor cursor = cursor_over(content);
	uint32_t magic = cursor_u32(&cursor), version = cursor_u32(&cursor), count = cursor_u32(&cursor);
	if (!cursor.bad && magic == KNOWN_PEERS_MAGIC && version > KNOWN_PEERS_VERSION)
		return ERR_FORMAT_NEWER;
	cursor.bad |= magic != KNOWN_PEERS_MAGIC || version != KNOWN_PEERS_VERSION || count > LIMIT_MEMBERS;
	for (; list.count < count && !cursor.bad; list.count++) {
		list.peers[list.count].id = cursor_u64(&cursor);
		list.peers[list.count].directory = cursor_u64(&cursor);
	}
	uint32_t crc = cursor_u32(&cursor);
	if (!cursor_is_done(&cursor) || crc != crc32c(0, bytes_of(content.data, content.size - sizeof crc)))
		return ERR_CORRUPT;
	*ret_list = list;
	return ERR_OK;
}

static enum err known_peers_read(struct known_peers *known, struct bytes content)
{
	enum err err = known_peers_decode(content, &known->list);
	if (err == ERR_OK)
		return ERR_OK;
	return known_peers_broken(err, known->path,
	                          err == ERR_FORMAT_NEWER ? "it was written by a newer version" : "it is damaged");
}

enum err known_peers_open(const char *data_directory, struct known_peers **ret_known)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes content = BYTES_NONE;
	struct known_peers *known = memory_new(sizeof *known);
	known->path = memory_format("%s/peers", data_directory);
	pthread_mutex_init(&known->mutex, NULL);
	enum err err = file_read(known->path, KNOWN_PEERS_BYTES_MAX, &arena, &content);
	if (err == ERR_TOO_LARGE)
		err = known_peers_broken(ERR_CORRUPT, known->path, "it is too large");
	else if (err == ERR_NOT_FOUND)
		err = ERR_OK;
	else if (err == ERR_OK)
		err = known_peers_read(known, content);
	if (err != ERR_OK) {
		known_peers_close(known);
		return err;
	}
	*ret_known = known;
	return ERR_OK;
}

void known_peers_close(struct known_peers *known)
{
	if (known == NULL)
		return;
	pthread_mutex_destroy(&known->mutex);
	free(known->path);
	free(known);
}

void known_peers_encode(const struct known_peer_list *list, struct buffer *buffer)
{
	size_t from = buffer->size;
	buffer_put_u32(buffer, KNOWN_PEERS_MAGIC);
	buffer_put_u32(buffer, KNOWN_PEERS_VERSION);
	buffer_put_u32(buffer, (uint32_t)list->count);
	for (size_t i = 0; i < list->count; i++) {
		buffer_put_u64(buffer, list->peers[i].id);
		buffer_put_u64(buffer, list->peers[i].directory);
	}
	buffer_put_u32(buffer, crc32c(0, bytes_of(buffer->data + from, buffer->size - from)));
}

/* The mutex is held. */
static enum err known_peers_save(const struct known_peers *known)
{
	AUTO_BUFFER struct buffer buffer;
	buffer_init(&buffer, KNOWN_PEERS_BYTES_MAX);
	known_peers_encode(&known->list, &buffer);
	return file_replace(known->path, buffer_bytes(&buffer), 0600);
}

/* NULL: it is not known. The mutex is held. */
static struct known_peer *known_peers_entry(struct known_peers *known, uint64_t id)
{
	for (size_t i = 0; i < known->list.count; i++)
		if (known->list.peers[i].id == id)
			return &known->list.peers[i];
	return NULL;
}

uint64_t known_peers_find(struct known_peers *known, uint64_t id)
{
	pthread_mutex_lock(&known->mutex);
	const struct known_peer *peer = known_peers_entry(known, id);
	uint64_t directory = peer != NULL ? peer->directory : 0;
	pthread_mutex_unlock(&known->mutex);
	return directory;
}

/* The mutex is held. */
static enum err known_peers_add(struct known_peers *known, uint64_t id, uint64_t directory)
{
	if (known->list.count == LIMIT_MEMBERS) {
		log_error("peers_full", "path=%s peer=%016" PRIx64 " remedy=\"remove unused members\"", known->path,
		          id);
		return ERR_LIMIT;
	}
	known->list.peers[known->list.count++] = (struct known_peer){id, directory};
	enum err err = known_peers_save(known);
	if (err != ERR_OK)
		known->list.count--;
	return err;
}

enum err known_peers_note(struct known_peers *known, uint64_t id, uint64_t directory)
{
	pthread_mutex_lock(&known->mutex);
	const struct known_peer *peer = known_peers_entry(known, id);
	enum err err = ERR_OK;
	if (peer == NULL)
		err = known_peers_add(known, id, directory);
	else if (peer->directory != directory)
		err = ERR_EXISTS;
	pthread_mutex_unlock(&known->mutex);
	return err;
}

void known_peers_forget(struct known_peers *known, uint64_t id)
{
	pthread_mutex_lock(&known->mutex);
	struct known_peer *peer = known_peers_entry(known, id);
	if (peer != NULL) {
		*peer = known->list.peers[--known->list.count];
		enum err err = known_peers_save(known);
		(void)err; /* logged; an extra entry does no harm */
	}
	pthread_mutex_unlock(&known->mutex);
}
