/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Programs that change a small tree as the mount does: with the plans of store/object/, and by suspending their node's
 * read leases (replica/reads/suspension.h). stack_reads.h reads the tree and checks the answers.
 *
 * Changes overlap and time out. Between the plan of an unlink and its proposal, a client may delete the marker of the
 * directory.
 */
#pragma once

#include <stdbool.h>

#define CHANGES_TOP "/own/"
#define CHANGES_DIRECTORIES CHANGES_TOP, "/own/a/", "/own/b/", "/own/a/in/", "/own/b/in/"

/* In a run without changes, this uses no random number. `read` runs on a node soon after its change has ended. */
void changes_begin(bool is_wanted, void (*read)(unsigned node));
void changes_calm(void);
