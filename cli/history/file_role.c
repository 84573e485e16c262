/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/file_role.h"

#include <fnmatch.h>
#include <string.h>

#include "base/arena.h"
#include "base/temporary_name.h"

enum file_role file_role_of(struct bytes key)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_dup_string(&arena, key), *name = basename(path);
	if (temporary_name_is(name, TEMPORARY_DRAFT))
		return FILE_SWAP;
	if (temporary_name_is(name, TEMPORARY_OF_EDIT))
		return FILE_BACKUP;
	return fnmatch("*/.git/?*", path, 0) == 0 ? FILE_IN_GIT : FILE_ORDINARY;
}
