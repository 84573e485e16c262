/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/watches.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "cli/sync/accounts_table.h"
#include "cli/sync/disk.h"

enum {
	WATCHES_EVENTS = IN_MODIFY | IN_ATTRIB | IN_CLOSE_WRITE | IN_MOVE | IN_CREATE | IN_DELETE | IN_DELETE_SELF |
	                 IN_ONLYDIR | IN_DONT_FOLLOW | IN_EXCL_UNLINK,
	WATCHES_READ_BYTES = 16 << 10,
};

struct watched {
	uint64_t inside, above; /* sets of paths */
	bool is_list, is_dpkg;
	char path[];
};

/* NULL: the directory is not watched. */
static struct watched *watches_add(struct watches *watches, const char *directory)
{
	int descriptor = inotify_add_watch(watches->fd, directory, WATCHES_EVENTS);
	if (descriptor < 0 && errno != ENOENT && errno != ENOTDIR && !watches->has_failed) {
		watches->has_failed = true;
		log_warn("sync_unwatched",
		         "path=%s error=\"%s\" reason=\"changes there are found only after minutes\" "
		         "remedy=\"raise fs.inotify.max_user_watches\"",
		         directory, strerror(errno));
	}
	if (descriptor < 0)
		return NULL;
	struct watched *old = map_find(&watches->directories, (uint64_t)descriptor);
	if (old != NULL && strcmp(old->path, directory) == 0)
		return old;
	free(old); /* it was moved */
	struct watched *watched = memory_new(sizeof *watched + strlen(directory) + 1);
	memcpy(watched->path, directory, strlen(directory));
	map_set(&watches->directories, (uint64_t)descriptor, watched);
	return watched;
}

bool watches_open(struct watches *ret_watches, const struct synced_list *list)
{
	*ret_watches = (struct watches){.fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC), .list = list};
	struct watched *watched = ret_watches->fd >= 0 ? watches_add(ret_watches, SYNCED_DIRECTORY) : NULL;
	if (watched != NULL)
		watched->is_list = true;
	return watched != NULL;
}

void watches_close(struct watches *watches)
{
	void *watched;
	uint64_t descriptor;
	for (size_t at = 0; map_next(&watches->directories, &at, &descriptor, &watched);)
		free(watched);
	map_fini(&watches->directories);
	close(watches->fd);
}

static bool watches_join(uint64_t *set, size_t place)
{
	bool is_new = (*set >> place & 1) == 0;
	*set |= UINT64_C(1) << place;
	return is_new;
}

bool watches_add_above(struct watches *watches, size_t place)
{
	AUTO_ARENA struct arena arena = {0};
	const struct synced *synced = &watches->list->all[place];
	const char *path = synced_is_users(synced) ? "/etc/passwd" : synced->path;
	struct watched *watched = watches_add(watches, DISK_DPKG_DIRECTORY);
	bool is_new = false;
	if (watched != NULL)
		watched->is_dpkg = true;
	for (const char *slash = path; (slash = strchr(slash + 1, '/')) != NULL;) {
		watched = watches_add(watches, arena_format(&arena, "%.*s", (int)(slash - path), path));
		is_new |= watched != NULL && watches_join(&watched->above, place);
	}
	return is_new;
}

bool watches_add_inside(struct watches *watches, size_t place, const char *directory)
{
	struct watched *watched = watches_add(watches, directory);
	return watched != NULL && watches_join(&watched->inside, place);
}

/* Whether a name in a directory above the path can be on the way to it. */
static bool watches_leads_to(const struct synced *synced, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	for (enum table_kind kind = 0; kind < TABLES && synced_is_users(synced); kind++)
		if (strcmp(name, table_name(kind)) == 0)
			return true;
	return strstr(arena_format(&arena, "%s/", synced->path), arena_format(&arena, "/%s/", name)) != NULL;
}

static uint64_t watches_take(struct watches *watches, const struct inotify_event *event)
{
	AUTO_ARENA struct arena arena = {0};
	struct watched *watched = event->wd > 0 ? map_find(&watches->directories, (uint64_t)event->wd) : NULL;
	const char *name = event->len != 0 ? event->name : "";
	watches->has_new_list |=
	    (event->mask & IN_Q_OVERFLOW) != 0 || (watched != NULL && watched->is_list && name[0] != '.');
	if (watched == NULL)
		return 0;
	uint64_t paths = watched->is_dpkg && strcmp(name, "status") == 0 ? UINT64_MAX : 0;
	for (size_t at = 0; at < watches->list->count && at < SYNCED_MAX; at++) {
		const struct synced *synced = &watches->list->all[at];
		if (((watched->above >> at & 1) != 0 && (name[0] == '\0' || watches_leads_to(synced, name))) ||
		    ((watched->inside >> at & 1) != 0 &&
		     !synced_skips(synced, arena_format(&arena, "%s/%s", watched->path, name))))
			paths |= UINT64_C(1) << at;
	}
	if (event->mask & IN_IGNORED)
		free(map_remove(&watches->directories, (uint64_t)event->wd));
	return paths;
}

uint64_t watches_read(struct watches *watches)
{
	_Alignas(struct inotify_event) char events[WATCHES_READ_BYTES];
	uint64_t paths = 0;
	for (ssize_t size; (size = read(watches->fd, events, sizeof events)) > 0;) {
		for (const char *at = events; at < events + size;) {
			const struct inotify_event *event = (const struct inotify_event *)(const void *)at;
			paths |= watches_take(watches, event);
			at += sizeof *event + event->len;
		}
	}
	return paths;
}
