/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/repair/restore.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/lineage.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/random.h"
#include "replica/repair/installing.h"
#include "replica/loop/loop.h"
#include "replica/peer/peer.h"
#include "store/backup/backup.h"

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

/* ---- members ---- */

static uint64_t restore_new_id(void)
{
	uint64_t id = random_from_system();
	return id != 0 ? id : 1; /* 0 stands for "none" */
}

/* A node with both the name and the address of a read-only member is that machine, and the administrator has chosen it
 * as the voter. A node with only one of them would displace the member, whose machine could then join as a writer. */
static enum err restore_check_reader(const struct kv_member *self, const struct kv_member *reader, bool *ret_is_self,
                                     struct problem *problem)
{
	bool has_name = strcmp(reader->name, self->name) == 0;
	bool has_address = address_lists_meet(reader->peer_urls, self->peer_urls);
	if (strlen(reader->name) > LIMIT_MEMBER_STRING_BYTES || strlen(reader->peer_urls) > LIMIT_MEMBER_STRING_BYTES)
		return problem_set(problem, "the name or the address of a read-only member in the backup is too long");
	if (has_name != has_address)
		return problem_set(
		    problem,
		    "this node has the %s of the read-only member %.64s at %.128s; give it another %s, or "
		    "both that name and that address if it is the same machine",
		    has_name ? "name" : "address", reader->name, reader->peer_urls,
		    has_name ? "name" : "address or port");
	*ret_is_self = has_name;
	return ERR_OK;
}

/* Each is added as by `etcfs member add --read-only`, so that its machine has no moment to join with more rights. That
 * is also done without TLS, where the leader then refuses any other machine that was not added in advance. */
static enum err restore_keep_readers(const struct kv_member *self, const struct kv_member_list *former,
                                     struct arena *arena, struct kv_member_list *ret_kept, struct problem *problem)
{
	struct kv_member_list kept = {.members = arena_zero(arena, former->count, sizeof *kept.members)};
	for (size_t at = 0; at < former->count; at++) {
		const struct kv_member *reader = &former->members[at];
		bool is_self = false;
		TRY(restore_check_reader(self, reader, &is_self, problem));
		if (is_self)
			continue;
		kept.members[kept.count++] = (struct kv_member){.id = restore_new_id(),
		                                                .name = reader->name,
		                                                .peer_urls = reader->peer_urls,
		                                                .client_urls = "",
		                                                .claim = KV_CLAIM_OPEN,
		                                                .reads_only = true};
	}
	*ret_kept = kept;
	return ERR_OK;
}

static enum err restore_readers(struct backup *backup, struct arena *arena, struct load_options *load,
                                struct problem *problem)
{
	struct kv_member_list former = {0};
	enum err err = backup_readers(backup, arena, &former, problem);
	if (err == ERR_NOT_FOUND)
		log_warn("readers_unknown",
		         "reason=\"this backup is too old to list the read-only members\" consequence=\"if there were "
		         "any, their machines can join with write access\" remedy=\"before they join, run `etcfs "
		         "member add --read-only NAME URL` for each\"");
	else if (err != ERR_OK)
		return err;
	return restore_keep_readers(load->member, &former, arena, &load->readers, problem);
}

static void restore_say_readers(const struct kv_member_list *readers)
{
	for (size_t at = 0; at < readers->count; at++)
		log_info(
		    "reader_restored",
		    "name=%.255s url=%.255s consequence=\"it is still read-only; if its machine is gone, run `etcfs "
		    "member remove %.255s`\"",
		    readers->members[at].name, readers->members[at].peer_urls, readers->members[at].name);
	if (readers->count != 0)
		log_warn(
		    "joiners_only_read",
		    "reason=\"the cluster has read-only members\" remedy=\"for each machine that needs write access, "
		    "run `etcfs member add NAME URL` before it joins, or `etcfs member read-write NAME` afterwards\"");
}

static struct bytes restore_configuration(const struct load_options *load, struct arena *arena)
{
	AUTO_BUFFER struct buffer payload;
	struct raft_config config = {0};
	buffer_init(&payload, CONFIGURATION_BYTES_MAX);
	enum err err = raft_config_set(&config, (struct raft_member){.id = load->member->id, .voter = true});
	for (size_t at = 0; err == ERR_OK && at < load->readers.count; at++)
		err = raft_config_set(&config, (struct raft_member){.id = load->readers.members[at].id});
	check(err == ERR_OK); /* a backup names fewer than LIMIT_MEMBERS */
	configuration_encode(&config, NULL, 0, &payload);
	raft_config_fini(&config);
	return arena_dup(arena, buffer_bytes(&payload));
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
		    "%s: a snapshot fetched from a server is not encrypted; omit --restore-passphrase-file, or add "
		    "--restore-user if the file contains a user's password",
		    wish->file);
	struct backup_server server = *wish->server;
	server.password = secret.size != 0 ? arena_dup_string(&arena, secret) : NULL;
	return backup_fetch(&server, options->data_directory, listener, ret_backup, problem);
}

static enum err restore_read(const struct replica_options *options, struct identity *identity, const char *directory,
                             struct load_place *ret_place, struct problem *problem)
{
	struct restore restore = {.options = options, .told_ns = clock_steady_ns()};
	const struct backup_listener listener = {.heard = restore_heard, .argument = &restore};
	struct backup *backup = NULL;
	AUTO_ARENA struct arena arena = {0};
	struct load_options load = {
	    .directory = directory,
	    .memory_bytes = options->memory_bytes,
	    .revisions = options->restore->keeps_revisions ? LOAD_REVISIONS_KEPT : LOAD_REVISIONS_ABOVE,
	    .member = identity->members,
	    .former = options->restore->former != NULL ? *options->restore->former : (struct kv_member_list){0},
	    .now_ns = clock_wall_ns(),
	    .version_min = options->version_max != 0 ? options->version_max : KV_CLUSTER_NEWEST,
	};
	enum err err = restore_open(options, &listener, &backup, problem);
	if (err != ERR_OK)
		return err;
	identity->is_from_etcd = backup_about(backup)->kind == BACKUP_ETCD;
	err = restore_readers(backup, &arena, &load, problem);
	load.config_payload = restore_configuration(&load, &arena);
	if (err == ERR_OK)
		err = backup_restore(backup, &load, &listener, ret_place, problem);
	if (err == ERR_OK)
		restore_say_readers(&load.readers);
	backup_close(backup);
	return err;
}

/* ---- the steps ---- */

static void restore_say(const struct replica_options *options, const struct identity *identity,
                        const struct load_place *place)
{
	log_info("restored",
	         "file=\"%s\" revision=%" PRId64 " cluster=%016" PRIx64
	         " consequence=\"this is a new single-node cluster, which members of the old cluster cannot rejoin "
	         "with their old data or certificates; set each machine up again, with an empty data directory\"",
	         options->restore->file, place->revision, identity->cluster);
}

enum err restore_begin(const struct replica_options *options, struct identity *identity)
{
	AUTO_FREE char *directory = memory_format("%s/restoring", options->data_directory);
	struct problem problem = {""};
	struct load_place place;
	const struct replica_restore *wish = options->restore;
	identity->cluster =
	    wish->recovers != 0 && wish->keeps_revisions ? lineage_next(wish->recovers) : restore_new_id();
	identity->member = identity->members[0].id =
	    wish->recovers != 0 ? lineage_next(wish->recovers) : restore_new_id();
	enum err err = file_remove_tree(directory);
	if (err == ERR_OK)
		err = installing_forget(options->data_directory);
	if (err != ERR_OK)
		return err;
	log_info("restoring", "file=\"%s\" revisions=%s", options->restore->file,
	         options->restore->keeps_revisions ? "kept" : "above");
	err = restore_read(options, identity, directory, &place, &problem);
	if (err == ERR_CANCELED) {
		log_info("restore_stopped", "reason=\"this node was told to stop; its data directory is unchanged\"");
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
	          "path=%s reason=\"the restore of a backup was interrupted here\" remedy=\"start with --restore "
	          "again, or empty the data directory\"",
	          path);
	return ERR_INVALID;
}
