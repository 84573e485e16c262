/* SPDX-License-Identifier: Apache-2.0 */
/* An editor's copy has only modes, so a file renamed there comes back as a new one, without its group and ACL. */
#pragma once

#include "cli/common/tree_client.h"

/* Makes each new file or directory private that could be a renamed one and would gain readers, and says so. `listing`
 * has the files that were copied. */
void edit_close_renamed(const struct tree_listing *listing, Etcfs__Control__ApplyRequest *request, struct arena *arena);
