/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sync/excluded.h"

#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "cli/local/except.h"
#include "cli/local/secrets.h"
#include "cli/sync/steps.h"

#define EXCLUDED_OPENSSH "-----BEGIN OPENSSH PRIVATE KEY-----"

enum { EXCLUDED_LIST_BYTES_MAX = 256 << 10 };

/* ---- the node's files ---- */

/* Those that overlap with the path of the present round. */
static struct setting_list excluded_places;
static struct arena excluded_arena;

static void excluded_add_place(const char *top, const char *place)
{
	if (place[0] != '/' || (synced_rest(top, place) == NULL && synced_rest(place, top) == NULL))
		return;
	struct setting_list *places = &excluded_places;
	places->words = arena_more(&excluded_arena, places->words, places->count, sizeof *places->words);
	places->words[places->count++] = arena_format(&excluded_arena, "%s", place);
}

/* A mount may hang, so none is asked. */
static void excluded_add_mounts(const char *top)
{
	FILE *table = setmntent("/proc/self/mounts", "re");
	for (const struct mntent *entry; table != NULL && (entry = getmntent(table)) != NULL;)
		if (strcmp(entry->mnt_type, "fuse.etcfs") == 0)
			excluded_add_place(top, entry->mnt_dir);
	if (table != NULL)
		endmntent(table);
}

/* The list of mountd/config/secret_files.h. An older daemon has none, but secrets_find() still
 * recognizes its data directory. */
static void excluded_add_node(const struct synced *synced, const char *data_directory)
{
	AUTO_ARENA struct arena arena = {0};
	char real[PATH_MAX];
	struct bytes list;
	if (realpath(data_directory, real) == NULL ||
	    file_read(arena_format(&arena, "%s/own.files", real), EXCLUDED_LIST_BYTES_MAX, &arena, &list) != ERR_OK)
		return;
	excluded_add_place(synced->path, real);
	char *rest = arena_format(&arena, "%s", arena_dup_string(&arena, list));
	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const char *kind = strsep(&line, " ");
		if (line != NULL && (strcmp(kind, "node") == 0 || synced_is_outside_etc(synced)))
			excluded_add_place(synced->path, line);
	}
}

enum err excluded_find_places(const struct round *round, struct problem *ret_problem)
{
	const char *top = round->synced->path;
	arena_fini(&excluded_arena);
	excluded_arena = (struct arena){0};
	excluded_places = (struct setting_list){0};
	excluded_add_mounts(top);
	excluded_add_node(round->synced, client_data_directory(round->invocation, &excluded_arena));
	for (size_t at = 0; at < excluded_places.count; at++)
		if (synced_rest(excluded_places.words[at], top) != NULL)
			return problem_set(ret_problem,
			                   "it cannot be synced, because %s belongs to this machine's etcfsd",
			                   excluded_places.words[at]);
	return ERR_OK;
}

bool excluded_has_place(const char *path)
{
	for (size_t at = 0; at < excluded_places.count; at++)
		if (strcmp(excluded_places.words[at], path) == 0)
			return true;
	return false;
}

/* ---- private keys ---- */

static bool excluded_has_public_key(const char *path, struct owners *owners)
{
	AUTO_ARENA struct arena arena = {0};
	struct disk_file file;
	return disk_read_path(arena_format(&arena, "%s.pub", path), owners, &arena, &file) == 0 &&
	       (bytes_have_prefix(file.content, BYTES_LITERAL("ssh-")) ||
	        bytes_have_prefix(file.content, BYTES_LITERAL("ecdsa-sha2-")));
}

/* In the older PEM format, an SSH key looks like that of a TLS certificate. Only its surroundings tell them apart. */
static bool excluded_is_ssh_key(const char *path, struct bytes content, struct owners *owners)
{
	AUTO_ARENA struct arena arena = {0};
	const char *text = arena_dup_string(&arena, content);
	if (strstr(text, EXCLUDED_OPENSSH "\n") != NULL || strstr(text, EXCLUDED_OPENSSH "\r") != NULL ||
	    bytes_have_prefix(content, BYTES_LITERAL("PuTTY-User-Key-File-")))
		return true;
	return strstr(text, " PRIVATE KEY-----") != NULL &&
	       (strstr(path, "/.ssh/") != NULL || strncmp(strrchr(path, '/'), "/id_", strlen("/id_")) == 0 ||
	        excluded_has_public_key(path, owners));
}

/* If a renamed key were left out, the other machines would only delete it under its old name. */
static bool excluded_is_published(const struct names *names, const struct name *name)
{
	for (size_t at = 0; at < names->count; at++)
		if (version_has_content_of(&names->all[at]->at[SIDE_CLUSTER].version, &name->at[SIDE_LOCAL].version))
			return true;
	return false;
}

/* NULL: it is no secret. An SSH key that the cluster already has was put there on purpose, and can be replaced. */
static const char *excluded_find_secret(struct round *round, struct secrets *secrets, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = name_path(name, round->synced->path, &arena);
	const struct walk_file walked = {.path = path, .stat.st_mode = name->at[SIDE_LOCAL].version.mode};
	const char *reason = secrets_find(secrets, &walked);
	struct disk_file file;
	struct bytes published;
	if (reason != NULL)
		return reason[0] != '\0' ? reason : "its directory contains secrets";
	if (disk_read_path(path, &round->owners, &arena, &file) != 0 ||
	    !excluded_is_ssh_key(path, file.content, &round->owners) ||
	    excluded_is_published(&round->state.names, name))
		return NULL;
	bool is_known = steps_read(round, name, SIDE_CLUSTER, &arena, &published, &(struct problem){0}) == ERR_OK &&
	                excluded_is_ssh_key(path, published, &round->owners);
	return is_known ? NULL : "it contains an SSH private key";
}

/* On another machine, it would replace the public half of a different key. */
static bool excluded_is_public_half(const struct names *names, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *dot = strrchr(name->text, '.');
	if (dot == NULL || strcmp(dot, ".pub") != 0)
		return false;
	const struct name *key = names_find(names, arena_format(&arena, "%.*s", (int)(dot - name->text), name->text));
	return key != NULL && key->is_ignored;
}

/* A synced file into which somebody pastes a key must keep getting the cluster's changes: one may be a revocation. */
static bool excluded_is_only_here(const struct name *name)
{
	return name->base.mode == 0 && !name_exists(name, SIDE_CLUSTER) && name_exists(name, SIDE_LOCAL);
}

enum err excluded_ignore_secrets(struct round *round, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	const struct names *names = &round->state.names;
	if (!synced_is_outside_etc(round->synced))
		return ERR_OK;
	for (size_t at = 0; at < names->count; at++)
		names->all[at]->is_ignored = false;
	if (!names_have(names, excluded_is_only_here))
		return ERR_OK;
	struct secrets secrets = secrets_of_machine(round->invocation, &arena);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		const char *reason = excluded_is_only_here(name) ? excluded_find_secret(round, &secrets, name) : NULL;
		name->is_ignored =
		    reason != NULL || (excluded_is_only_here(name) && excluded_is_public_half(names, name));
		if (reason == NULL || round->phase < PHASE_LOCAL_LISTED)
			continue;
		if (name->parent == NULL)
			return problem_set(ret_problem, "it cannot be synced, because %s", reason);
		if (round->cluster->warning == NULL)
			round->cluster->warning = arena_format(
			    &round->arena,
			    "%s is not synced, because %s; to silence this warning, exclude it with --except",
			    round_show(round, name, &arena), reason);
	}
	return ERR_OK;
}

void excluded_hold_secrets(struct round *round)
{
	AUTO_ARENA struct arena arena = {0};
	const struct names *names = &round->state.names;
	struct secrets secrets = secrets_of_machine(round->invocation, &arena);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		bool is_sent = name->step == STEP_SEND && name_exists(name, SIDE_LOCAL);
		const char *reason = is_sent ? excluded_find_secret(round, &secrets, name) : NULL;
		if (reason != NULL)
			name_hold_for(
			    name, REASON_ERROR,
			    arena_format(
			        &round->arena,
			        "%s, which every member could read if published; exclude the file with --except",
			        reason));
	}
}

/* ---- patterns that look like lists ---- */

static bool excluded_matches_any(struct setting_list patterns, const char *path, const char *top)
{
	for (size_t at = 0; at < patterns.count; at++)
		if (except_matches(patterns.words[at], path, path + strlen(top)))
			return true;
	return false;
}

/* Changes and deletions of the cluster's files are never affected, so no revocation is. */
const char *excluded_find_list(const struct synced *synced, const struct name *name)
{
	AUTO_ARENA struct arena arena = {0};
	if (synced_is_users(synced) || name_exists(name, SIDE_CLUSTER) || !name_exists(name, SIDE_LOCAL) ||
	    name_is_directory(name) || name->lists_revoked)
		return NULL;
	for (size_t at = 0; at < synced->except_count; at++) {
		const struct setting_list parts = except_split(synced->except[at], synced->path, &arena);
		for (const struct name *above = name; parts.count != 0 && above->parent != NULL; above = above->parent)
			if (excluded_matches_any(parts, name_path(above, synced->path, &arena), synced->path))
				return synced->except[at];
	}
	return NULL;
}

bool excluded_hold_listed(struct round *round, struct name *name)
{
	const char *pattern = excluded_find_list(round->synced, name);
	if (pattern != NULL)
		name_hold(name,
		          arena_format(&round->arena,
		                       "--except %s was probably meant to exclude it, but is matched as one "
		                       "pattern; run 'etcfs sync add' again with a separate --except for each pattern",
		                       synced_quote(pattern, &round->arena)));
	return pattern != NULL;
}
