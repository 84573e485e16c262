/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a program may rely on something that it has found by itself. The working directory may be /tmp or
 * another user's home, so a default such as ./certificates can be anybody's. ON_ANY_THREAD */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

/* Whether this is root, or the user that runs this process. */
bool owner_is_trusted(uid_t uid);
/* The same, but also trusts the user who called sudo(8). */
bool owner_is_trusted_with_sudo(uid_t uid);
/* Whether the name exists, and its owner is not trusted. For a symbolic link, that is the owner of the link. */
bool owner_is_foreign(const char *path);
/* The same, but also trusts the user who called sudo(8). */
bool owner_is_foreign_to_sudo(const char *path);
