/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/passed.h"

#include <sys/stat.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/file.h"
#include "client/reload/passed.pb-c.h"

#define PASSED_DIRECTORY "/var/lib/etcfs-sync"

enum { PASSED_DIGESTS_MAX = 64 /* An undo or a restore rarely goes back further. */, PASSED_BYTES_MAX = 4096 };

static const char *passed_path(const char *unit, struct arena *arena)
{
	return arena_format(arena, PASSED_DIRECTORY "/passed:%s", unit);
}

static uint32_t passed_digest(const char *const *checks, uint32_t digest)
{
	for (; *checks != NULL; checks++)
		digest = crc32c(digest, bytes_of_string(*checks));
	return digest;
}

/* Returns NULL if the file is missing or damaged. Freed with reload__passed__free_unpacked(). */
static Reload__Passed *passed_read(const char *unit)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = passed_path(unit, &arena);
	struct bytes stored;
	if (access(path, R_OK) != 0 || file_read(path, PASSED_BYTES_MAX, &arena, &stored) != ERR_OK)
		return NULL;
	return reload__passed__unpack(NULL, stored.size, stored.data);
}

bool passed_has(const char *unit, const char *const *checks, uint32_t digest)
{
	Reload__Passed *passed = passed_read(unit);
	bool has = false;
	for (size_t at = 0; passed != NULL && at < passed->n_digests; at++)
		has |= passed->digests[at] == passed_digest(checks, digest);
	reload__passed__free_unpacked(passed, NULL);
	return has;
}

void passed_add(const char *unit, const char *const *checks, uint32_t digest)
{
	AUTO_ARENA struct arena arena = {0};
	uint32_t digests[PASSED_DIGESTS_MAX] = {passed_digest(checks, digest)};
	Reload__Passed now = RELOAD__PASSED__INIT, *before = passed_read(unit);
	bool is_newest = before != NULL && before->n_digests != 0 && before->digests[0] == digests[0];
	now.digests = digests;
	now.n_digests = 1;
	for (size_t at = 0; before != NULL && at < before->n_digests && now.n_digests < PASSED_DIGESTS_MAX; at++)
		if (before->digests[at] != digests[0])
			digests[now.n_digests++] = before->digests[at];
	reload__passed__free_unpacked(before, NULL);
	if (is_newest || geteuid() != 0 || file_make_directory(PASSED_DIRECTORY, S_IRWXU) != ERR_OK)
		return;
	uint8_t *packed = arena_take(&arena, reload__passed__get_packed_size(&now));
	enum err err = file_replace(passed_path(unit, &arena), bytes_of(packed, reload__passed__pack(&now, packed)),
	                            S_IRUSR | S_IWUSR);
	(void)err;
}
