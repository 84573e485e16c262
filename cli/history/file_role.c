/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/file_role.h"

#include <fnmatch.h>

#include "api/control/control.h"

enum file_role file_role_of(struct bytes key)
{
	static const char *const patterns[] = {CONTROL_EDITOR_FILES};
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_dup_string(&arena, key), *name = basename(path);
	if (fnmatch("@(.*.sw[a-p]?(x)|.#*|#*#)", name, FNM_EXTMATCH) == 0)
		return FILE_SWAP;
	for (size_t at = 0; at < sizeof patterns / sizeof *patterns; at++)
		if (fnmatch(patterns[at], name, 0) == 0)
			return FILE_BACKUP;
	return fnmatch("*/.git/?*", path, 0) == 0 ? FILE_IN_GIT : FILE_ORDINARY;
}
