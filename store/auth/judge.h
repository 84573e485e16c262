/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the law (struct kv_law) about the keys that a client reads and changes. Remembers the directory that it has
 * allowed last: neighbours in a range are mostly in the same one. */
#pragma once

#include "store/db/row.h"

/* The names in `home` may be read at the revision, and in the directories above it that are not shorter than `from`. */
struct judge_listed {
	struct bytes home;
	size_t from;
	int64_t revision;
};

/* An older state. */
struct judge_past {
	struct kv_view *view;
	int64_t revision; /* <= 0: none, only the present counts */
};

struct judge {
	const struct kv_law *law;
	const struct caller *caller; /* NULL: everything is allowed */
	struct kv_sight sight;
	struct bytes searched; /* this directory, and all above it, may be searched; in the arena */
	struct judge_listed listed, listed_then;
	struct bytes recalled; /* this directory could be searched at the revision recalled_at */
	int64_t recalled_at;
	struct bytes refused; /* the first key that was refused; in the arena */
	struct arena *arena;
	/* For a client of this machine with a certificate: the judge of the same client on another machine. A key is
	 * allowed if one of the two allows it; their rights do not mix. In the arena. NULL: none. */
	struct judge *elsewhere;
	/* Names of the past count by the present permissions alone, as they do when an entry is applied. */
	bool ignores_past_names;
};

/* The caller for judge_init(), as this state knows callers. NULL: everything is allowed, because the cluster's version
 * is older, or because the roles count instead (store/auth/roles.h). */
const struct caller *judge_caller(const struct state *state, const struct caller *caller, struct arena *arena);
/* Judges nothing if there is no law, or if the caller is not a client, or is local root. */
void judge_init(struct judge *judge, const struct kv_law *law, const struct caller *caller, struct kv_sight sight,
                struct arena *arena);
/* For reads of a view. */
[[nodiscard]] struct judge view_judge(struct kv_view *view, const struct caller *caller, struct arena *arena);
static inline bool judge_sits(const struct judge *judge)
{
	return judge->caller != NULL;
}

/* Is an old record still the present one of its key? `now` may be NULL. */
static inline bool record_is_present(const struct kv_record *then, const struct kv_record *now)
{
	return now != NULL && now->id == then->id && now->mod_revision == then->mod_revision;
}

/* ERR_PERMISSION. The key was found in a range that begins at `start`. As on the mount, this needs the permission to
 * read all directories whose names the range reveals: those that `start` does not name. The refusal names the first
 * closed directory, and so nothing in it. */
enum err judge_list(struct judge *judge, struct bytes start, struct bytes key);
/* The same for a key of the past: the directories must also have allowed it then. */
enum err judge_list_at(struct judge *judge, struct judge_past past, struct bytes start, struct bytes key);
/* ERR_PERMISSION. Also a range without keys tells names, because these are free. So this needs the permission to read
 * the directories in which the range begins and ends. */
enum err judge_range(struct judge *judge, const struct kv_range *range);
enum err judge_range_at(struct judge *judge, struct judge_past past, const struct kv_range *range);
/* The same for the refusal of a key that the caller did not name. */
void judge_conceal(struct judge *judge);
/* ERR_PERMISSION. `record` is the key's; NULL: there is none. */
enum err judge_read(struct judge *judge, struct bytes key, const struct kv_record *record);
/* ERR_PERMISSION. Without permission for the directory, then and now, nobody learns that a key did not exist. */
enum err judge_absence(struct judge *judge, struct judge_past past, struct bytes key);
/* Like judge_read(), for a record of an older revision. `now` is the present one of its key; NULL: there is none. */
enum err judge_recall(struct judge *judge, struct judge_past past, const struct kv_record *then,
                      const struct kv_record *now);
enum err judge_write(struct judge *judge, struct bytes key, const struct kv_record *record);
enum err judge_remove(struct judge *judge, const struct kv_record *record);
