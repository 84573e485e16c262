/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/member/absence.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/file.h"
#include "base/memory.h"

enum { ABSENCE_LINE_BYTES = 128 };

/* False: the file has no whole line. */
static bool absence_read_line(const char *path, char line[ABSENCE_LINE_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	ssize_t size = read(fd, line, ABSENCE_LINE_BYTES);
	close(fd);
	if (size <= 0 || line[size - 1] != '\n')
		return false;
	line[size - 1] = '\0';
	return true;
}

/* The line up to the time. A namespace may shift the steady clock (time_namespaces(7)), so its offsets belong to the
 * boot. NULL: the boot is unknown. */
static char *absence_head(uint64_t incarnation)
{
	char boot[ABSENCE_LINE_BYTES], offsets[ABSENCE_LINE_BYTES];
	if (!absence_read_line("/proc/sys/kernel/random/boot_id", boot))
		return NULL;
	bool has_offsets = absence_read_line("/proc/self/timens_offsets", offsets);
	uint32_t shift = has_offsets ? crc32c(0, bytes_of_string(offsets)) : 0;
	return memory_format("%s %08" PRIx32 " %" PRIu64 " ", boot, shift, incarnation);
}

void absence_begin(const char *data_directory, uint64_t incarnation, uint64_t now_ms)
{
	AUTO_FREE char *path = memory_format("%s/stopped", data_directory), *head = absence_head(incarnation);
	if (head == NULL)
		return;
	AUTO_FREE char *line = memory_format("%s%" PRIu64 "\n", head, now_ms);
	int error = file_create(path, bytes_of_string(line), 0600);
	(void)error; /* the next start waits longer than necessary */
}

uint64_t absence_ms(const char *data_directory, uint64_t incarnation, uint64_t now_ms)
{
	AUTO_FREE char *path = memory_format("%s/stopped", data_directory), *head = absence_head(incarnation);
	char line[ABSENCE_LINE_BYTES], *end;
	if (head == NULL || !absence_read_line(path, line) || strncmp(line, head, strlen(head)) != 0)
		return 0;
	uint64_t stopped_ms = strtoull(line + strlen(head), &end, 10);
	return *end == '\0' && stopped_ms != 0 && stopped_ms < now_ms ? now_ms - stopped_ms : 0;
}
