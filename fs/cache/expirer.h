/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the kernel forget cached names (fs/cache/cached_names.h), without taking the lock of their directory. A program
 * can hold that lock while it waits for the directory's attributes, and these wait for the names. So neither
 * FUSE_NOTIFY_INVAL_ENTRY nor the replay can do this: both need the lock.
 *
 * A second helper opens the name with O_PATH, and the kernel asks for the directory's attributes. The answer is ESTALE.
 * So the kernel walks again with LOOKUP_REVAL, and asks for the name although it is cached, with no lock held (Linux:
 * do_filp_open(), fuse_dentry_revalidate()). The answer is the OLD node, valid for no time. When the call returns, the
 * name has expired. Mounts on it and working directories below it stay, and no program sees ESTALE.
 *
 * If the kernel has dropped the name by itself, the helper does wait for the lock. See expirer_review().
 *
 * If the helper is stuck or cannot be started, a second thread falls back to FUSE_NOTIFY_INVAL_ENTRY for the names that
 * are overdue. It gets the lock eventually, because requests that wait for names time out. This is a last resort:
 * before Linux 6.2, it detaches whatever is mounted on the file.
 */
#pragma once

#include "fs/cache/cached_names.h"
#include "fs/node/node.h"
#include "fs/helper/helper.h"

struct expirer_options {
	const char *mount_point; /* lent */
	struct node_table *nodes;
	struct cached_names *names;
	/* As in replay_options. */
	enum err (*attributes)(void *argument, struct node *node, struct stat *ret_stat);
	/* The kernel must ask for the attributes of the directory again. */
	void (*begins)(void *argument, uint64_t directory);
	/* Sends FUSE_NOTIFY_INVAL_ENTRY. True: the kernel no longer uses the name. */
	bool (*invalidate)(void *argument, const struct cached_name *name);
	/* The last expiring name of a directory is done. */
	void (*ended)(void *argument);
	void *argument;
};

struct expirer;
struct expirer *expirer_new(const struct expirer_options *options);
/* Starts the threads and the helper, once the session is served. */
enum err expirer_start(struct expirer *expirer);
/* Ends them, and the helper releases the mount. Call it while the session is still served. */
void expirer_stop(struct expirer *expirer);
void expirer_free(struct expirer *expirer);

/* False: the kernel must not cache anything new. */
bool expirer_works(struct expirer *expirer);
/* When a name last expired, on the steady clock. */
uint64_t expirer_progress_ms(struct expirer *expirer);
/* True: the name of a directory has expired in the last seconds. */
bool expirer_has_ended_directory(struct expirer *expirer);
/* Ends the helper's present name if the kernel has forgotten its node. Call it now and then. Returns the directory
 * of that name if the helper has been at it since this time; otherwise 0. */
uint64_t expirer_review(struct expirer *expirer, uint64_t since_ms);

/* Each handler calls its function first. True: the request came from this helper, and has been answered. */
bool expirer_getattr(struct expirer *expirer, fuse_req_t req, fuse_ino_t id);
bool expirer_lookup(struct expirer *expirer, fuse_req_t req);
bool expirer_getxattr(struct expirer *expirer, fuse_req_t req, fuse_ino_t id);
