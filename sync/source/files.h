/* SPDX-License-Identifier: Apache-2.0 */
/* The operations of file_source. /etc/hosts shares most of them. */
#pragma once

#include "sync/machine/install.h"
#include "sync/source/source.h"

/* ---- files_list.c ---- */

enum err files_list(struct source *source, struct circumstances *circumstances, struct problem *ret_problem);
enum err files_complete(struct source *source, struct problem *ret_problem);

/* ---- files.c ---- */

struct install files_install_of(struct source *source);
/* Whether the local file has this version now, and no program is writing it. */
bool files_is_on_disk(struct source *source, const struct name *name, const struct version *version);
/* Stages `content` to replace the local file, which has the version `old`. The errors are those of install_stage(). */
enum err files_stage_one(struct source *source, const struct install *install, struct name *name, struct version old,
                         struct bytes content, struct problem *ret_problem);
