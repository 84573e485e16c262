/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/setup_machine.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/has_run.h"
#include "base/key_directory.h"
#include "base/memory.h"
#include "base/mount_table.h"
#include "base/path.h"

#define SETUP_RECORD "setup-record"

const char *setup_path(const struct setup_machine *machine, const char *path, struct arena *arena)
{
	return arena_format(arena, "%s%s", machine->root, path);
}

static bool file_exists(const char *path)
{
	struct stat status;
	return lstat(path, &status) == 0;
}

bool setup_machine_is_set_up(const struct setup_machine *machine)
{
	AUTO_ARENA struct arena arena = {0};
	return file_exists(setup_path(machine, machine->config_file, &arena));
}

/* ---- the record ---- */

static enum err record_write(const char *directory, const struct setup_file *file, struct arena *arena,
                             struct problem *problem)
{
	struct bytes options = file->parts[SETUP_PART_OPTIONS], certificate = file->parts[SETUP_PART_CERT];
	const char *text = arena_format(
	    arena,
	    "# etcfs setup uses this record to recognize a repeated command. The daemon does not read it.\n%.*s%.*s",
	    (int)options.size, (const char *)options.data, (int)certificate.size, (const char *)certificate.data);
	return setup_write(arena_format(arena, "%s/" SETUP_RECORD, directory), bytes_of_string(text), 0644, problem);
}

bool setup_machine_read_record(const struct setup_machine *machine, const struct setup_node *node, struct arena *arena,
                               struct setup_record *ret_record)
{
	const char *path = arena_format(arena, "%s%s/" SETUP_RECORD, machine->root, node->certificates);
	struct problem ignored;
	struct bytes text;
	if (access(path, R_OK) != 0 || file_read(path, SETUP_CONFIG_BYTES_MAX, arena, &text) != ERR_OK)
		return false;
	const char *options = arena_dup_string(arena, text), *certificate = strstr(options, "\n-----BEGIN ");
	if (certificate == NULL || setup_node_read(bytes_of(options, (size_t)(certificate - options)), path, arena,
	                                           &ret_record->node, &ignored) != ERR_OK)
		return false;
	ret_record->certificate = bytes_of_string(certificate + 1);
	return true;
}

/* Whether the certificate directory is empty, or was left by an interrupted setup of the same node. */
static bool certificates_are_free(const struct setup_machine *machine, const struct setup_node *node,
                                  struct arena *arena)
{
	struct setup_record record;
	if (setup_machine_read_record(machine, node, arena, &record))
		return strcmp(setup_node_text(&record.node, arena), setup_node_text(node, arena)) == 0;
	AUTO_DIRECTORY DIR *directory = opendir(setup_path(machine, node->certificates, arena));
	if (directory == NULL)
		return errno == ENOENT;
	const char *name = directory_next_used(directory);
	return name == NULL || (strcmp(name, SETUP_RECORD ".new") == 0 && directory_next_used(directory) == NULL);
}

/* ---- checks ---- */

/* False, too, if there is something else than a directory. A new disk has only lost+found. */
static bool directory_is_empty(const char *path)
{
	AUTO_DIRECTORY DIR *directory = opendir(path);
	return directory != NULL ? directory_next_used(directory) == NULL : errno == ENOENT;
}

/* The kernel answers statvfs(3) from no cache. */
static bool mount_is_dead(const char *path)
{
	struct statvfs status;
	return statvfs(path, &status) != 0 && (errno == ENOTCONN || errno == ECONNABORTED);
}

const char *setup_machine_way_back(const struct setup_machine *machine, struct arena *arena)
{
	const char *config = setup_path(machine, machine->config_file, arena),
	           *certificates = setup_path(machine, SETUP_CERTIFICATES, arena),
	           *data = setup_path(machine, SETUP_DATA_DIRECTORY, arena);
	if (!directory_is_empty(data) || access(arena_format(arena, "%s/" HAS_RUN_FILE, certificates), F_OK) == 0)
		return arena_format(arena, "stop etcfsd, and move %s, %s and %s out of the way", config, certificates,
		                    data);
	return arena_format(arena, "run 'rm -r %s %s' (the daemon has never run here, so no data is lost)", config,
	                    certificates);
}

enum err setup_machine_check(const struct setup_machine *machine, const struct setup_node *node, struct arena *arena,
                             struct problem *ret_problem)
{
	const char *certificates = setup_path(machine, node->certificates, arena),
	           *data = setup_path(machine, node->data_directory, arena),
	           *mount = setup_path(machine, node->mount, arena);
	if (!directory_is_empty(data))
		return problem_set(ret_problem,
		                   "%s already contains a node's data; start etcfsd with its previous options, or move "
		                   "this directory out of the way",
		                   data);
	if (!certificates_are_free(machine, node, arena))
		return problem_set(ret_problem,
		                   "%s already exists. If it is left over from an earlier setup, remove it with 'rm -r "
		                   "%s'; otherwise configure etcfsd by hand",
		                   certificates, certificates);
	if (mount_is_dead(mount))
		return problem_set(
		    ret_problem,
		    "%s is a stale mount left by a daemon that has exited; run 'umount -l %s' to remove it", mount,
		    mount);
	/* A daemon that stops leaves its local copy at the mount point, and the next daemon replaces it. */
	AUTO_FREE char *real = realpath(mount, NULL);
	if (!directory_is_empty(mount) && (real == NULL || !mount_shows_copy(real)))
		return problem_set(ret_problem,
		                   "the mount point %s is not an empty directory, so mounting would hide its contents; "
		                   "choose another mount point with --mount",
		                   mount);
	return ERR_OK;
}

/* ---- writing ---- */

enum err setup_make_directory(const char *path, unsigned mode, struct problem *ret_problem)
{
	AUTO_ARENA struct arena arena = {0};
	char *part = arena_dup_string(&arena, bytes_of_string(path));
	/* Services must be able to reach the mount, even if root's umask is 077. */
	mode_t mask = umask(0);
	for (char *slash = strchr(part + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		path_make_directory(part, 0755); /* if this fails, so does the last one */
		*slash = '/';
	}
	bool exists = path_make_directory(path, mode) || errno == EEXIST;
	umask(mask);
	return exists ? ERR_OK : problem_set(ret_problem, "cannot create %s: %s", path, path_strerror(errno));
}

static enum err machine_write_certificates(const char *directory, const struct setup_file *file, struct arena *arena,
                                           struct problem *problem)
{
	unlink(arena_format(arena, "%s/" HAS_RUN_FILE, directory)); /* The node is set up anew. */
	enum err err = setup_make_directory(directory, 0700, problem);
	if (err == ERR_OK)
		err = record_write(directory, file, arena, problem);
	if (err == ERR_OK)
		key_directory_hide(directory);
	for (enum setup_part part = SETUP_PART_CA; part < SETUP_PARTS && err == ERR_OK; part++) {
		const char *path = arena_format(arena, "%s/%s", directory, setup_part_name(part));
		if (file->parts[part].size > 0)
			err = setup_write(path, file->parts[part], part == SETUP_PART_KEY ? 0600 : 0644, problem);
	}
	return err;
}

static void machine_remove_certificates(const char *directory, struct arena *arena)
{
	for (enum setup_part part = SETUP_PART_CA; part < SETUP_PARTS; part++)
		unlink(arena_format(arena, "%s/%s", directory, setup_part_name(part)));
	unlink(arena_format(arena, "%s/" KEY_DIRECTORY_IGNORE_FILE, directory));
	unlink(arena_format(arena, "%s/" SETUP_RECORD, directory));
	rmdir(directory);
}

enum err setup_machine_install(const struct setup_machine *machine, const struct setup_file *file, struct arena *arena,
                               struct problem *ret_problem)
{
	const char *certificates = setup_path(machine, file->node.certificates, arena),
	           *config = setup_path(machine, machine->config_file, arena),
	           *folder = arena_dup_string(arena, bytes_of(config, (size_t)(strrchr(config, '/') - config)));
	enum err err = machine_write_certificates(certificates, file, arena, ret_problem);
	if (err == ERR_OK)
		err = setup_make_directory(setup_path(machine, file->node.mount, arena), 0755, ret_problem);
	if (err == ERR_OK)
		err = setup_make_directory(folder, 0755, ret_problem);
	if (err == ERR_OK)
		err = setup_write(config, file->parts[SETUP_PART_OPTIONS], 0644, ret_problem);
	if (err != ERR_OK)
		machine_remove_certificates(certificates, arena);
	return err;
}
