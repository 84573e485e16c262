/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/restore.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "replica/installing.h"
#include "replica/loop/loop.h"

enum { RESTORE_SAY_MS = 5000 /* between two log lines about the progress */ };

/* ---- progress ---- */

struct restore {
	const struct replica_options *options;
	uint64_t told_ns;
};

static bool restore_heard(void *argument, const struct backup_progress *progress)
{
	struct restore *restore = argument;
	const struct replica_options *options = restore->options;
	uint64_t now_ns = clock_steady_ns();
	if (now_ns - restore->told_ns >= RESTORE_SAY_MS * CLOCK_NS_PER_MS) {
		restore->told_ns = now_ns;
		log_info("restoring", "file=\"%s\" done=%" PRIu64 " of=%" PRIu64, options->restore->file,
		         progress->done, progress->total);
	}
	if (options->restoring != NULL)
		options->restoring(options->patience_argument, progress->done, progress->total);
	return options->give_up != NULL && options->give_up(options->patience_argument);
}

/* ---- the store ---- */

static enum err restore_open(const struct replica_options *options, const struct backup_listener *listener,
                             struct backup **ret_backup, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct replica_restore *wish = options->restore;
	struct bytes secret = BYTES_NONE;
	enum err err = ERR_OK;
	if (wish->passphrase_file != NULL)
		err = backup_read_passphrase(wish->passphrase_file, &arena, &secret, problem);
	if (err != ERR_OK)
		return err;
	if (wish->server == NULL)
		return backup_open(wish->file, secret, ret_backup, problem);
	if (secret.size != 0 && wish->server->user == NULL)
		return problem_set(
		    problem,
		    "%s: the snapshot of a server is not encrypted: leave out --restore-passphrase-file, "
		    "or add --restore-user if the file has a user's password",
		    wish->file);
	struct backup_server server = *wish->server;
	server.password = secret.size != 0 ? arena_dup_string(&arena, secret) : NULL;
	return backup_fetch(&server, options->data_directory, listener, ret_backup, problem);
}

static enum err restore_read(const struct replica_options *options, const struct identity *identity,
                             const char *directory, struct load_place *ret_place, struct problem *problem)
{
	struct restore restore = {.options = options, .told_ns = clock_steady_ns()};
	const struct backup_listener listener = {.heard = restore_heard, .argument = &restore};
	struct backup *backup;
	AUTO_BUFFER struct buffer config;
	buffer_init(&config, CONFIGURATION_BYTES_MAX);
	configuration_begin(identity->members, identity->member_count, &config);
	const struct load_options load = {
	    .directory = directory,
	    .memory_bytes = options->memory_bytes,
	    .revisions = options->restore->keeps_revisions ? LOAD_REVISIONS_KEPT : LOAD_REVISIONS_ABOVE,
	    .member = identity->members,
	    .config_payload = buffer_bytes(&config),
	    .now_ns = clock_wall_ns(),
	};
	enum err err = restore_open(options, &listener, &backup, problem);
	if (err != ERR_OK)
		return err;
	err = backup_restore(backup, &load, &listener, ret_place, problem);
	backup_close(backup);
	return err;
}

/* ---- the steps ---- */

static uint64_t restore_new_id(void)
{
	uint64_t id = random_from_system();
	return id != 0 ? id : 1; /* 0 stands for "none" */
}

static void restore_say(const struct replica_options *options, const struct identity *identity,
                        const struct load_place *place)
{
	log_info(
	    "restored",
	    "file=\"%s\" revision=%" PRId64 " cluster=%016" PRIx64
	    " consequence=\"this is a new cluster with one node: members of the one in the backup cannot take part "
	    "in it; let each machine --join it with an empty data directory\"",
	    options->restore->file, place->revision, identity->cluster);
}

enum err restore_begin(const struct replica_options *options, struct identity *identity)
{
	AUTO_FREE char *directory = memory_format("%s/restoring", options->data_directory);
	struct problem problem = {""};
	struct load_place place;
	identity->cluster = restore_new_id();
	identity->member = identity->members[0].id = restore_new_id();
	enum err err = file_remove_tree(directory);
	if (err == ERR_OK)
		err = installing_forget(options->data_directory);
	if (err != ERR_OK)
		return err;
	log_info("restoring", "file=\"%s\" revisions=%s", options->restore->file,
	         options->restore->keeps_revisions ? "kept" : "above");
	err = restore_read(options, identity, directory, &place, &problem);
	if (err == ERR_CANCELED) {
		log_info("restore_stopped", "reason=\"this node was told to stop; its data directory is as it was\"");
		return err;
	}
	if (err != ERR_OK) {
		log_error("restore_failed", "reason=\"%s\"", problem.text);
		return err == ERR_CORRUPT ? ERR_INVALID : err; /* it stays so, however often the node starts */
	}
	err = installing_note(options->data_directory, place.index, place.term);
	if (err == ERR_OK) {
		restore_say(options, identity, &place);
		return ERR_OK;
	}
	enum err ignored = file_remove_tree(directory); /* both errors are logged */
	(void)ignored;
	return err;
}

enum err restore_finish(const char *data_directory)
{
	AUTO_FREE char *from = memory_format("%s/restoring", data_directory);
	AUTO_FREE char *to = memory_format("%s/store", data_directory);
	if (rename(from, to) == 0)
		return file_sync_directory(data_directory);
	int error = errno;
	if (error == ENOENT)
		return ERR_OK;
	log_error("file_failed", "call=rename path=%s error=\"%s\"", from, strerror(error));
	return err_from_errno(error);
}

enum err restore_check_none(const char *data_directory)
{
	AUTO_FREE char *path = memory_format("%s/restoring", data_directory);
	if (access(path, F_OK) != 0)
		return ERR_OK;
	log_error("restore_unfinished",
	          "path=%s reason=\"the restore of a backup was interrupted here\" remedy=\"give --restore again, or "
	          "empty the data directory\"",
	          path);
	return ERR_INVALID;
}
