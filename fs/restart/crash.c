/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/restart/crash.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "fs/restart/backlog.h"

enum {
	CRASH_QUICK_MS = 500,
	CRASH_RESENDS_MAX = 1, /* After more quick crashes, a request may be their cause, so it is not sent again. */
};

struct crash *crash_read(struct bytes ledger_body)
{
	struct crash *crash = memory_new(sizeof *crash);
	if (ledger_read(ledger_body, &crash->arena, &crash->records) != ERR_OK)
		crash->problem = "the state that the crashed daemon left is damaged";
	for (size_t i = 0; i < crash->records.count; i++) {
		const Ledger__Record *record = crash->records.list[i];
		if (record->kind_case == LEDGER__RECORD__KIND_START &&
		    clock_steady_ms() - record->start->steady_ms < CRASH_QUICK_MS)
			crash->quick_crashes = record->start->quick_crashes + 1;
	}
	return crash;
}

/* A request that was read belongs to the descriptor that read it. Closing that one ends such requests with
 * ECONNABORTED, while a clone keeps the connection alive (Linux: fuse_dev_release()). */
void crash_release_requests(struct crash *crash, int connection)
{
	uint32_t original = (uint32_t)connection;
	if (crash->quick_crashes <= CRASH_RESENDS_MAX && backlog_ask_again(connection))
		return;
	int clone = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	if (clone < 0 || ioctl(clone, FUSE_DEV_IOC_CLONE, &original) != 0 || dup3(clone, connection, O_CLOEXEC) < 0)
		crash->problem = "the connection of the crashed daemon cannot be cloned";
	if (clone >= 0)
		close(clone);
}

/* The records of a large mount take tens of megabytes. The recovered tables lie above them in the heap, so free() alone
 * would not return that memory to the system. */
void crash_free(struct crash *crash)
{
	if (crash == NULL)
		return;
	arena_fini(&crash->arena);
	free(crash);
	malloc_trim(0);
}
