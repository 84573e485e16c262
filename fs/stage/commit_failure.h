/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what happens to unsaved data when its commit fails. The decision is a pure function; commit_failure.c has the
 * table.
 *
 * A close(2) or fsync(2) that waits for the commit always returns its error. After --write-timeout, that is:
 *
 *   EROFS   This attempt reached no leader. It was not applied, and never will be.
 *   EIO     The commit was sent, but not answered. Such an uncertain commit may still be applied, completely or not at
 *           all, whatever happens to the data here. A later attempt first looks for it in the change log (doubt.h), so
 *           nothing is written twice.
 *
 * During close(2), the file still counts as open, because the kernel sends RELEASE only afterwards. So a close that
 * times out gets UNSAVED_KEEP, and the data is discarded a moment later, unless the file has another writer. A new
 * file keeps its data until its readers have closed it too, because they have nothing else to read.
 */
#pragma once

enum commit_fact {
	/* No further attempt can succeed: the writer's lock was lost, the store could not be read, or the change log no
	 * longer shows whether an uncertain commit was applied. A timeout is never permanent. */
	COMMIT_IS_PERMANENT = 1 << 0,
	/* This attempt failed with an I/O error before it could be applied. */
	COMMIT_HAD_IO_ERROR = 1 << 1,
	/* A system call is waiting for this commit, and will return the error. */
	COMMIT_IS_AWAITED = 1 << 2,
	/* An earlier failure to save the same data has been reported already. */
	COMMIT_WAS_REPORTED = 1 << 3,
	/* A write(2) was refused, so the data has a gap, and must not be saved. */
	COMMIT_IS_INCOMPLETE = 1 << 4,
	/* The writer has closed the file, or is closing it. */
	COMMIT_ENDS_WRITING = 1 << 5,
	/* No program has the file open, not even for reading. */
	COMMIT_FILE_IS_CLOSED = 1 << 6,

	COMMIT_FACTS_ALL = (1 << 7) - 1,
};

enum unsaved_fate {
	/* The data stays, and the background thread commits it again. */
	UNSAVED_RETRY,
	/* The data stays, but only another write, fsync or close commits it again. When the last writer has closed the
	 * file, it is discarded (stage_close()), so that a save that was reported as failed does not happen later. */
	UNSAVED_KEEP,
	/* The data is discarded, and the log says `save_failed`. Programs see the committed content again. */
	UNSAVED_DISCARD,
	/* The same, and each open file that wrote a part of the data gets EIO from its next fsync or close. */
	UNSAVED_FAIL_WRITERS,
	/* The same. If the writers are unknown, as with a mapping, the next fsync or close by any writer fails. */
	UNSAVED_FAIL_ANY_WRITER,
};

/* `facts` is a set of enum commit_fact. */
enum unsaved_fate commit_failure_fate(unsigned facts);
