/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices that a data directory was copied to another machine, even if the original is offline. DATA/machine records
 * the operating system's machine ID and the hardware's UUID. Either one alone can change on the same machine: a backup
 * is restored onto new hardware, or the system is reinstalled or gets a new machine ID at each boot.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/on_disk.h"
#include "replica/observer/observer.h"

#define MACHINE_SYSTEM_PATH "/etc/machine-id"
#define MACHINE_HARDWARE_PATH "/sys/class/dmi/id/product_uuid"
enum { MACHINE_SYSTEM_BYTES = 32, MACHINE_HARDWARE_BYTES = 36, MACHINE_FILE_MODE = 0600 };

struct machine {
	char system[MACHINE_SYSTEM_BYTES], hardware[MACHINE_HARDWARE_BYTES];
};

/* Many machines lack these files, and only root can read the UUID, so a failure is not logged. */
static bool machine_read_id(const char *path, char *ret_id, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	bool is_whole = read(fd, ret_id, size) == (ssize_t)size;
	close(fd);
	return is_whole;
}

static bool machine_read(struct machine *ret_machine)
{
	return machine_read_id(MACHINE_HARDWARE_PATH, ret_machine->hardware, sizeof ret_machine->hardware) &&
	       path_is_on_disk("/etc") && path_is_on_disk(MACHINE_SYSTEM_PATH) &&
	       machine_read_id(MACHINE_SYSTEM_PATH, ret_machine->system, sizeof ret_machine->system);
}

/* The new id is saved before the new machine, so a crash or a full disk only repeats this at the next start. */
void observer_check_machine(const char *data_directory, struct observer_file *file)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, "%s/machine", data_directory);
	struct machine now, before;
	if (!machine_read(&now))
		return;
	bool is_known = machine_read_id(path, (char *)&before, sizeof before);
	if (is_known && memcmp(&before, &now, sizeof now) == 0)
		return;
	if (is_known && memcmp(before.system, now.system, sizeof now.system) != 0 &&
	    memcmp(before.hardware, now.hardware, sizeof now.hardware) != 0) {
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
	enum err err = file_replace(path, bytes_of((const uint8_t *)&now, sizeof now), MACHINE_FILE_MODE);
	(void)err; /* logged; the next start tries again */
}
