/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/shown.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/wait.h"
#include "fs/fs.h"
#include "mountd/restart/reliance.h"
#include "mountd/copy/copy.h"

enum {
	SHOWN_ANSWER_MS = 1000, /* a daemon that serves its mount answers sooner */
	SHOWN_READERS_MS = 500, /* most programs have closed a file of /etc by then */
};

struct shown_question {
	const char *mount_point;
	pthread_mutex_t lock; /* guards the members below */
	pthread_cond_t answered;
	bool is_answered;
	enum err err;
};

static void *shown_ask(void *argument)
{
	struct shown_question *question = argument;
	enum err err = fs_mount_point_probe(question->mount_point);
	pthread_mutex_lock(&question->lock);
	question->err = err;
	question->is_answered = true;
	pthread_cond_signal(&question->answered);
	pthread_mutex_unlock(&question->lock);
	return NULL;
}

/* A mount that waits for its next daemon does not answer: then this thread ends with the process. ERR_EXISTS: the mount
 * has a daemon, or will have one. */
static enum err shown_probe(const char *mount_point)
{
	static struct shown_question question = {.lock = PTHREAD_MUTEX_INITIALIZER, .err = ERR_EXISTS};
	uint64_t until_ns = clock_steady_ns() + SHOWN_ANSWER_MS * CLOCK_NS_PER_MS;
	pthread_t thread;
	wait_cond_init(&question.answered);
	question.mount_point = mount_point;
	check(pthread_create(&thread, NULL, shown_ask, &question) == 0);
	pthread_mutex_lock(&question.lock);
	while (!question.is_answered && clock_steady_ns() < until_ns)
		wait_until(&question.answered, &question.lock, until_ns);
	enum err err = question.err;
	pthread_mutex_unlock(&question.lock);
	return err;
}

/* systemd.exec(5): for ExecStopPost=, EXIT_STATUS is that of the daemon that has ended. If it has ended well, and its
 * mount is still there, the next daemon will continue the mount. */
static bool shown_is_left(const char *mount_point)
{
	const char *status = getenv("EXIT_STATUS");
	return status != NULL && strcmp(status, "0") == 0 && fs_mount_point_is_mounted(mount_point);
}

bool shown_is_there(const struct config *config)
{
	return !fs_mount_point_is_mounted(config->mount_point) &&
	       copy_is_shown(config->copy_directory, config->mount_point);
}

static enum err shown_cover(const struct config *config, int tree)
{
	if (!reliance_covers_etc(config))
		return fs_mount_point_cover(config->mount_point, tree);
	if (move_mount(tree, "", AT_FDCWD, config->mount_point, MOVE_MOUNT_F_EMPTY_PATH) == 0)
		return ERR_OK;
	log_error("mount_failed",
	          "mount=%s error=\"%s\" remedy=\"check that this process is allowed to mount filesystems\"",
	          config->mount_point, strerror(errno));
	return ERR_MOUNT;
}

/* The mount point has a stale mount, an older copy, or nothing. */
static enum err shown_replace(const struct config *config)
{
	int tree;
	const char *point = config->mount_point;
	enum err err = copy_open_tree(config->copy_directory, &tree);
	if (err != ERR_OK)
		return err;
	bool is_covered = fs_mount_point_is_mounted(point) || shown_is_there(config);
	err = is_covered ? fs_mount_point_swap(point, tree) : shown_cover(config, tree);
	close(tree);
	if (err == ERR_OK)
		log_info("copy_shown", "directory=%s mount=%s", config->copy_directory, point);
	return err;
}

/* The same for /etc. Without a copy, the machine's own files are better than a mount without a daemon. */
static enum err shown_replace_etc(const struct config *config)
{
	const char *point = config->mount_point;
	if (copy_has(config->copy_directory, SHOWN_ETC_NEEDS) && shown_replace(config) == ERR_OK)
		return ERR_OK;
	if (fs_mount_point_is_mounted(point) && umount2(point, MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
		log_error("mount_not_removed", "mount=%s error=\"%s\" remedy=\"unmount it manually with 'umount -l'\"",
		          point, strerror(errno));
		return ERR_MOUNT;
	}
	copy_hide(config->copy_directory, point);
	log_info("own_etc_shown", "reason=\"there is no local copy that contains %s\"", SHOWN_ETC_NEEDS);
	return ERR_OK;
}

enum err shown_put(const struct config *config)
{
	if (config->copy_directory == NULL || config->mount_point == NULL || shown_is_left(config->mount_point))
		return ERR_OK;
	enum err err = fs_mount_point_is_mounted(config->mount_point) ? shown_probe(config->mount_point) : ERR_OK;
	if (err == ERR_EXISTS) {
		log_info("copy_not_needed", "mount=%s reason=\"a daemon serves the mount\"", config->mount_point);
		return ERR_OK;
	}
	if (err != ERR_OK)
		return err;
	if (reliance_covers_etc(config))
		return shown_replace_etc(config);
	/* This is normal before the first start, and while the disk with the data is not mounted. */
	if (config->copy_is_in_data && !copy_exists(config->copy_directory)) {
		log_info("copy_missing", "directory=%s", config->copy_directory);
		return ERR_OK;
	}
	return shown_replace(config);
}

/* To replace a member or restore a backup, an administrator moves the data directory away, and the copy with it.
 * Programs keep that copy until the new node is ready. */
static bool shown_is_moved(const struct config *config)
{
	struct stat status;
	return config->copy_is_in_data && !copy_exists(config->copy_directory) && shown_is_there(config) &&
	       stat(config->mount_point, &status) == 0 && status.st_nlink != 0;
}

bool shown_begin(const struct config *config)
{
	const char *point = config->mount_point;
	if (fs_mount_point_is_mounted(point) &&
	    (config->copy_directory == NULL || fs_mount_point_probe(point) != ERR_OK))
		return false;
	if (reliance_covers_etc(config))
		return shown_replace_etc(config) == ERR_OK;
	if (config->copy_directory != NULL && copy_exists(config->copy_directory) && shown_replace(config) == ERR_OK)
		return true;
	if (shown_is_moved(config))
		return true;
	copy_hide(config->copy_directory, point);
	return false;
}

void shown_put_beneath(const struct config *config)
{
	int tree;
	if (!fs_mount_point_is_mounted(config->mount_point) || !copy_exists(config->copy_directory) ||
	    copy_open_tree(config->copy_directory, &tree) != ERR_OK)
		return;
	fs_mount_point_underlay(config->mount_point, tree);
	close(tree);
}

void shown_leave_etc(const struct config *config)
{
	if (fs_mount_point_is_mounted(config->mount_point) && shown_replace_etc(config) == ERR_OK)
		poll(NULL, 0, SHOWN_READERS_MS);
}
