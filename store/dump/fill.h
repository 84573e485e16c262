/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the store of a new cluster from records and changes with given revisions, as another store had them (etcd).
 *
 *     1. fill_open()
 *     2. fill_lease(), fill_role(), fill_user(), fill_users()
 *     3. fill_record() for each key that was live at the compacted revision, in any order
 *     4. fill_change() for each later revision, in order
 *     5. fill_finish()
 *
 * The result is the same as if each change had been made here: older revisions can be read, and watched. After an
 * error, only fill_cancel() is allowed. The memory that it needs does not grow with the store.
 */
#pragma once

#include "store/dump/load.h"

struct fill;
/* `compacted`: no reader may ask for less; below 1: never. The newest cluster version. Errors as load_open(). */
enum err fill_open(const struct load_options *options, int64_t compacted, struct fill **ret_fill);

/* ERR_INVALID, ERR_LEASE_EXISTS. */
enum err fill_lease(struct fill *fill, const struct kv_lease *lease);
/* ERR_TOO_LARGE, ERR_LIMIT: see store/users.h. */
enum err fill_role(struct fill *fill, const struct kv_role *role);
enum err fill_user(struct fill *fill, const struct kv_user *user);
/* Users as a whole, after each of them. They get a new secret. ERR_NO_ROOT_USER: nobody could change anything. */
enum err fill_users(struct fill *fill, const struct kv_users *users);

/*
 * Of a record, these count: key, value, attr, attr_is_older, lease, create_revision, mod_revision, version and time_ns.
 * Its object gets a new id. A lease that does not exist is left out.
 *
 * A record with an attr, an author, is_open or is_folder is a file of ours that comes back, so these count, and
 * is_hidden, too. Any other is a key of etcd's clients. It becomes what a put by root makes.
 *
 * ERR_DUPLICATE_KEY. ERR_CORRUPT: the numbers are impossible.
 */
enum err fill_record(struct fill *fill, const struct kv_record *record);
/* The events of one revision, in order. A PUT has a whole record, a DELETE only its key. Deleting what does not
 * exist changes nothing. Revisions that are left out changed nothing. ERR_CORRUPT: the revision is not above the one
 * before. */
enum err fill_change(struct fill *fill, int64_t revision, const struct kv_event *events, size_t count);
/* After the change of this revision: earlier revisions count as compacted, too. The change itself stays, because a
 * watch may begin at the compacted revision. */
enum err fill_compact(struct fill *fill, int64_t revision);
/* After all records and changes: gives a directory this author and is_open, if it exists. ERR_CORRUPT: no prefix. */
enum err fill_directory(struct fill *fill, struct bytes prefix, const struct kv_directory *directory);

/* `revision`: of the whole state, at least that of the last change. Otherwise as load_finish(). */
enum err fill_finish(struct fill *fill, int64_t revision, struct load_place *ret_place);
void fill_cancel(struct fill *fill);
