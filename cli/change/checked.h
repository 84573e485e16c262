/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The option --check of edit, apply, together and restore. The command sees the new files wherever programs of this
 * machine will find them: on the node's mount, at the paths of etcfs sync, and in bind mounts of either. Nobody else
 * sees them yet.
 *
 * Without --check, the checks of this machine's synced paths and services apply. A change that fails them would be held
 * on every machine, and later changes with it.
 */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

/* Whether this machine's synced paths concern the command: root runs it, and not against a remote node. */
bool checked_knows_paths(const struct invocation *invocation);

/* Whether the attributes mark a key as a template. */
bool checked_has_mark(Etcfs__Control__Xattr *const *xattrs, size_t count);

/* These print why a check has failed. */

/* After --check, the request fails if somebody else changes the files that were checked. keeps_tags: as in a restore,
 * the user must confirm that a template loses all its tags. */
enum cli_exit checked_apply(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request, bool keeps_tags,
                            struct arena *arena) MUST_USE;
enum cli_exit checked_amend(const struct invocation *invocation, const Etcfs__Control__AmendRequest *request,
                            struct arena *arena) MUST_USE;
/* Of a request that has all its files. */
enum cli_exit checked_import(const struct invocation *invocation, const Etcfs__Control__ImportRequest *request,
                             struct arena *arena) MUST_USE;
/* Afterwards `when` is the revision that was checked. */
enum cli_exit checked_restore(const struct invocation *invocation, Etcfs__Control__RestoreRequest *request,
                              struct arena *arena) MUST_USE;
