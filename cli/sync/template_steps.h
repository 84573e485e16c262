/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Templates in a round. The cluster's version of a template is what it renders to on this machine, so the rule, the
 * checks and the tests only see ordinary files. A new host name or address looks like a change in the cluster.
 *
 * Invariants:
 *  1. Only root's mark on the key makes a template: store/object/sync_attr.h. A machine that has seen the mark also
 *     remembers it, and puts it back if root replaces the key with an editor that drops attributes.
 *  2. Text with tags is installed as it is only if its key says so, or if it is an access file.
 *  3. A template is never replaced by its output.
 */
#pragma once

#include "cli/local/template.h"
#include "cli/sync/round.h"

/* What the listing of this round has found for a name whose `templating` is not TEMPLATING_NONE. */
struct rendition {
	struct bytes source, content; /* the key's, and this machine's */
	const char *failure;          /* NULL: it was rendered. Otherwise `content` is the source */
	const struct template_facts *facts;
	bool lacks_mark;
	struct bytes merged; /* the template to publish, if the step is STEP_SEND */
};

/* The attributes of a regular file's key. */
enum template_mark { TEMPLATE_UNMARKED, TEMPLATE_MARKED, TEMPLATE_LITERAL };

/* For the listing. Sets `templating` and `rendition`, and returns the content for this machine. */
struct bytes template_list(struct cluster *cluster, struct name *name, enum template_mark mark, struct bytes source,
                           struct arena *arena);
/* Before the rule: why the cluster's version cannot be installed. NULL: it can. */
const char *template_refuse(const struct name *name);
/* After the rule, for STEP_SEND: merges the edit into the template, or stops the step and returns false. */
bool template_admit_edit(struct round *round, struct name *name);
bool template_is_in_use(const struct name *name);
