/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/support/outline.h"

#include "base/check.h"
#include "base/crc32c.h"

enum { OUTLINE_CHILDREN_MAX = 1000 };

static uint64_t outline_add(uint64_t hash, uint64_t number)
{
	hash = (hash ^ number) * UINT64_C(0x9e3779b97f4a7c15);
	return hash ^ (hash >> 31);
}

static uint64_t outline_add_record(uint64_t hash, const struct kv_record *record)
{
	hash = outline_add(outline_add(hash, record->id), record->is_linked);
	return record->is_linked ? hash : outline_add(hash, (uint64_t)record->mod_revision);
}

uint64_t outline_bit(struct bytes name)
{
	return UINT64_C(1) << crc32c(0, name) % 64;
}

uint64_t outline_of(struct kv_view *view, struct bytes directory)
{
	return outline_without(view, directory, 0);
}

uint64_t outline_without(struct kv_view *view, struct bytes directory, uint64_t excluded)
{
	AUTO_ARENA struct arena arena = {0};
	struct kv_directory found;
	struct kv_record marker = {0};
	struct kv_child *children = NULL;
	size_t count = 0;
	if (kv_directory(view, directory, &found) != ERR_OK)
		return 0;
	enum err err = found.marker ? kv_look(view, directory, &arena, &marker) : ERR_OK;
	check(err == ERR_OK);
	err = kv_list(view, &(struct kv_list_request){.prefix = directory, .max = OUTLINE_CHILDREN_MAX}, &arena,
	              &children, &count);
	check(err == ERR_OK && count < OUTLINE_CHILDREN_MAX);
	uint64_t hash =
	    outline_add(outline_add(found.id, (uint64_t)found.changed_revision), (uint64_t)found.moved_time_ns);
	hash = outline_add_record(hash, &marker);
	for (size_t i = 0; i < count; i++) {
		hash = outline_add(hash, crc32c(0, children[i].name));
		if (children[i].is_directory)
			hash = outline_add(hash, children[i].directory.id);
		if (!children[i].is_directory && excluded & outline_bit(children[i].name))
			hash = outline_add(hash, children[i].record.id);
		else if (!children[i].is_directory || children[i].directory.marker)
			hash = outline_add_record(hash, &children[i].record);
	}
	return hash | 1;
}
