/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file with everything that one machine needs to become a node: its options, its certificate with the key, and the
 * list of revoked certificates.
 *
 * It is text: each part follows a line with its name in brackets, and is what a file on that machine will contain.
 */
#pragma once

#include "client/node/setup_node.h"

/* The two lists are optional, so neither is the last part: a file that was cut there would seem whole. */
enum setup_part {
	SETUP_PART_OPTIONS,
	SETUP_PART_SYNC,
	SETUP_PART_CA,
	SETUP_PART_CRL,
	SETUP_PART_CERT,
	SETUP_PART_KEY,
	SETUP_PARTS
};

struct setup_file {
	struct setup_node node;
	struct bytes parts[SETUP_PARTS]; /* a missing part is empty */
};

/* "node.key" */
const char *setup_part_name(enum setup_part part);
/* Takes the certificate from the directory that cert_node_issue() has filled. ERR_INVALID with the problem. */
enum err setup_file_make(const struct setup_node *node, const char *certificate, struct arena *arena,
                         struct setup_file *ret_file, struct problem *ret_problem);

/* Writes it with mode 0600, for the user who called sudo(1) if there is one, so that scp(1) can read it. */
enum err setup_file_write(const struct setup_file *file, const char *path, struct arena *arena,
                          struct problem *ret_problem);
/* ERR_INVALID with the problem, also if a part is missing or cut. */
#define SETUP_INPUT "standard input"
/* Without a path, it reads standard input. */
enum err setup_file_read(const char *path, struct arena *arena, struct setup_file *ret_file,
                         struct problem *ret_problem);

/* Writes and syncs any file as a whole: the old one, if there is one, stays until the new one is on the disk. */
enum err setup_write(const char *path, struct bytes content, unsigned mode, struct problem *ret_problem);
