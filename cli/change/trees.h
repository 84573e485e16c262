/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of many files at once. */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"
#include "cli/common/moment.h"

enum { RESTORE_BYTES_MAX = CONTROL_FRAME_BYTES_MAX - (1 << 20) /* for the files in one request */ };

/* Prints one line for each change. */
void trees_print(Etcfs__Control__PlannedChange *const *changes, size_t count, struct arena *arena);
/* Whether to show the changes and ask before making them. */
bool trees_asks_first(const struct invocation *invocation);
/* Checks that the user may restore files through this node, and finds the cluster's current revision. */
enum cli_exit trees_begin_change(const struct invocation *invocation, struct arena *arena,
                                 int64_t *ret_revision) MUST_USE;
/* The condition for a request whose preview was made at this revision. It is in the arena. */
Etcfs__Control__Shown *trees_shown_at(int64_t revision, struct arena *arena);
/* Says that nothing was changed. */
enum cli_exit trees_declined(void);
/* Asks whether to make so many changes at --to. `question`: "Apply them?" */
enum cli_exit trees_confirm(const struct invocation *invocation, uint64_t changes, uint64_t removals,
                            const char *question, struct arena *arena) MUST_USE;

/* The outcome of a restore, from the history or from a backup. */
struct trees_restored {
	struct moment moment;
	Etcfs__Control__RestoreResponse response;
	bool is_shown; /* the changes were printed before the question */
};
/* Prints the restored moment and the changes. */
void trees_print_restored(const struct invocation *invocation, const struct trees_restored *restored,
                          struct arena *arena);
/* Prints everything that was not shown yet, or JSON. */
void trees_print_end_of_restore(const struct invocation *invocation, const struct trees_restored *restored,
                                struct arena *arena);
/* Checks the arguments and options of etcfs restore. */
enum cli_exit trees_check_restore(const struct invocation *invocation, struct arena *arena) MUST_USE;
/* The part of etcfs restore that changes the cluster. */
enum cli_exit trees_restore(const struct invocation *invocation, struct arena *arena) MUST_USE;
/* Restores the files of the request in one revision, after asking at a terminal, and prints the outcome. */
enum cli_exit restore_send(const struct invocation *invocation, Etcfs__Control__ImportRequest *request,
                           struct trees_restored *restored, struct arena *arena) MUST_USE;
/* Narrows a request with the whole directory of the accounts down to those of --users [NAME]. */
enum cli_exit restore_select_accounts(const struct invocation *invocation, Etcfs__Control__ImportRequest *request,
                                      struct arena *arena) MUST_USE;
/* etcfs restore --users --at. */
enum cli_exit restore_accounts(const struct invocation *invocation, struct arena *arena) MUST_USE;
/* etcfs restore --from. */
enum cli_exit restore_from_backup(const struct invocation *invocation, struct arena *arena) MUST_USE;

/* Prints the changes and the revision, or JSON. */
void trees_print_applied(const struct invocation *invocation, const Etcfs__Control__ApplyResponse *response,
                         struct arena *arena);
/* Sends the request as the user that runs this program, and prints the changes. */
enum cli_exit trees_apply(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request,
                          struct arena *arena) MUST_USE;
