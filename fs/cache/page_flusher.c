/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cache/page_flusher.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/memory.h"

struct page_flusher {
	const char *mount_point;
	struct helper_process helper; /* Only the flushing thread uses it, but all threads read its pid. */
	_Atomic bool was_asked;       /* The helper has sent a request, so the mount that it holds is ours. */
	uint64_t off_until_ns;        /* After a failure, no helper is started until this time of the steady clock. */
};

struct page_flusher *page_flusher_new(const char *mount_point)
{
	struct page_flusher *flusher = memory_new(sizeof *flusher);
	flusher->mount_point = mount_point;
	helper_process_init(&flusher->helper);
	return flusher;
}

void page_flusher_free(struct page_flusher *flusher)
{
	helper_process_fini(&flusher->helper);
	free(flusher);
}

void page_flusher_stop(struct page_flusher *flusher)
{
	helper_process_stop(&flusher->helper);
}

void page_flusher_end(struct page_flusher *flusher)
{
	helper_process_end(&flusher->helper);
}

/* The helper holds the mount through a clone, and finds files by their handles: both need root. Logs the warning
 * once. */
static bool page_flusher_has_rights(struct page_flusher *flusher)
{
	if (geteuid() == 0)
		return true;
	if (flusher->off_until_ns == 0)
		log_warn(
		    "mappings_not_shared",
		    "mount=%s reason=\"the daemon does not run as root\" consequence=\"taking or releasing a lock does "
		    "not refresh or save memory-mapped files; programs must call msync(2), and map the file again\"",
		    flusher->mount_point);
	flusher->off_until_ns = UINT64_MAX;
	return false;
}

static bool page_flusher_begin(struct page_flusher *flusher)
{
	const char *mount_point = flusher->mount_point;
	if (atomic_load(&flusher->helper.pid) != 0)
		return true;
	if (!page_flusher_has_rights(flusher) || clock_steady_ns() < flusher->off_until_ns)
		return false;
	atomic_store(&flusher->was_asked, false);
	enum err err = helper_process_start(&flusher->helper, mount_point);
	if (err == ERR_OK && atomic_load(&flusher->was_asked))
		return true;
	if (err == ERR_OK)
		log_error("pages_helper_elsewhere", "mount=%s reason=\"something else is mounted over it\"",
		          mount_point);
	helper_process_end(&flusher->helper);
	flusher->off_until_ns = clock_steady_ns() + helper_process_retry_ms(&flusher->helper) * CLOCK_NS_PER_MS;
	return false;
}

/* If the helper has ended, starts a new one: it may have been killed, or the mount may have been moved. */
void page_flusher_flush(struct page_flusher *flusher, uint64_t inode)
{
	struct helper_process *helper = &flusher->helper;
	struct helper_call call = {
	    .kind = HELPER_PAGES, .at = {.directory = inode, .path = "", .name = ""}, .to = {.path = "", .name = ""}};
	int error = 0;
	enum err err = ERR_CLOSED;
	for (int tries = 0; tries < 2 && err == ERR_CLOSED; tries++) {
		if (!page_flusher_begin(flusher))
			return;
		err = helper_process_ask(helper, &call, &error);
		if (err == ERR_CLOSED)
			helper_process_end(helper);
	}
	if (error != 0)
		log_debug("pages_kept", "error=\"%s\"", strerror(error));
}

bool page_flusher_sent(struct page_flusher *flusher, fuse_req_t req)
{
	bool is_helper = helper_process_sent(&flusher->helper, req);
	if (is_helper)
		atomic_store(&flusher->was_asked, true);
	return is_helper;
}
