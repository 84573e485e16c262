/* SPDX-License-Identifier: Apache-2.0 */
/* What restore and undo print. Both report as RestoreResponse, whichever request they send. */
#pragma once

#include "cli/change/change.h"
#include "cli/common/moment.h"

struct restore_outcome {
	struct moment moment;
	Etcfs__Control__RestoreResponse response;
	bool is_shown; /* The changes were printed before the question. */
};

/* Makes the change, and prints its outcome. A person is first shown the list of files, and is asked. */
[[nodiscard]] enum cli_exit restore_make(struct change *change, struct restore_outcome *outcome);
/* After change_make(): prints everything that was not shown yet, or JSON. */
void restore_report(const struct change *change, struct restore_outcome *outcome);
