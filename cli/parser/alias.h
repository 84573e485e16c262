/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An alias is a local path that leads into the mount without naming it: /etc/nginx/site.conf if /etc/nginx is a link to
 * /etc.d/nginx, or site.conf if the working directory is on the mount. Such a word is also a valid key, so
 * cli/parser/resolve.c has to choose between the two meanings.
 */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

struct alias {
	const char *prefix;   /* The part of the word that reaches the mount. It has at least one name. */
	const char *resolved; /* The absolute path that has been walked, without links or a trailing slash. */
	const char *rest;     /* The names that have not been walked yet. */
	unsigned link_count;
	bool is_foreign; /* Another user controls one of the links. */
};

enum alias_links { ALIAS_FOLLOW_LINKS, ALIAS_ASSUME_NO_LINKS };

/* Returns false if the word is not an alias. This accesses neither the mount nor the node. */
[[nodiscard]] bool alias_find(const char *word, struct arena *arena, struct alias *ret_alias);
/* Walks the rest of the path. Following links accesses the mount. A link at the end always stands for itself. */
void alias_finish(struct alias *alias, enum alias_links links, struct arena *arena);
/* Returns the key of a finished alias. Returns NULL if it ends outside the node's mount and its bind mounts, or in a
 * virtual file or an escaped name, whose key only the mount knows. */
const char *alias_key(const struct alias *alias, const Etcfs__Control__StatusResponse *node, struct arena *arena);
/* Whether both meanings of the word are the same. The key may be NULL. */
bool alias_is_own_key(const char *word, const char *key);
