/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the ledger of a crashed daemon, which may have overwritten any part of it. */
#include <stdlib.h>
#include <string.h>

#include "base/problem.h"
#include "fs/ledger/layout.h"
#include "fs/ledger/ledger.h"

struct version {
	uint64_t id, number;
	struct bytes packed;
};

struct versions {
	struct version *list;
	size_t count;
};

/* Lists the versions that have taken effect. */
static enum err versions_collect(struct bytes slots, uint64_t committed, struct arena *arena, struct versions *versions)
{
	while (slots.size != 0) {
		struct slot slot;
		if (slots.size < sizeof slot)
			return ERR_CORRUPT;
		memcpy(&slot, slots.data, sizeof slot);
		if (slot.length > slots.size || slot_size(slot.length) > slots.size)
			return ERR_CORRUPT;
		if (slot.check != SLOT_FREE && slot.check != slot_check(slots.data, slot.length))
			return ERR_CORRUPT;
		if (slot.check != SLOT_FREE && (!(slot.version & SLOT_DEFERRED) || slot.version <= committed)) {
			versions->list = arena_more(arena, versions->list, versions->count, sizeof *versions->list);
			versions->list[versions->count++] =
			    (struct version){slot.id, slot.version, bytes_part(slots, sizeof slot, slot.length)};
		}
		slots = bytes_from(slots, slot_size(slot.length));
	}
	return ERR_OK;
}

/* Sorts by record, and puts the newest version of each first. */
static int versions_compare(const void *left, const void *right)
{
	const struct version *a = left, *b = right;
	if (a->id != b->id)
		return a->id < b->id ? -1 : 1;
	return (a->number < b->number) - (a->number > b->number);
}

enum err ledger_read(struct bytes body, struct arena *arena, struct ledger_records *ret_records)
{
	AUTO_ARENA struct arena scratch = {0};
	struct ledger_header header;
	struct versions versions = {0};
	if (body.size < sizeof header)
		return ERR_CORRUPT;
	memcpy(&header, body.data, sizeof header);
	if (header.magic != LEDGER_MAGIC || header.slot_bytes > body.size - sizeof header)
		return ERR_CORRUPT;
	TRY(versions_collect(bytes_part(body, sizeof header, header.slot_bytes), header.committed, &scratch,
	                     &versions));
	if (versions.count != 0)
		qsort(versions.list, versions.count, sizeof *versions.list, versions_compare);
	ProtobufCAllocator allocator = proto_allocator(arena);
	struct ledger_records records = {.list = arena_zero(arena, versions.count + 1, sizeof(Ledger__Record *))};
	for (size_t i = 0; i < versions.count; i++) {
		const struct version *version = &versions.list[i];
		if (i != 0 && version->id == versions.list[i - 1].id)
			continue;
		Ledger__Record *record = ledger__record__unpack(&allocator, version->packed.size, version->packed.data);
		if (record == NULL)
			return ERR_CORRUPT;
		records.list[records.count++] = record;
	}
	*ret_records = records;
	return ERR_OK;
}
