/* SPDX-License-Identifier: Apache-2.0 */
#include "base/lineage.h"

#include <endian.h>

#include "base/crc32c.h"
#include "base/random.h"

static uint64_t lineage_id(uint64_t former, uint64_t upper)
{
	const uint64_t both[] = {htole64(former), htole64(upper)};
	return upper << 32 | crc32c(0, bytes_of(both, sizeof both));
}

uint64_t lineage_next(uint64_t former)
{
	return lineage_id(former, random_from_system() % UINT32_MAX + 1);
}

bool lineage_includes(uint64_t cluster, uint64_t former)
{
	return cluster == former || (former != 0 && cluster == lineage_id(former, cluster >> 32));
}
