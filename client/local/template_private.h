/* SPDX-License-Identifier: Apache-2.0 */
/* What the merge and the search for mistakes need from the renderer. */
#pragma once

#include "client/local/template.h"

#define TEMPLATE_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

struct tag {
	struct tag_word {
		const char *text; /* without its quotes */
		bool has_quotes;
	} * words; /* after "etcfs" */
	size_t count;
};

/* Parses the first tag, and moves *text past it. False: there is none, or it is not closed. */
bool template_take_tag(struct bytes *text, struct arena *arena, struct tag *ret_tag);
/* Whether a pattern of `choose` matches the full or the short form of a host name. */
bool template_matches(const char *pattern, const char *host_name, struct arena *arena);

struct template_rendering {
	struct bytes content;
	struct setting_list own_values;
};
/* As template_render(). It also returns the machine's short name, and the names and addresses that tags have found. */
enum err template_render_own(struct bytes source, const struct template_facts *facts, struct arena *arena,
                             struct template_rendering *ret_rendering, struct problem *ret_problem);
