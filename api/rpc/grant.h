/* SPDX-License-Identifier: Apache-2.0 */
/* The advice for a client that needs a directory of its own at the top of the mount. */
#pragma once

#include "api/rpc/call.h"

/* The command with which root gives the refused key's top-level directory to the caller, in the call's arena. NULL if
 * that directory exists, or if nobody but root should have it. For a new key at the top itself, the advice is to move
 * it. */
const char *grant_advise(struct rpc_call *call, struct bytes key);
