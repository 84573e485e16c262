/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/has_run.h"

#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/has_run.h"
#include "base/on_disk.h"
#include "base/owner.h"
#include "base/proto.h"
#include "mountd/config/doubts.pb-c.h"

enum { HAS_RUN_BYTES_MAX = 16384, HAS_RUN_MODE = 0600 };

static const char *has_run_next_to(const char *path, struct arena *arena)
{
	if (path == NULL)
		return NULL;
	const char *name = basename(arena_format(arena, "%s", path));
	return arena_format(arena, "%s/%s." HAS_RUN_FILE, dirname(arena_format(arena, "%s", path)), name);
}

/* With --mount /etc, the configuration file is in a directory that the mount covers. */
static bool has_run_is_covered(const struct config *config, const char *directory)
{
	const char *mount = config->mount_point;
	size_t size = mount != NULL ? strlen(mount) : 0;
	while (size > 0 && mount[size - 1] == '/')
		size--;
	return size > 0 && strncmp(directory, mount, size) == 0 && (directory[size] == '\0' || directory[size] == '/');
}

/* The first place that has a mark, or could get one. In a container, most are read-only. */
const char *has_run_path(const struct config *config, struct arena *arena)
{
	const char *const paths[] = {
	    config->certificates != NULL ? arena_format(arena, "%s/" HAS_RUN_FILE, config->certificates) : NULL,
	    has_run_next_to(config->config_file, arena),
	    has_run_next_to(config->data_directory, arena),
	};
	for (size_t at = 0; at < sizeof paths / sizeof *paths; at++) {
		if (paths[at] == NULL)
			continue;
		const char *directory = dirname(arena_format(arena, "%s", paths[at]));
		if (has_run_is_covered(config, directory) || !path_is_on_disk(arena_format(arena, "%s/.", directory)))
			continue;
		/* In a directory such as /tmp, another user could keep the node from starting. */
		if (!owner_is_foreign(paths[at]) && (access(paths[at], F_OK) == 0 || access(directory, W_OK) == 0))
			return paths[at];
	}
	return NULL;
}

/* The lines `restore`, `join` and `replace` usually stay in the configuration file. They have done their work, and must
 * not bring back an old backup, or make the member replace itself, whenever the disk is missing. */
static ProtobufCBinaryData has_run_standing(const char *value, bool is_in_file)
{
	return proto_data(bytes_of_string(value != NULL && is_in_file ? value : ""));
}

static bool has_run_is_new_order(const char *value, bool is_in_file, ProtobufCBinaryData standing)
{
	return value != NULL && (!is_in_file || !bytes_equal(proto_bytes(standing), bytes_of_string(value)));
}

static bool has_run_has_order(const struct config *config)
{
	return config->restore.file != NULL || config->join_url != NULL;
}

static bool has_run_forbids(const struct config *config, struct bytes packed)
{
	Config__HasRun *mark = config__has_run__unpack(NULL, packed.size, packed.data);
	if (mark == NULL)
		return !has_run_has_order(config);
	bool is_ours = mark->name[0] == '\0' || strcmp(mark->name, config->name) == 0;
	bool is_told = has_run_is_new_order(config->restore.file, config->restore_is_in_file, mark->restore) ||
	               has_run_is_new_order(config->join_url, config->join_is_in_file, mark->join) ||
	               has_run_is_new_order(config->replace, config->replace_is_in_file, mark->replace);
	config__has_run__free_unpacked(mark, NULL);
	return is_ours && !is_told;
}

/* What shows that the node has run, and must be removed before it may start empty. NULL: there is nothing. */
static const char *has_run_evidence(const struct config *config, struct arena *arena)
{
	struct bytes packed = BYTES_NONE;
	const char *path = has_run_path(config, arena);
	if (path != NULL && file_read(path, HAS_RUN_BYTES_MAX, arena, &packed) != ERR_NOT_FOUND &&
	    has_run_forbids(config, packed))
		return path;
	/* A node with nothing but flags has its mark next to its data, and so perhaps on the missing disk. */
	bool has_only_flags = config->certificates == NULL && config->config_file == NULL;
	bool has_copy = config->copy_directory != NULL &&
	                access(arena_format(arena, "%s/files", config->copy_directory), F_OK) == 0;
	return has_only_flags && has_copy && !has_run_has_order(config) ? config->copy_directory : NULL;
}

enum err has_run_check(const struct config *config, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	if (config->is_observer || config->cluster_exists || config_holds_node(config->data_directory))
		return ERR_OK;
	if (access(arena_format(&arena, "%s/store", config->data_directory), F_OK) == 0)
		return ERR_OK; /* The directory is damaged, and opening it gives the better message. */
	const char *evidence = has_run_evidence(config, &arena);
	if (evidence == NULL)
		return ERR_OK;
	const char *plan = config->restore.file != NULL ? "repeat the last restore"
	                   : config->join_url != NULL   ? "join the cluster again"
	                                                : "start a new, empty cluster";
	return problem_of(ERR_NOT_FOUND, ret_problem,
	                  "this node has run before, but its data directory %s has no data; mount its disk. If the "
	                  "data is lost, replace this member or restore a backup (see docs/recovery.md). To %s "
	                  "instead, remove %s",
	                  config->data_directory, plan, evidence);
}

void has_run_record(const struct config *config)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = config->is_observer ? NULL : has_run_path(config, &arena);
	if (path == NULL)
		return;
	Config__HasRun mark = CONFIG__HAS_RUN__INIT;
	mark.name = (char *)config->name;
	mark.restore = has_run_standing(config->restore.file, config->restore_is_in_file);
	mark.join = has_run_standing(config->join_url, config->join_is_in_file);
	mark.replace = has_run_standing(config->replace, config->replace_is_in_file);
	uint8_t *room = arena_take(&arena, config__has_run__get_packed_size(&mark));
	struct bytes packed = bytes_of(room, config__has_run__pack(&mark, room)), before;
	if (file_read(path, HAS_RUN_BYTES_MAX, &arena, &before) == ERR_OK && bytes_equal(before, packed))
		return;
	enum err err = file_replace(path, packed, HAS_RUN_MODE);
	(void)err; /* logged; the next start tries again */
}
