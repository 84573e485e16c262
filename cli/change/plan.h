/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's plan has each file's key and resulting attributes. This adds the new content and the present attributes,
 * for the protections to compare. */
#pragma once

#include "cli/change/change.h"

struct planned_file {
	const char *key; /* without a slash at its end */
	/* Its attributes, without the content. NULL if the file is new, or is removed. */
	const Etcfs__Control__ApplyFile *now;
	Etcfs__Control__ApplyFile *wanted; /* NULL if the file is removed. Use plan_load() before you read its value. */
	bool is_loaded;
	/* Sync installs a template as it is rendered for this machine. If that is impossible, checks do not see it. */
	enum { PLANNED_PLAIN, PLANNED_RENDERED, PLANNED_UNRENDERABLE } form;
	struct bytes rendered;
};

struct plan {
	const struct change *change;
	const char *top; /* the path, without a slash at its end */
	struct planned_file *files;
	size_t count;
	/* The protections set these, for the guard. */
	bool is_approved;     /* A person or a --check has approved this particular plan. */
	const char **checked; /* The keys, without a slash at their end, below which a check may have read any file. */
	size_t checked_count;
};

/* The cost follows the number of changes, not the size of the tree. Everything is in the change's arena. It takes
 * the attributes out of change->result, because the commands' JSON does not have them. */
[[nodiscard]] enum cli_exit plan_read(const struct change *change, struct plan *ret_plan);
/* Fetches the future content of a file, if it has to come from the history. */
[[nodiscard]] enum cli_exit plan_load(const struct plan *plan, struct planned_file *file);

/* The name of a key at or below the path in a request. The path itself is "" as a file, and "/" as a directory. */
struct bytes plan_name_of(struct bytes path, struct bytes key);
/* Returns NULL if there is no file with this name. */
Etcfs__Control__ApplyFile *plan_find_file(struct change_files files, struct bytes name);
/* The value of an extended attribute, which is empty if the file does not have it. */
struct bytes plan_find_xattr(const Etcfs__Control__ApplyFile *file, struct bytes name);
