/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The layout of the database: its column families, and the keys of their rows. No other file builds such keys.
 *
 *   meta     one letter, then numbers (below)            everything but records: state, sessions, members, leases
 *   head     the key                                     its newest record
 *   past     escaped key, ~revision                      older records, and tombstones; newest first within a key
 *   changes  revision                                    what changed in it
 *            content number, with its highest bit set    the value of a large record; after all changes
 *   tree     length of parent (2 bytes), parent, name    a directory; those with the same parent are adjacent
 *
 * Numbers have 8 bytes, big-endian, so that they sort as numbers. Escaped keys sort like the keys, and have a
 * recognisable end: 00 becomes 00 ff, and the end is 00 01.
 */
#pragma once

#include <stdint.h>

#include "base/arena.h"
#include "base/bytes.h"

enum family { FAMILY_META, FAMILY_HEAD, FAMILY_PAST, FAMILY_CHANGES, FAMILY_TREE, FAMILY_COUNT };

/* RocksDB needs a family named "default": this is meta. */
const char *family_name(enum family family);

struct bytes layout_change(int64_t revision, struct arena *arena);
int64_t layout_change_revision(struct bytes row); /* -1: not such a row */
struct bytes layout_changes_end(void);            /* after the last change */
/* A content has its own row in `changes`, so that a database of an older format needs no new family. */
struct bytes layout_content(uint64_t content, struct arena *arena);
uint64_t layout_content_number(struct bytes row); /* 0: not such a row */

struct bytes layout_past(struct bytes key, int64_t revision, struct arena *arena);
/* After all rows of the key in `past`. */
struct bytes layout_past_end(struct bytes key, struct arena *arena);
/* Between the rows of keys < `key` and those of keys >= `key`. */
struct bytes layout_past_bound(struct bytes key, struct arena *arena);
int64_t layout_past_revision(struct bytes row);                  /* of a row of `past` */
bool layout_past_is_alike(struct bytes row, struct bytes other); /* two rows of `past`: have they the same key? */
/* The unescaped key is in the arena. False: not such a row. */
bool layout_past_split(struct bytes row, struct arena *arena, struct bytes *ret_key, int64_t *ret_revision);

/* The prefix ends in '/'. */
struct bytes layout_tree(struct bytes prefix, struct arena *arena);
/* The prefix is in the arena. False: not such a row. */
bool layout_tree_split(struct bytes row, struct arena *arena, struct bytes *ret_prefix);
/* The common beginning of the rows of all directories directly in `prefix`. The name follows. */
struct bytes layout_tree_children(struct bytes prefix, struct arena *arena);

/* Rows of meta. */
struct bytes layout_state(void);
struct bytes layout_config(void);
/* How far this node has come with sweep.c, forget.c, thin.c and erase.c in store/mvcc/; not replicated. */
struct bytes layout_swept(void);
struct bytes layout_forgotten(void);
struct bytes layout_thinned(void);
struct bytes layout_erased(void);
struct bytes layout_converting(void);
struct bytes layout_session(uint64_t session, struct arena *arena);
struct bytes layout_outcomes(uint64_t index, struct arena *arena);
struct bytes layout_member(uint64_t member, struct arena *arena);
struct bytes layout_removed(uint64_t member, struct arena *arena); /* a former member */
/* Only in a backup: the name and the certificates of a member. It sorts right after the state. */
struct bytes layout_member_name(uint64_t member, struct arena *arena);
struct bytes layout_lease(int64_t lease, struct arena *arena);
struct bytes layout_leases(void);
struct bytes layout_attached(int64_t lease, struct bytes key, struct arena *arena);
struct bytes layout_names(uint64_t id, struct arena *arena); /* of an object with several keys */
struct bytes layout_alarm(uint64_t member, uint8_t kind, struct arena *arena);
struct bytes layout_alarms(void);
/* False: not such a row. */
bool layout_alarm_split(struct bytes row, uint64_t *ret_member, uint8_t *ret_kind);
/* The rows of users and roles are adjacent, so that they can be read at once. */
struct bytes layout_accounts(void);
struct bytes layout_accounts_end(void);
struct bytes layout_secret(void); /* the first of these rows: it belongs to all of them */
struct bytes layout_user(struct bytes name, struct arena *arena);
struct bytes layout_role(struct bytes name, struct arena *arena);
/* The common beginning of all rows of one kind. layout_number() returns the number that follows. */
struct bytes layout_sessions(void);
struct bytes layout_all_outcomes(void);
struct bytes layout_members(void);
struct bytes layout_all_removed(void);
struct bytes layout_all_attached(int64_t lease, struct arena *arena);
struct bytes layout_users(void);
struct bytes layout_roles(void);
uint64_t layout_number(struct bytes row); /* 0: not such a row */
struct bytes layout_attached_key(struct bytes row);
struct bytes layout_name(struct bytes row); /* of a user or a role */

/* ---- paths ---- */

/* The directory that a key is in: the key up to its last '/'. If the key ends in '/' (a marker), the key itself. Empty:
 * none. */
struct bytes layout_home(struct bytes key);
/* The directory that a directory is in; empty: none. */
struct bytes layout_parent(struct bytes prefix);
bool layout_is_directory(struct bytes key); /* ends in '/' */
/* The name with `to` instead of its beginning `from`. */
struct bytes layout_moved(struct bytes name, struct bytes from, struct bytes to, struct arena *arena);
