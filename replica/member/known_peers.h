/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The known peers: the data directory of each peer when it first made a promise to this node, in the file `peers`.
 * A member that comes with another directory has lost its promises (its vote, and entries that count as stored there).
 * It must not be treated as the old member: thesis §3.8; others call this "vote amnesia".
 */
#pragma once

#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/limits.h"

struct known_peers;

struct known_peer {
	uint64_t id, directory;
};
struct known_peer_list {
	struct known_peer peers[LIMIT_MEMBERS];
	size_t count;
};

/* Reads DATA/peers. Without the file, none is known. ERR_CORRUPT, ERR_FORMAT_NEWER, ERR_PERMISSION, ERR_IO; logged with
 * the remedy. */
enum err known_peers_open(const char *data_directory, struct known_peers **ret_known);
void known_peers_close(struct known_peers *known);

/* The directory of that peer; 0: unknown. ON_ANY_THREAD */
uint64_t known_peers_find(struct known_peers *known, uint64_t peer);
/* Durable when it returns ERR_OK. ERR_EXISTS: the peer has another directory. ERR_LIMIT, ERR_IO, ERR_NO_SPACE. Logged,
 * except ERR_EXISTS. ON_ANY_THREAD */
enum err known_peers_note(struct known_peers *known, uint64_t peer, uint64_t directory);
/* The peer was removed from the cluster: frees its place. ON_ANY_THREAD */
void known_peers_forget(struct known_peers *known, uint64_t peer);

/* Decodes the content of the file. ERR_CORRUPT, ERR_FORMAT_NEWER. */
enum err known_peers_decode(struct bytes content, struct known_peer_list *ret_list);
struct buffer;
void known_peers_encode(const struct known_peer_list *list, struct buffer *buffer);
