/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/record.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "mountd/supervisor/inherited.h"
#include "mountd/supervisor/unit.h"

/* The file has one byte with the size of the message, and then the message. So a single write replaces it. */
enum { RECORD_BYTES_MAX = 1 + UINT8_MAX };

void record_open(void)
{
	AUTO_FREE char *path = unit_is_supervised() ? unit_path(UNIT_RECORD) : NULL;
	inherited_put(INHERITED_RECORD, path != NULL ? open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600)
	                                             : memfd_create("etcfs-record", MFD_CLOEXEC));
}

Supervisor__Record record_read(void)
{
	uint8_t data[RECORD_BYTES_MAX] = {0};
	const Supervisor__Record empty = SUPERVISOR__RECORD__INIT;
	ssize_t size = pread(INHERITED_RECORD, data, sizeof data, 0);
	Supervisor__Record *unpacked = size > data[0] ? supervisor__record__unpack(NULL, data[0], data + 1) : NULL;
	if (unpacked == NULL)
		return empty;
	Supervisor__Record record = *unpacked;
	record.base = empty.base; /* It points to the fields of newer versions, which are freed next. */
	supervisor__record__free_unpacked(unpacked, NULL);
	return record;
}

void record_write(const Supervisor__Record *record)
{
	uint8_t data[RECORD_BYTES_MAX];
	data[0] = (uint8_t)supervisor__record__pack(record, data + 1);
	if (pwrite(INHERITED_RECORD, data, 1U + data[0], 0) < 0)
		log_warn("crash_record_unsaved",
		         "error=\"%s\" consequence=\"health will not report a crash\" remedy=\"free up space in /run\"",
		         strerror(errno));
}

void record_note_exit(void)
{
	Supervisor__Record record = record_read();
	record.pid = 0;
	record_write(&record);
}

void record_lock(void)
{
	if (fcntl(INHERITED_RECORD, F_SETLK, &(struct flock){.l_type = F_WRLCK}) != 0)
		log_fatal("supervisor_failed",
		          "error=\"%s\" remedy=\"give each etcfsd unit its own RuntimeDirectory=\"", strerror(errno));
}

pid_t record_find_daemon(void)
{
	struct flock lock = {.l_type = F_WRLCK};
	return fcntl(INHERITED_RECORD, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK ? lock.l_pid : 0;
}

bool record_is_removed(void)
{
	struct stat status;
	return fstat(INHERITED_RECORD, &status) == 0 && status.st_nlink == 0;
}
