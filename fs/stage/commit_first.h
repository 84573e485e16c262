/* SPDX-License-Identifier: Apache-2.0 */
/* Commits staged content before an operation on its names or attributes, so that the operation has the same effect
 * on every node. */
#pragma once

#include <stdbool.h>

struct call;
struct stage;

/* For the `commits_first` of a call: commits its first node, its names, or both. */
bool commit_first_node(struct call *call);
/* The same for a call that only reads attributes, as `ls -l` does. It leaves a file that awaits its content unsaved. */
bool commit_first_node_to_read(struct call *call);
bool commit_first_names(struct call *call);
bool commit_first_node_and_names(struct call *call);
/* For a file whose name is removed: it need not be saved if there is no space for it. */
bool commit_first_unlinked(struct call *call);
/* The same for one stage. */
bool commit_first_stage(struct call *call, struct stage *stage);
