/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/stage/commit_failure.h"

#include <stddef.h>

/* The first row applies whose facts are all true. */
static const struct {
	unsigned facts;
	enum unsaved_fate fate;
} rows[] = {
    /* The data is lost. If no program has been told yet, the error is kept for a later fsync or close. */
    {COMMIT_IS_PERMANENT | COMMIT_IS_AWAITED, UNSAVED_FAIL_WRITERS},
    {COMMIT_IS_PERMANENT | COMMIT_WAS_REPORTED, UNSAVED_FAIL_WRITERS},
    {COMMIT_IS_PERMANENT | COMMIT_FILE_IS_CLOSED, UNSAVED_FAIL_WRITERS},
    {COMMIT_IS_PERMANENT | COMMIT_IS_INCOMPLETE | COMMIT_ENDS_WRITING, UNSAVED_FAIL_WRITERS},
    {COMMIT_IS_PERMANENT, UNSAVED_FAIL_ANY_WRITER},

    /* Nobody is left who could ask for another attempt, or learn of its result. */
    {COMMIT_FILE_IS_CLOSED, UNSAVED_DISCARD},

    /* Incomplete data stays while the file is being written. Otherwise later writes would go into the old content. */
    {COMMIT_IS_INCOMPLETE | COMMIT_ENDS_WRITING, UNSAVED_DISCARD},
    {COMMIT_IS_INCOMPLETE, UNSAVED_KEEP},

    /* The program gets the error, and decides whether to try again. */
    {COMMIT_IS_AWAITED, UNSAVED_KEEP},
    /* The background thread would only meet the same error at every tick. */
    {COMMIT_HAD_IO_ERROR, UNSAVED_KEEP},

    /* The commit ran in the background, so the program still expects its writes to be saved. */
    {0, UNSAVED_RETRY},
};

enum unsaved_fate commit_failure_fate(unsigned facts)
{
	size_t row = 0;
	while ((facts & rows[row].facts) != rows[row].facts)
		row++;
	return rows[row].fate;
}
