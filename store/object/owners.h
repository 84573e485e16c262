/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Owners by name in the store (base/idmap.h): the cluster's setting, and the owners in a record.
 *
 * The setting is an attribute of the mark of the top directory "/" (kv_top_key()). So it is in backups, and reaches
 * every observer, even one that is upgraded later or follows an older relay.
 */
#pragma once

#include "base/idmap.h"
#include "store/object/attr.h"

#define OWNERS_KEY BYTES_LITERAL("\0etcfs.top/")
#define OWNERS_XATTR BYTES_LITERAL("trusted.etcfs.owners")
#define OWNERS_CONVERTER_XATTR BYTES_LITERAL("trusted.etcfs.converter")

/* False until the cluster's founder or `etcfs owners` has chosen between names and numbers. */
bool owners_have_setting(const struct kv_record *record);
/* The ranges in the record at OWNERS_KEY, in the arena. They are empty if owners are stored as numbers. */
const char *owners_ranges(const struct kv_record *record, struct arena *arena);
/* The name of the member on which an unfinished conversion was started, or an empty string. */
const char *owners_converter(const struct kv_record *record, struct arena *arena);
/* Translates the owner, the group and both ACLs. */
struct attr owners_translate(const struct attr *attr, idmap_translate *translate, void *map, struct arena *arena);
