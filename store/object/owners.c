/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/owners.h"

#include "store/object/acl.h"
#include "store/object/xattr.h"

static bool owners_find_text(const struct kv_record *record, struct bytes name, struct bytes *ret_text)
{
	struct attr attr;
	return record->attr.size != 0 && attr_decode(record->attr, &attr) == ERR_OK &&
	       xattr_find(attr.xattrs, name, ret_text) == ERR_OK;
}

static const char *owners_text(const struct kv_record *record, struct bytes name, struct arena *arena)
{
	struct bytes text;
	return owners_find_text(record, name, &text) ? arena_dup_string(arena, text) : "";
}

bool owners_have_setting(const struct kv_record *record)
{
	return owners_find_text(record, OWNERS_XATTR, &(struct bytes){0});
}

const char *owners_ranges(const struct kv_record *record, struct arena *arena)
{
	return owners_text(record, OWNERS_XATTR, arena);
}

const char *owners_converter(const struct kv_record *record, struct arena *arena)
{
	return owners_text(record, OWNERS_CONVERTER_XATTR, arena);
}

struct attr owners_translate(const struct attr *attr, idmap_translate *translate, void *map, struct arena *arena)
{
	const struct bytes names[] = {BYTES_LITERAL(ACL_ACCESS), BYTES_LITERAL(ACL_DEFAULT)};
	struct attr result = *attr;
	result.uid = translate(map, IDMAP_USER, attr->uid);
	result.gid = translate(map, IDMAP_GROUP, attr->gid);
	for (size_t at = 0; at < sizeof names / sizeof *names; at++) {
		struct bytes list;
		if (xattr_find(result.xattrs, names[at], &list) != ERR_OK)
			continue;
		/* A translated list has the same size, so it can replace the old one in a copy. */
		uint8_t *copy = memcpy(arena_take(arena, result.xattrs.size), result.xattrs.data, result.xattrs.size);
		memcpy(copy + (list.data - result.xattrs.data),
		       idmap_xattr(translate, map, names[at], list, arena).data, list.size);
		result.xattrs.data = copy;
	}
	return result;
}
