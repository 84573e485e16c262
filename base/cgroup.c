/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cgroup.h"

#include <string.h>

#include "base/file.h"

enum { CGROUP_FILE_BYTES = 8192 };

/* cgroups(7): each line is ID:CONTROLLERS:PATH. Version 2 has the ID 0, and names no controllers. */
const char *cgroup_of_process(uint32_t pid, struct arena *arena)
{
	char text[CGROUP_FILE_BYTES] = "";
	file_peek(arena_format(arena, "/proc/%u/cgroup", pid), text, sizeof text);
	const char *line = strstr(text, "0::/");
	if (line == NULL || line[strlen("0::/")] == '\n')
		line = strstr(text, ":name=systemd:/") ?: line;
	const char *path = line != NULL ? line + strcspn(line, "/") : "";
	return arena_dup_string(arena, bytes_of(path, strcspn(path, "\n")));
}
