/* SPDX-License-Identifier: Apache-2.0 */
/* The table of options: names, defaults, help. docs/manual.awk copies it from option_table.c into etcfsd(8). */
#pragma once

#include "mountd/config/option.h"

enum option_section {
	SECTION_MOUNT,
	SECTION_NODE,
	SECTION_CLUSTER,
	SECTION_OBSERVERS,
	SECTION_CLIENTS,
	SECTION_BACKUPS,
	SECTION_PROGRAM,
	SECTION_COUNT,
	SECTION_FORMER /* still accepted, but in no help */
};

struct option_row {
	const char *flag;     /* "--name" */
	const char *name;     /* "name": the name in the file; the name in the environment is derived from it */
	const char *argument; /* the name of the value in the help; NULL: a switch */
	const char *fallback; /* the default; NULL: there is none, or it depends on other options (see the help) */
	const char *help;     /* lines separated by \n; the first one is a summary, for --help and for shells */
	enum option_section section;
};

extern const struct option_row option_rows[OPTION_COUNT];
