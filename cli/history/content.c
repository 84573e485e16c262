/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/content.h"

#include "base/proto.h"
#include "cli/diff/difference.h"

struct content_source {
	const struct invocation *invocation;
	const struct file_version *version;
};

enum cli_exit content_read(const struct invocation *invocation, const struct file_version *version, struct arena *arena,
                           struct bytes *ret_content)
{
	if (version->revision != 0 && version->entry->details->digest.len != 0)
		return tree_content(invocation, proto_data(version->key), version->revision, arena, ret_content);
	*ret_content = version->merged;
	return EXIT_OK;
}

static enum cli_exit content_of_side(const struct difference_side *side, const Etcfs__Control__TreeEntry *entry,
                                     struct arena *arena, struct bytes *ret_content)
{
	const struct content_source *source = side->source;
	return content_read(source->invocation, source->version, arena, ret_content);
}

enum cli_exit content_print_difference(const struct invocation *invocation, const struct file_version *before,
                                       const struct file_version *after)
{
	AUTO_ARENA struct arena arena = {0};
	const struct content_source sources[] = {{invocation, before}, {invocation, after}};
	const struct difference_side sides[] = {{.source = &sources[0], .content = content_of_side},
	                                        {.source = &sources[1], .content = content_of_side}};
	return difference_show_pair(invocation, sides, file_exists(before) ? before->entry : NULL,
	                            file_exists(after) ? after->entry : NULL, &arena);
}
