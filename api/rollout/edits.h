/* SPDX-License-Identifier: Apache-2.0 */
/* Finds in the history which files of a plan have changed, and who has changed them. On any thread. */
#pragma once

#include "api/rollout/plans.h"

/* The changes after `since`, up to `until`. */
struct edits_span {
	struct kv_view *view;
	const Etcfs__Control__Plan *plan;
	int64_t since, until;
};
/* From the plan's good files, or else from the beginning of the history, to the present. */
struct edits_span edits_pending(struct kv_view *view, const Etcfs__Control__Plan *plan);

struct edits_keys {
	struct bytes *all;
	size_t count;
};
/* The keys of the rollout whose content, mode or owner differs between the two revisions. */
enum err edits_find_keys(const struct edits_span *span, struct arena *arena, struct edits_keys *ret_keys);
/* The SHA-256 of the key's content at `since`. It is empty if the key was missing, or was a directory. */
enum err edits_digest_before(const struct edits_span *span, struct bytes key, struct arena *arena,
                             struct bytes *ret_digest);
/* An edit for each author who has changed the key since it last had the version of `since`. */
Etcfs__Control__FileEdits edits_of_key(const struct edits_span *span, struct bytes key, struct arena *arena);
/* Borrows the edit, which replaces an earlier one of the same author and file. Beyond a limit, it is only counted. */
void edits_add(Etcfs__Control__FileEdits *edits, Etcfs__Control__FileEdit *edit, struct arena *arena);

/* As FileEdit.author. The same name on two machines is taken to be the same person. */
const char *edits_name_author(const struct kv_author *author, const struct login_user *login, struct arena *arena);
/* The name of a present or former member, in the arena. NULL: it is unknown, as after a restore. */
const char *edits_name_member(struct kv_view *view, uint64_t id, struct arena *arena);
