/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/old_mount/own_mounts.h"

#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/file.h"
#include "base/memory.h"
#include "base/proto.h"
#include "mountd/old_mount/own_mounts.pb-c.h"

enum { OWN_MOUNTS_FILE_BYTES_MAX = 4096, OWN_MOUNTS_FILE_MODE = 0600, OWN_MOUNTS_BOOT_ID_BYTES = 37 };

/* 0: there is no such mount, or /sys is not available. */
static uint64_t own_mounts_serial(dev_t device)
{
	struct stat status;
	AUTO_FREE char *path = memory_format("/sys/class/bdi/%u:%u", major(device), minor(device));
	return stat(path, &status) == 0 ? status.st_ino : 0;
}

static void own_mounts_add(struct own_mounts *mounts, uint64_t device, uint64_t serial)
{
	if (mounts->count == OWN_MOUNTS_MAX || serial == 0 || own_mounts_serial(device) != serial)
		return;
	mounts->devices[mounts->count] = device;
	mounts->serials[mounts->count++] = serial;
}

static struct bytes own_mounts_pack(struct own_mounts *mounts, const char *boot_id, struct arena *arena)
{
	const OldMount__Mounts message = {.base = PROTO_BASE(old_mount__mounts),
	                                  .boot_id = (char *)boot_id,
	                                  .n_devices = mounts->count,
	                                  .devices = mounts->devices,
	                                  .n_serials = mounts->count,
	                                  .serials = mounts->serials};
	uint8_t *packed = arena_take(arena, old_mount__mounts__get_packed_size(&message));
	return bytes_of(packed, old_mount__mounts__pack(&message, packed));
}

struct own_mounts own_mounts_record(const char *data_directory, dev_t current)
{
	AUTO_ARENA struct arena arena = {0};
	ProtobufCAllocator allocator = proto_allocator(&arena);
	const char *path = arena_format(&arena, "%s/own.mounts", data_directory);
	char boot_id[OWN_MOUNTS_BOOT_ID_BYTES] = "";
	file_peek("/proc/sys/kernel/random/boot_id", boot_id, sizeof boot_id);

	struct bytes before = BYTES_NONE;
	const OldMount__Mounts *saved = NULL;
	if (file_read(path, OWN_MOUNTS_FILE_BYTES_MAX, &arena, &before) == ERR_OK)
		saved = old_mount__mounts__unpack(&allocator, before.size, before.data);
	bool is_valid = saved != NULL && saved->n_devices == saved->n_serials && strcmp(saved->boot_id, boot_id) == 0;
	struct own_mounts earlier = {0};
	for (size_t at = 0; is_valid && at < saved->n_devices; at++)
		if (saved->devices[at] != current)
			own_mounts_add(&earlier, saved->devices[at], saved->serials[at]);

	struct own_mounts all = earlier;
	own_mounts_add(&all, current, own_mounts_serial(current));
	struct bytes packed = own_mounts_pack(&all, boot_id, &arena);
	enum err err = bytes_equal(packed, before) ? ERR_OK : file_replace(path, packed, OWN_MOUNTS_FILE_MODE);
	(void)err; /* logged; the next daemon will not recognize this mount */
	return earlier;
}

void own_mounts_prune(struct own_mounts *mounts)
{
	struct own_mounts left = {0};
	for (size_t at = 0; at < mounts->count; at++)
		own_mounts_add(&left, mounts->devices[at], mounts->serials[at]);
	*mounts = left;
}

bool own_mounts_have(const struct own_mounts *mounts, dev_t device)
{
	for (size_t at = 0; at < mounts->count; at++)
		if (mounts->devices[at] == device)
			return true;
	return false;
}
