/* SPDX-License-Identifier: Apache-2.0 */
/* The files on this machine that make it a node. Nothing that exists is replaced. */
#pragma once

#include "cli/setup/setup_file.h"

struct setup_machine {
	const char *root; /* the directory that has the machine's files: "" or that of an image */
	const char *config_file;
};

/* The place of a file of the machine as this process sees it. */
const char *setup_path(const struct setup_machine *machine, const char *path, struct arena *arena);
bool setup_machine_is_set_up(const struct setup_machine *machine);
/* Explains how to use `etcfs setup` again on a machine that is set up: "run ..." or "stop ...". */
const char *setup_machine_way_back(const struct setup_machine *machine, struct arena *arena);

/* What setup_machine_install() installed, in a file next to the certificate. */
struct setup_record {
	struct setup_node node;
	struct bytes certificate;
};

/* False if the certificate directory of `node` has no valid record. */
bool setup_machine_read_record(const struct setup_machine *machine, const struct setup_node *node, struct arena *arena,
                               struct setup_record *ret_record);

/* Checks that nothing is in the way of setup_machine_install() on a machine that is not set up. ERR_INVALID with the
 * problem. */
enum err setup_machine_check(const struct setup_machine *machine, const struct setup_node *node, struct arena *arena,
                             struct problem *ret_problem);
/* Writes the record first, then the certificate and the mount point, and the options last. After an error or an
 * interruption, nothing is left that would be in the way of another try. */
enum err setup_machine_install(const struct setup_machine *machine, const struct setup_file *file, struct arena *arena,
                               struct problem *ret_problem);
/* Creates a directory and those above it. */
enum err setup_make_directory(const char *path, unsigned mode, struct problem *ret_problem);
