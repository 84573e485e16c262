/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/recovery.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/directory.h"
#include "base/file.h"
#include "base/log.h"
#include "base/memory.h"
#include "replica/health/health.h"
#include "replica/loop/loop.h"
#include "replica/member/member.h"
#include "replica/survivor.h"

/* ---- opening ---- */

/* If the user expected data there, the path is mistyped or the disk is not mounted. */
static void recovery_say_new(const char *data_directory)
{
	char real[PATH_MAX];
	log_info("data_directory_new", "path=\"%s\" reason=\"the directory holds no data: this node starts empty\"",
	         realpath(data_directory, real) != NULL ? real : data_directory);
}

/* A first start: of a new cluster, also with the state of a backup, or of a node that asks to join an existing one. */
static enum err recovery_new_identity(struct replica *replica, const struct identity *derived)
{
	const struct replica_options *options = &replica->options;
	bool joins = options->join_url != NULL || options->cluster_exists;
	enum err err = ERR_OK;
	replica->identity = *derived;
	if (options->restore == NULL)
		err = restore_check_none(options->data_directory);
	if (err == ERR_OK && !joins)
		err = join_check_none(options->data_directory);
	if (err != ERR_OK)
		return err;
	if (joins)
		err = join_cluster(options, &replica->arena, &replica->identity);
	else if (options->restore != NULL)
		err = restore_begin(options, &replica->identity);
	if (err == ERR_OK)
		err = identity_save(options->data_directory, &replica->identity);
	if (err == ERR_OK && options->restore == NULL)
		recovery_say_new(options->data_directory);
	return err;
}

static enum err recovery_identity(struct replica *replica)
{
	const struct replica_options *options = &replica->options;
	const char *directory = options->data_directory;
	struct identity derived = {0}, stored = {0};
	enum err err = identity_derive(options, &replica->arena, &derived);
	if (err == ERR_OK)
		err = identity_lock(directory, &replica->lock);
	if (err == ERR_OK)
		err = survivor_finish(directory);
	if (err != ERR_OK)
		return err;
	err = identity_load(directory, &replica->arena, &stored);
	if (err == ERR_NOT_FOUND) {
		err = recovery_new_identity(replica, &derived);
		return err == ERR_OK ? join_forget_claim(directory) : err;
	}
	if (err == ERR_OK)
		err = identity_check(directory, &stored, &derived);
	if (err != ERR_OK)
		return err;
	replica->identity = stored;
	if (options->restore != NULL)
		log_info("restore_ignored",
		         "path=%s file=\"%s\" reason=\"the data directory already belongs to a cluster\"", directory,
		         options->restore->file);
	if (options->join_url != NULL)
		log_info("join_ignored", "path=%s url=%s reason=\"the data directory already belongs to a member\"",
		         directory, options->join_url);
	return join_forget_claim(directory);
}

enum err replica_check_identity(const struct replica_options *options)
{
	AUTO_ARENA struct arena arena = {0};
	struct identity derived = {0}, stored = {0};
	if (options->feed.upstream_count != 0) {
		enum err err = observer_file_load(options->data_directory, &(struct observer_file){0});
		return err == ERR_NOT_FOUND ? ERR_OK : err;
	}
	enum err err = identity_derive(options, &arena, &derived);
	if (err == ERR_OK)
		err = identity_load(options->data_directory, &arena, &stored);
	if (err == ERR_OK)
		return identity_check(options->data_directory, &stored, &derived);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* True if the directory holds a part of a log. An unmounted disk leaves an existing, but empty, directory. */
static bool recovery_log_exists(const char *log_directory)
{
	AUTO_DIRECTORY DIR *directory = opendir(log_directory);
	bool found = false;
	for (const char *name; !found && (name = directory_next(directory)) != NULL;) {
		const char *dot = strrchr(name, '.');
		found = strcmp(name, "identity") == 0 || (dot != NULL && strcmp(dot, ".log") == 0);
	}
	return found;
}

/* A node that lost its vote could vote twice in a term: thesis §3.8. */
static enum err recovery_check_log_exists(const struct replica *replica, const char *log_directory)
{
	if (!replica->identity.formed || recovery_log_exists(log_directory))
		return ERR_OK;
	log_error(
	    "log_missing",
	    "path=%s remedy=\"restore the directory, or replace this member with one with an empty data directory\"",
	    log_directory);
	return ERR_DAMAGED;
}

static enum err recovery_open_log(struct replica *replica, struct raftlog_state *ret_state)
{
	AUTO_FREE char *directory = memory_format("%s/log", replica->options.data_directory);
	enum err err = recovery_check_log_exists(replica, directory);
	if (err != ERR_OK)
		return err;
	struct raftlog_options options = {.directory = directory,
	                                  .cluster_id = replica->identity.cluster,
	                                  .member_id = replica->identity.member,
	                                  .wait_for_room = replica_wait_for_room,
	                                  .argument = replica};
	return raftlog_open(&options, &replica->log, ret_state);
}

static enum err recovery_open_store(struct replica *replica)
{
	AUTO_FREE char *directory = memory_format("%s/store", replica->options.data_directory);
	struct store_options options = {
	    .directory = directory,
	    .memory_bytes = replica->options.memory_bytes,
	    .initial_members = replica->identity.members,
	    .initial_member_count = replica->identity.member_count,
	    .version_max = replica->options.version_max,
	    .law = replica->options.law,
	    .give_up = replica_ends_applying,
	    .argument = replica,
	};
	return store_open(&options, &replica->store);
}

static enum err recovery_begin_config(struct replica *replica)
{
	AUTO_BUFFER struct buffer payload;
	buffer_init(&payload, CONFIGURATION_BYTES_MAX);
	configuration_begin(replica->identity.members, replica->identity.member_count, &payload);
	return store_config_begin(replica->store, buffer_bytes(&payload));
}

/* ---- an interrupted installation ---- */

/* True if the log holds that entry or begins after it. Any other entry at that index was never committed. */
static bool recovery_log_has(struct replica *replica, const struct raftlog_state *state, uint64_t index, uint64_t term)
{
	if (state->damaged || index + 1 < state->first_index || index > state->last_index)
		return false;
	if (index + 1 == state->first_index)
		return state->start_term == term;
	AUTO_ARENA struct arena arena = {0};
	struct raftlog_entry *entry = NULL;
	size_t count = 0;
	enum err err = raftlog_read(replica->log, index, 1, SIZE_MAX, &arena, &entry, &count);
	return err == ERR_OK && count == 1 && entry->term == term; /* a failure to read was logged */
}

/* The state is at a snapshot, and the process ended before it emptied the log: empties it now. A longer log may consist
 * of entries that another leader has replaced. */
static enum err recovery_finish_install(struct replica *replica, struct raftlog_state *state)
{
	uint64_t index = 0, term = 0;
	enum err err = installing_read(replica->options.data_directory, &index, &term);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;
	if (err != ERR_OK && err != ERR_CORRUPT)
		return err;
	bool stands =
	    err == ERR_OK && store_applied(replica->store) == index && store_applied_term(replica->store) == term;
	if (stands && !recovery_log_has(replica, state, index, term)) {
		log_info("install_finished", "index=%" PRIu64 " term=%" PRIu64, index, term);
		if (state->term < term) { /* the log of a restored cluster is new */
			state->term = term;
			raftlog_write(replica->log, &(struct raftlog_batch){.term = term});
		}
		raftlog_reset(replica->log, index, term);
		state->damaged = false;
		state->first_index = index + 1;
		state->last_index = index;
		state->start_term = term;
	}
	return installing_forget(replica->options.data_directory);
}

/* Votes for itself in the highest term in which the twin can have voted, so this node votes for nobody else there. If
 * it has voted in that term already, it has no other vote to give. */
static void recovery_spend_votes(struct replica *replica, uint64_t term, struct raftlog_state *state)
{
	if (state->term > term || (state->term == term && state->vote != 0))
		return;
	state->term = term;
	state->vote = replica->identity.member;
	raftlog_write(replica->log, &(struct raftlog_batch){.term = state->term, .vote = state->vote});
}

/* Saves the identity. First adapts it to the note that the last start left about a twin: see replica/member/twin.h. */
static enum err recovery_twin(struct replica *replica, struct raftlog_state *state)
{
	const char *directory = replica->options.data_directory;
	struct twin_note note = {0};
	enum err err = twin_load(directory, &note);
	if (err == ERR_NOT_FOUND)
		return identity_save(directory, &replica->identity);
	if (err != ERR_OK)
		return err;
	if (!note.gone) { /* use the earlier incarnation again: the peers then tell whether the twin is still there */
		if (replica->identity.boot >= note.incarnation)
			replica->identity.boot = note.incarnation - 1;
		atomic_store(&replica->repair->twin_noted, note.incarnation);
		twin_told(&replica->repair->twin, note.incarnation, false, clock_steady_ns());
		atomic_store(&replica->has_twin, true);
		return identity_save(directory, &replica->identity);
	}
	if (replica->identity.boot <= note.incarnation)
		replica->identity.boot = note.incarnation + 1;
	recovery_spend_votes(replica, note.term, state);
	replica->repair->distrusts_log = note.repair;
	err = identity_save(directory, &replica->identity);
	return err == ERR_OK && !note.repair ? twin_forget(directory) : err;
}

enum err recovery_open(struct replica *replica, struct raftlog_state *ret_state)
{
	enum err err = recovery_identity(replica);
	if (err == ERR_OK)
		err = restore_finish(replica->options.data_directory);
	if (err == ERR_OK)
		err = known_peers_open(replica->options.data_directory, &replica->driver->known_peers);
	if (err == ERR_OK)
		err = recovery_open_log(replica, ret_state);
	if (err == ERR_OK)
		err = recovery_open_store(replica);
	if (err == ERR_OK && store_applied(replica->store) == 0)
		err = recovery_begin_config(replica);
	if (err == ERR_OK)
		err = recovery_finish_install(replica, ret_state);
	if (err != ERR_OK)
		return err;
	/* A shorter timeout than at the last start does not shorten the promises that were made then. */
	if (replica->identity.promised_ms < replica->options.election_timeout_ms)
		replica->identity.promised_ms = replica->options.election_timeout_ms;
	refused_load(replica);
	replica->identity.formed = true;
	replica->identity.boot++;
	return recovery_twin(replica, ret_state);
}

void recovery_close(struct replica *replica)
{
	if (replica->store != NULL)
		store_close(replica->store);
	if (replica->log != NULL)
		raftlog_close(replica->log);
	known_peers_close(replica->driver->known_peers);
	if (replica->lock >= 0)
		close(replica->lock);
}

/* ---- the start of the core ---- */

/* No crash can produce such a pair of log and state: the state is flushed only up to entries that are durable in the
 * log, and the log is trimmed only below the flushed state. */
static bool recovery_is_damaged(struct replica *replica, const struct raftlog_state *state)
{
	const char *what = NULL;
	uint64_t applied = store_applied(replica->store);
	if (state->damaged)
		what = raftlog_damage(replica->log);
	else if (replica->repair->distrusts_log)
		what = "another node ran with a copy of this data directory, so this node's Raft votes and log may be "
		       "incomplete";
	else if (state->last_index < applied)
		what = "applied entries are missing from the log";
	else if (state->first_index > applied + 1)
		what = "the log begins after the applied state";
	else if (!recovery_log_has(replica, state, applied, store_applied_term(replica->store)))
		what = "the log holds another entry at the applied index";
	else if (state->commit_index > applied &&
	         !recovery_log_has(replica, state, state->commit_index, state->commit_term))
		what = "committed entries are missing from the log";
	if (what == NULL)
		return false;
	log_error("damaged",
	          "path=%s reason=\"%s\" log_first=%" PRIu64 " log_last=%" PRIu64 " applied=%" PRIu64
	          " remedy=\"this node repairs it from a majority of the members; if there is no majority, restore a "
	          "backup\"",
	          replica->options.data_directory, what, state->first_index, state->last_index, applied);
	return true;
}

struct recovery_scan {
	struct arena *arena;
	struct raft_entry *entries;
	size_t count, count_max;
};

static void recovery_entry(void *argument, const struct raftlog_entry *entry)
{
	struct recovery_scan *scan = argument;
	check(scan->count < scan->count_max);
	struct raft_entry *to = &scan->entries[scan->count++];
	*to = (struct raft_entry){.term = entry->term,
	                          .size_bytes = (uint32_t)entry->payload.size,
	                          .kind = (enum raft_entry_kind)entry->kind};
	if (to->kind == RAFT_ENTRY_CONFIG)
		to->config_payload = arena_dup(scan->arena, entry->payload);
}

static enum err recovery_entries(struct replica *replica, const struct raftlog_state *state, struct arena *arena,
                                 struct raft_start *start)
{
	struct recovery_scan scan = {.arena = arena, .count_max = (size_t)(state->last_index + 1 - state->first_index)};
	scan.entries = arena_zero(arena, scan.count_max, sizeof *scan.entries);
	enum err err = raftlog_scan(replica->log, recovery_entry, &scan);
	if (err != ERR_OK)
		return err;
	start->entries = scan.entries;
	start->count = scan.count;
	start->snapshot_index = state->first_index - 1;
	start->snapshot_term = state->start_term;
	return ERR_OK;
}

/* Nothing more is applied before this node reaches a majority. But the addresses of the majority may be in entries that
 * are not applied yet: all members may have stopped at once soon after the cluster grew from one member. */
static enum err recovery_members(struct replica *replica, const struct raft_start *start)
{
	struct kv_member_list members = {.members =
	                                     arena_zero(&replica->arena, LIMIT_MEMBERS, sizeof *members.members)};
	for (size_t i = 0; i < start->count; i++) {
		uint64_t index = start->snapshot_index + 1 + i;
		const struct raft_entry *entry = &start->entries[i];
		if (entry->kind != RAFT_ENTRY_CONFIG || index <= start->applied)
			continue;
		readers_foresee(replica->readers, entry->config_payload, index);
		struct configuration configuration;
		struct bytes payload = arena_dup(&replica->arena, entry->config_payload);
		enum err err = configuration_decode(payload, &replica->arena, &configuration);
		if (err != ERR_OK)
			return err;
		for (size_t j = 0; j < configuration.fact_count; j++) {
			const struct kv_member *fact = &configuration.facts[j];
			bool has_room = members.count < LIMIT_MEMBERS ||
			                members_find(members.members, members.count, fact->id) != NULL;
			if (fact->peer_urls != NULL && has_room) /* not all facts include the address */
				members_put(&members, fact);
		}
		replica->driver->log_members_index = index;
	}
	replica->driver->log_members = members;
	return ERR_OK;
}

static const char *recovery_url_in(const struct kv_member_list *list, uint64_t id, const char *otherwise)
{
	const struct kv_member *member = members_find(list->members, list->count, id);
	return member != NULL ? member->peer_urls : otherwise;
}

/* Without a URL this node would listen where no member looks for it, and never hear from a leader. */
static enum err recovery_check_url(struct replica *replica, struct arena *arena)
{
	const struct replica_options *options = &replica->options;
	struct kv_member_list members = {0};
	if (!options->names_no_url)
		return ERR_OK;
	enum err err = replica_world_members(replica, arena, &members, NULL);
	const char *url = recovery_url_in(&members, replica->identity.member, options->listen_peer_url);
	url = recovery_url_in(&replica->driver->log_members, replica->identity.member, url);
	bool is_same = strcmp(address_of(url), address_of(options->listen_peer_url)) == 0;
	if (err != ERR_OK || members.count < 2 || url[0] == 0 || is_same)
		return err;
	log_error("peer_url_missing",
	          "path=%s given=none stored=%s reason=\"the other members connect to the stored URL\" remedy=\"set "
	          "--listen-peer-urls to %s, or to this node's new URL\"",
	          options->data_directory, url, url);
	return ERR_INVALID;
}

enum err recovery_start(struct replica *replica, const struct raftlog_state *state, struct arena *arena,
                        struct raft_start *ret_start)
{
	bool damaged = recovery_is_damaged(replica, state);
	enum err err = damaged ? ERR_OK : replica_replay(replica, state->commit_index);
	if (err != ERR_OK)
		return err;
	struct raft_start start = {
	    .now_ms = clock_steady_ms(),
	    .term = state->term,
	    .vote = state->vote,
	    .promised_ms = replica->identity.promised_ms,
	    .applied = store_applied(replica->store),
	    .damaged = damaged,
	};
	start.absent_ms = absence_ms(replica->options.data_directory, replica->identity.boot - 1, start.now_ms);
	if (start.absent_ms != 0)
		log_info("last_stop", "ago_ms=%" PRIu64, start.absent_ms);
	/* The configuration at the applied index. The log adds the later ones; earlier ones no longer matter. */
	err = store_config(replica->store, arena, &start.config_payload);
	if (err == ERR_OK && start.damaged) {
		start.snapshot_index = start.applied;
		start.snapshot_term = store_applied_term(replica->store);
	} else if (err == ERR_OK) {
		err = recovery_entries(replica, state, arena, &start);
	}
	if (err == ERR_OK)
		err = recovery_members(replica, &start);
	if (err == ERR_OK)
		err = recovery_check_url(replica, arena);
	if (err == ERR_OK)
		*ret_start = start;
	return err;
}
