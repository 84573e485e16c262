/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices that a data directory was copied to another machine, even if the original is offline. DATA/machine records
 * the operating system's machine ID and the hardware's UUID. Either one alone can change on the same machine: a backup
 * is restored onto new hardware, or the system is reinstalled or gets a new machine ID at each boot.
 */
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/on_disk.h"
#include "base/proto.h"
#include "replica/observer/machine.pb-c.h"
#include "replica/observer/observer.h"

#define MACHINE_SYSTEM_PATH "/etc/machine-id"
#define MACHINE_HARDWARE_PATH "/sys/class/dmi/id/product_uuid"
enum {
	MACHINE_SYSTEM_BYTES = 32,
	MACHINE_HARDWARE_BYTES = 36,
	MACHINE_FILE_BYTES_MAX = 4096,
	MACHINE_FILE_MODE = 0600
};

/* Many machines lack these files, and only root can read the UUID, so a failure is not logged. */
static bool machine_read_id(const char *path, size_t size, struct arena *arena, ProtobufCBinaryData *ret_id)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	*ret_id = (ProtobufCBinaryData){.len = size, .data = arena_take(arena, size)};
	bool is_whole = read(fd, ret_id->data, size) == (ssize_t)size;
	close(fd);
	return is_whole;
}

static bool machine_read(struct arena *arena, Observer__Machine *ret_machine)
{
	*ret_machine = (Observer__Machine){.base = PROTO_BASE(observer__machine)};
	return machine_read_id(MACHINE_HARDWARE_PATH, MACHINE_HARDWARE_BYTES, arena, &ret_machine->hardware) &&
	       path_is_on_disk("/etc") && path_is_on_disk(MACHINE_SYSTEM_PATH) &&
	       machine_read_id(MACHINE_SYSTEM_PATH, MACHINE_SYSTEM_BYTES, arena, &ret_machine->system);
}

/* NULL: the file is missing or damaged. */
static const Observer__Machine *machine_load(const char *path, struct arena *arena)
{
	ProtobufCAllocator allocator = proto_allocator(arena);
	struct bytes content;
	if (file_read(path, MACHINE_FILE_BYTES_MAX, arena, &content) != ERR_OK)
		return NULL;
	const Observer__Machine *machine = observer__machine__unpack(&allocator, content.size, content.data);
	return machine != NULL && machine->system.len != 0 && machine->hardware.len != 0 ? machine : NULL;
}

/* The new id is saved before the new machine, so a crash or a full disk only repeats this at the next start. */
void observer_check_machine(const char *data_directory, struct observer_file *file)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, "%s/machine", data_directory);
	Observer__Machine now;
	if (!machine_read(&arena, &now))
		return;
	const Observer__Machine *before = machine_load(path, &arena);
	bool is_same_system = before != NULL && bytes_equal(proto_bytes(before->system), proto_bytes(now.system));
	bool is_same_hardware = before != NULL && bytes_equal(proto_bytes(before->hardware), proto_bytes(now.hardware));
	if (is_same_system && is_same_hardware)
		return;
	if (before != NULL && !is_same_system && !is_same_hardware) {
		log_warn("observer_cloned",
		         "path=%s reason=\"this data directory was last used on another machine, so this observer has "
		         "taken a new id\" remedy=\"keep the data directory empty in machine images\"",
		         data_directory);
		struct observer_file renewed;
		enum err err = observer_file_create(data_directory, &renewed);
		observer_file_set_time(data_directory, file->current_ns);
		file->id = renewed.id;
		if (err != ERR_OK)
			return;
	}
	uint8_t *packed = arena_take(&arena, observer__machine__get_packed_size(&now));
	enum err err = file_replace(path, bytes_of(packed, observer__machine__pack(&now, packed)), MACHINE_FILE_MODE);
	(void)err; /* logged; the next start tries again */
}
