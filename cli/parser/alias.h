/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An alias is a local path that leads into the mount without naming it: /etc/nginx/site.conf if /etc/nginx is a link to
 * /etc.d/nginx. Such a word is also a valid key. It keeps that meaning if the store has anything at or below its prefix
 * (here /etc/nginx), now or in the history.
 */
#pragma once

#include "cli/common/command.h"

struct alias {
	const char *prefix;   /* The part of the word that reaches the mount. It has at least one name. */
	const char *resolved; /* The absolute path that has been walked, without links or a trailing slash. */
	const char *rest;     /* The names that have not been walked yet. */
	unsigned link_count;
	bool is_foreign; /* Another user controls one of the links. */
};

/* Returns false if the word is not an alias. This accesses neither the mount nor the node. */
bool alias_find(const char *word, struct arena *arena, struct alias *ret_alias) MUST_USE;
/* Asks the node which key the word stands for. *ret_key is NULL if the word keeps its usual meaning. Prints the reason
 * for a failure. */
enum cli_exit alias_resolve(const struct invocation *invocation, const char *word, struct alias alias,
                            struct arena *arena, const char **ret_key) MUST_USE;
