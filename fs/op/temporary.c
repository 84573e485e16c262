/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/op/temporary.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/filename.h"
#include "base/log.h"
#include "base/temporary_name.h"
#include "store/object/top.h"

/* The names from mkstemp(3), which sed -i and perl -i use, can look like any other. But cp and tar, which also pass
 * O_EXCL, open their files only for writing. */
static bool temporary_is(const char *segment, int flags)
{
	return (flags & (O_ACCMODE | O_EXCL)) == (O_RDWR | O_EXCL) || temporary_name_is(segment, TEMPORARY_NO_OBJECT);
}

static bool directory_is_of_kubernetes(struct fs *fs, fuse_ino_t id, struct arena *arena)
{
	struct bytes key = BYTES_NONE;
	struct node *node = node_find(fs->nodes, id);
	bool has_key = node && node_key(fs->nodes, node, arena, &key, NULL) == ERR_OK && key.size > 1;
	node_unpin(fs->nodes, node);
	return has_key && top_is_in_kubernetes(key);
}

bool temporary_refuse(fuse_req_t req, fuse_ino_t parent, const char *name, int flags)
{
	AUTO_ARENA struct arena arena = {0};
	const struct filename_meaning meaning = filename_parse(name, &arena);
	if ((meaning.kind != FILENAME_ORDINARY && meaning.kind != FILENAME_SHADOWED) ||
	    !temporary_is(arena_dup_string(&arena, meaning.segment), flags) ||
	    !directory_is_of_kubernetes(fs_of(req), parent, &arena))
		return false;
	log_info("temporary_file_refused",
	         "name=%s reason=\"Kubernetes would fail to list a directory that contains it\" remedy=\"write the "
	         "object in place, or use 'etcfs put'\"",
	         name);
	fuse_reply_err(req, EACCES);
	return true;
}
