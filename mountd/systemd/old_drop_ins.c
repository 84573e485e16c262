/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/systemd/old_drop_ins.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/held.h"
#include "base/on_disk.h"
#include "base/visible.h"

#define OLD_DROP_INS_UNITS "/etc/systemd/system"
enum { OLD_DROP_INS_BYTES_MAX = 4096 };

static pthread_mutex_t old_drop_ins_mutex = PTHREAD_MUTEX_INITIALIZER;
static char old_drop_ins_found[PATH_MAX]; /* The path of one of them, or "". The mutex protects it. */

static bool old_drop_ins_has_command(const char *path)
{
	char text[OLD_DROP_INS_BYTES_MAX] = "";
	file_peek(path, text, sizeof text);
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;)
		if (fnmatch("ExecStartPre=* service starting *", line, 0) == 0)
			return true;
	return false;
}

/* Only the drop-in of the service itself had the command: NAME.service.d/etcfs-service-NAME.conf. */
static const char *old_drop_ins_find(struct arena *arena)
{
	if (!path_is_on_disk("/etc") || !path_is_on_disk("/etc/systemd") || !path_is_on_disk(OLD_DROP_INS_UNITS))
		return "";
	AUTO_DIRECTORY DIR *units = opendir(OLD_DROP_INS_UNITS);
	for (const char *name; (name = directory_next(units)) != NULL;) {
		if (fnmatch("*.service.d", name, 0) != 0)
			continue;
		const char *directory = arena_format(arena, OLD_DROP_INS_UNITS "/%s", name);
		const char *path = arena_format(arena, "%s/etcfs-service-%.*s.conf", directory,
		                                (int)(strlen(name) - strlen(".service.d")), name);
		if (path_is_on_disk(directory) && path_is_on_disk(path) && old_drop_ins_has_command(path))
			return path;
	}
	return "";
}

/* The drop-ins belong to the node that etcfsd.service runs, and not to a demo or a test on the same machine. */
void old_drop_ins_review(void)
{
	static bool is_clean;
	AUTO_ARENA struct arena arena = {0};
	if (is_clean || getenv("ETCFSD_UNIT") == NULL)
		return;
	const char *path = old_drop_ins_find(&arena);
	is_clean = path[0] == '\0';
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&old_drop_ins_mutex);
	snprintf(old_drop_ins_found, sizeof old_drop_ins_found, "%s", path);
}

void old_drop_ins_add_status(struct arena *arena, struct replica_status *status)
{
	AUTO_UNLOCK pthread_mutex_t *held = mutex_hold(&old_drop_ins_mutex);
	if (old_drop_ins_found[0] == '\0')
		return;
	status->vitals.has_doubtful_options = true;
	replica_status_warn_root(
	    status,
	    arena_format(arena,
	                 "%s runs etcfs as root with the environment of that service, which can give the service's "
	                 "account root access; repeat 'etcfs service add' for it, with the path, --restart and the "
	                 "checks that 'etcfs service' lists",
	                 visible_string(old_drop_ins_found, arena)),
	    arena);
}
