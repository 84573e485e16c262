/* SPDX-License-Identifier: Apache-2.0 */
/* The file of a ledger has a preamble, a header, and slots that each hold one version of a record. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "base/crc32c.h"

#define LEDGER_MAGIC UINT64_C(0x313072656764656c) /* "ledger01" */

enum {
	SLOT_FREE = 0x65657266,
	SLOT_STEP_BYTES = 8,
	SLOT_SMALL_BYTES_MAX = 256, /* The sizes of larger slots are powers of two. */
	SLOT_DEFERRED = 1,          /* The lowest bit of a version. */
};

struct ledger_header {
	_Atomic uint64_t magic;      /* 0 once the ledger is abandoned. */
	_Atomic uint64_t slot_bytes; /* The size of all slots. */
	_Atomic uint64_t committed;  /* Deferred versions above this one have not taken effect. */
};

struct slot {
	_Atomic uint32_t check; /* SLOT_FREE, or slot_check(). It is written last. */
	_Atomic uint32_t
	    length;  /* The size of the packed record. A free slot keeps it, because it gives the slot's size. */
	uint64_t id; /* The record's first version. A free slot has the offset of the next free one here. */
	uint64_t version;
};

static inline size_t slot_size(size_t length)
{
	size_t needed = sizeof(struct slot) + length, size = SLOT_SMALL_BYTES_MAX;
	if (needed <= size)
		return (needed + SLOT_STEP_BYTES - 1) / SLOT_STEP_BYTES * SLOT_STEP_BYTES;
	while (size < needed)
		size *= 2;
	return size;
}

/* The checksum is always odd, so it differs from SLOT_FREE. */
static inline uint32_t slot_check(const void *slot, size_t length)
{
	return crc32c(0, bytes_from(bytes_of(slot, sizeof(struct slot) + length), offsetof(struct slot, length))) | 1;
}
