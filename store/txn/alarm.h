/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Alarms, and what is refused because of them or the quota. Rows in the database list the alarms. The state has their
 * combined effect (limit_bytes, stops), so that commands need not read the rows.
 *
 *  1. A change is accepted or refused when its entry is applied. This depends only on the state and the entry, so all
 *     members decide alike. A refused change has no effect.
 *  2. limit_bytes is the lowest limit of the automatic NOSPACE alarms. `stops` combines the alarms that operators
 *     raised.
 *  3. While limit_bytes is set, value_bytes is above it. (Before KV_CLUSTER_USERS: or the next accepted change clears
 *     the alarm.)
 */
#pragma once

#include "store/mvcc/edit.h"

/* Refuses commands for their kind, whatever their size: ERR_CORRUPT, ERR_QUOTA. */
enum err alarm_refuses(const struct state *state, const struct kv_command *command);
/* Checks a transaction before it is proposed. ERR_QUOTA: an alarm has set a limit, and as far as this node knows, the
 * transaction would exceed it. */
enum err alarm_admits(struct kv_view *view, const struct kv_txn *txn);

/* The next three need a batch whose view has all rows of alarms. They set *ret_changed if they write or delete one. */
/* Is there space for the change? ERR_QUOTA: undo it. If it would exceed the quota of a store that is nearly
 * full, an alarm is raised. */
enum err alarm_room(const struct edit *edit, const struct kv_command *command, bool *ret_changed);
/* The change is final. Clears alarms if there is space again. */
void alarm_settle(struct batch *batch, bool *ret_changed);
enum err alarm_apply(struct batch *batch, const struct kv_command *command, bool *ret_succeeded, bool *ret_changed);
/* The member was removed. Clears the alarm about it. */
void alarm_forget(struct batch *batch, uint64_t member);
