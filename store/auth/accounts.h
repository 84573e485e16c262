/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rows of users and roles. They are read only from the database. So a change of them is written before the next
 * entry is applied.
 */
#pragma once

#include "store/mvcc/batch.h"

/* Checks a command before it is proposed: ERR_UNSUPPORTED, ERR_TOO_LARGE. */
enum err accounts_admit(const struct state *state, const struct kv_users_command *command);
/* Applies a command. Its caller was judged. *ret_changed: rows were written. Errors: see enum kv_users_change. */
enum err accounts_apply(struct batch *batch, const struct kv_users_command *command, bool *ret_changed);

bool user_has_role(const struct kv_user *user, struct bytes role);
