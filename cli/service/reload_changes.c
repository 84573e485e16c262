/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/reload_changes.h"

#include <stdlib.h>

#include "base/memory.h"
#include "base/proto.h"

void reload_changes_add(struct reload_changes *changes, const Etcfs__Control__Event *event)
{
	struct bytes key = proto_bytes(event->record->key);
	for (size_t at = 0; at < changes->created_count; at++) {
		if (!bytes_equal(changes->created[at], key))
			continue;
		if (event->type == ETCFS__CONTROL__EVENT_TYPE__delete) {
			free((void *)changes->created[at].data);
			changes->created[at] = changes->created[--changes->created_count];
		}
		return;
	}
	if (event->created && event->record->mod_revision > changes->run_revision &&
	    changes->created_count < RELOAD_CREATED_MAX)
		changes->created[changes->created_count++] = bytes_of(memory_dup(key.data, key.size), key.size);
	else
		changes->has_lasting = true;
}

bool reload_changes_matter(const struct reload_changes *changes)
{
	return changes->has_lasting || changes->created_count != 0;
}

void reload_changes_clear(struct reload_changes *changes)
{
	while (changes->created_count != 0)
		free((void *)changes->created[--changes->created_count].data);
	changes->has_lasting = false;
}
