/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/sent.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "client/reload/passed.pb-c.h"
#include "client/reload/services.h"
#include "client/reload/unit.h"

enum { SENT_BYTES_MAX = 256 };

static const char *sent_path(const char *unit, struct bytes path, struct arena *arena)
{
	return arena_format(arena, SERVICES_STARTS "/job:%08x", crc32c(crc32c(0, path), bytes_of_string(unit)));
}

void sent_note(const char *unit, struct bytes path, uint32_t checksum)
{
	AUTO_ARENA struct arena arena = {0};
	Reload__Sent sent = RELOAD__SENT__INIT;
	uint8_t packed[SENT_BYTES_MAX];
	sent.checksum = checksum;
	sent.time_us = clock_systemd_us();
	if (geteuid() != 0 || file_make_directory(SERVICES_STARTS, S_IRWXU) != ERR_OK)
		return;
	enum err err = file_replace(sent_path(unit, path, &arena), bytes_of(packed, reload__sent__pack(&sent, packed)),
	                            S_IRUSR | S_IWUSR);
	(void)err;
}

void sent_forget(const char *unit, struct bytes path)
{
	AUTO_ARENA struct arena arena = {0};
	unlink(sent_path(unit, path, &arena));
}

bool sent_has(const char *unit, struct bytes path, uint32_t checksum)
{
	AUTO_ARENA struct arena arena = {0};
	const char *file = sent_path(unit, path, &arena);
	struct bytes stored;
	if (access(file, R_OK) != 0 || file_read(file, SENT_BYTES_MAX, &arena, &stored) != ERR_OK)
		return false;
	Reload__Sent *sent = reload__sent__unpack(NULL, stored.size, stored.data);
	bool has = sent != NULL && sent->checksum == checksum && unit_peek(unit, &arena).changed_us > sent->time_us;
	reload__sent__free_unpacked(sent, NULL);
	return has;
}
