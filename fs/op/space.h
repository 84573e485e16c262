/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Is there space in the store for the new content of a file? The entry of a save decides that (decision 0015), and
 * close(2) reports it. But shells and many programs ignore the result of close(2). So open(2) and write(2) ask before:
 * they return ENOSPC, and change nothing.
 *
 * If this node sees no space, it lets the cluster decide: it proposes a put of the same size under a key that belongs
 * to no file. The cluster refuses this put as it would refuse the save, and raises the alarm. If the put succeeds,
 * there is space again: it is deleted, and the call goes on.
 */
#pragma once

#include "fs/call/call.h"

enum space { SPACE_UNKNOWN, SPACE_FREE, SPACE_FULL };

/* Call it in the `look` of a call, before staging anything. GO, NO_SPACE, UNREADABLE (changes are stopped), WAIT (the
 * call looks again). */
[[nodiscard]] enum verdict space_check(struct call *call, struct kv_view *view, const struct kv_put *put);
