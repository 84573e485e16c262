/* SPDX-License-Identifier: Apache-2.0 */
/* Tells by inotify(7) which synced paths may have changed here. A set of paths has a bit for each place in the list. */
#pragma once

#include "base/map.h"
#include "cli/local/synced.h"

struct watches {
	int fd;
	const struct synced_list *list;
	struct map directories; /* by watch descriptor */
	bool has_new_list;      /* the list has changed */
	bool has_failed;        /* a watch could not be added, and that was logged */
};

/* Watches the list. Do this before it is read. False: see errno. */
bool watches_open(struct watches *ret_watches, const struct synced_list *list);
void watches_close(struct watches *watches);
/* Watches the way to a path, and dpkg. True: one of the watches is new, so earlier events are unknown. */
bool watches_add_above(struct watches *watches, size_t place);
/* The same for a directory at or below it. */
bool watches_add_inside(struct watches *watches, size_t place, const char *directory);
/* Reads all events, without waiting. */
uint64_t watches_read(struct watches *watches);
