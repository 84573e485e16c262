/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which key a word on the command line means. With a mount at /etc.d, both /etc.d/nginx/site.conf and, in
 * /etc.d/nginx, ./site.conf mean /nginx/site.conf. The section KEYS AND PATHS of etcfs(1) has all the rules. */
#pragma once

#include "cli/common/command.h"

/* Whether a command receives an argument of this type as a key. */
bool resolve_is_key(enum argument_type type);
/* Replaces the word with its key. Prints the reason for a failure. */
[[nodiscard]] enum cli_exit resolve_key(enum argument_type type, const struct invocation *invocation,
                                        struct arena *arena, const char **word);
/* Whether it is certain that the working directory has no file of this name in the cluster or its history. */
bool resolve_names_no_file(const struct invocation *invocation, const char *name, struct arena *arena);
