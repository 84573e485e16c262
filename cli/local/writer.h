/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes files of the cluster, or of a backup, to this machine. Others have chosen the names: they are converted as on
 * a mount (base/filename.h), and never lead out of the target. No symbolic link is followed, except in the
 * path of the target (base/path.h).
 */
#pragma once

#include "api/control/control.h"
#include "cli/common/command.h"

struct writer_options {
	bool replaces; /* existing files, each at once; directories get the new files */
};

struct writer;
/* The target is a directory, or a file if the first name is "". If it exists and has something in it, this needs
 * options->replaces. Prints errors, as the other functions do. */
[[nodiscard]] enum cli_exit writer_open(const char *target, const struct writer_options *options,
                                        struct writer **ret_writer);
/* Files come in the order of their keys, with the names that they have below the target, as in ExportResponse. A
 * missing directory is made with mode 0755. Fails only if the target itself cannot be written. Any other file is named
 * and left out then, a directory with everything below it. */
[[nodiscard]] enum cli_exit writer_add(struct writer *writer, const Etcfs__Control__ApplyFile *file);
/* The same for a regular file with the content of a file of this machine, which may be larger than the memory. */
[[nodiscard]] enum cli_exit writer_add_copy(struct writer *writer, const Etcfs__Control__ApplyFile *file,
                                            const char *source);
/* Sets the attributes of the last directories. Fails if the tally has failures. */
[[nodiscard]] enum cli_exit writer_finish(struct writer *writer);

struct writer_tally {
	uint64_t files, bytes; /* that were written, without directories */
	uint64_t failures;
};
struct writer_tally writer_tally(const struct writer *writer);
void writer_free(struct writer *writer); /* may be NULL */
