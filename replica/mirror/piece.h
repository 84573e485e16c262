/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between the store's structs and the items of a piece. */
#pragma once

#include "base/buffer.h"
#include "replica/mirror/piece.pb-c.h"
#include "store/kv.h"

/* A bit of feed_position.features. */
enum { MIRROR_COPIES_RUNS = 1 };

/* Adds a record to the checksum of a run, which begins with 0. */
uint32_t piece_sum_record(uint32_t checksum, const struct kv_record *record);

/* Each appends a packed Piece. Protobuf reads several in a row as one, with all their items. */
void piece_put(struct buffer *buffer, const Mirror__Piece *piece);
void piece_put_record(struct buffer *buffer, const struct kv_record *record);
void piece_put_run(struct buffer *buffer, struct bytes first_key, uint32_t count, uint32_t checksum);
void piece_put_directory(struct buffer *buffer, struct bytes prefix, const struct kv_directory *directory);
void piece_put_event(struct buffer *buffer, const struct kv_event *event);
void piece_put_change(struct buffer *buffer, const struct kv_change *change); /* without its events */

/* These borrow the bytes of the message. */
struct kv_record piece_record(const Mirror__Record *message);
struct kv_directory piece_directory(const Mirror__Directory *message);
struct kv_change piece_change(const Mirror__Change *message);
