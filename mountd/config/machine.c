/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the configuration against this machine, before anything is created or changed. */
#include "mountd/config/config.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/file.h"
#include "base/label.h"
#include "base/log.h"
#include "mountd/config/has_run.h"

enum {
	MACHINE_SETTING_BYTES_MAX = 64,
	MACHINE_FUSE_TIMER_S = 15, /* Linux, fs/fuse: FUSE_TIMEOUT_TIMER_FREQ */
};

static const char *machine_parent(const char *path, struct arena *arena)
{
	return dirname(arena_dup_string(arena, bytes_of_string(path))); /* dirname() changes its argument */
}

static enum err machine_check_parent(const struct config *config, struct arena *arena, struct problem *problem)
{
	struct stat status;
	const char *parent = machine_parent(config->data_directory, arena);
	if (stat(config->data_directory, &status) == 0) {
		if (S_ISDIR(status.st_mode))
			return ERR_OK;
		return problem_set(problem, "--data-dir %s is not a directory", config->data_directory);
	}
	if (stat(parent, &status) == 0 && S_ISDIR(status.st_mode))
		return ERR_OK;
	return problem_of(ERR_NOT_FOUND, problem,
	                  "--data-dir %s: %s does not exist; create it first, or choose another directory",
	                  config->data_directory, parent);
}

/* The real path with a final slash. Parts that do not exist yet stay as they are. NULL: no working directory. */
static const char *machine_real_path(const char *path, struct arena *arena)
{
	char real[PATH_MAX];
	const char *rest = "";
	while (realpath(path, real) == NULL) {
		const char *parent = machine_parent(path, arena);
		if (strcmp(parent, path) == 0)
			return NULL;
		rest = arena_format(arena, "%s/%s", basename(arena_dup_string(arena, bytes_of_string(path))), rest);
		path = parent;
	}
	return arena_format(arena, "%s/%s", strcmp(real, "/") != 0 ? real : "", rest);
}

static bool machine_contains(const char *outer, const char *inner)
{
	return strncmp(outer, inner, strlen(outer)) == 0;
}

/* A node with its data in its own mount would wait for itself. */
static enum err machine_check_nesting(const struct config *config, struct arena *arena, struct problem *problem)
{
	if (config->mount_point == NULL)
		return ERR_OK;
	const char *data = machine_real_path(config->data_directory, arena);
	const char *mount = machine_real_path(config->mount_point, arena);
	if (data == NULL || mount == NULL || !machine_contains(mount, data))
		return ERR_OK;
	return problem_set(problem, "--data-dir %s is inside --mount %s; choose a directory outside the mount",
	                   config->data_directory, config->mount_point);
}

static bool machine_directory_has_entries(const char *path)
{
	AUTO_DIRECTORY DIR *directory = opendir(path);
	if (directory == NULL)
		return errno == EACCES; /* there is a file; the error comes when it is opened */
	return directory_next_used(directory) != NULL;
}

void config_find_data(struct config *config, struct arena *arena)
{
	if (config->former_directory == NULL || config->former_directory[0] == '\0' ||
	    machine_directory_has_entries(config->data_directory) ||
	    !machine_directory_has_entries(config->former_directory))
		return;
	log_warn("data_directory_misnamed",
	         "path=\"%s\" meant=\"%s\" reason=\"version 0.1.0 misread the setting, and the data is there\" "
	         "remedy=\"stop this node, and rename the directory\"",
	         config->former_directory, config->data_directory);
	config_set_directory(config, config->former_directory, arena);
}

bool config_holds_node(const char *data_directory)
{
	AUTO_ARENA struct arena arena = {0};
	return access(arena_format(&arena, "%s/identity", data_directory), F_OK) == 0 ||
	       access(arena_format(&arena, "%s/observer", data_directory), F_OK) == 0;
}

/* 0: the limit is not set, or this kernel does not have the setting (before Linux 6.15). */
static uint64_t machine_fuse_setting(const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	const char *path = arena_format(&arena, "/proc/sys/fs/fuse/%s", name);
	struct bytes text;
	enum err err = file_read(path, MACHINE_SETTING_BYTES_MAX, &arena, &text);
	return err == ERR_OK ? strtoull(arena_dup_string(&arena, text), NULL, 10) : 0;
}

/*
 * The kernel ends the whole mount if a request takes longer. Source: Linux, fs/fuse: init_server_timeout(): the default
 * if the server sets no limit, and never more than the maximum, but at least one period of the timer, 15 s. The kernel
 * counts from before the request is read, so a quarter of the time is left as a reserve.
 */
void config_ask_kernel(struct config *config, struct arena *arena)
{
	uint64_t usual_s = machine_fuse_setting("default_request_timeout"),
	         most_s = machine_fuse_setting("max_request_timeout");
	const char *name = most_s != 0 && (usual_s == 0 || most_s <= usual_s) ? "max" : "default";
	uint64_t limit_s = usual_s == 0 || (most_s != 0 && most_s < usual_s) ? most_s : usual_s;
	if (config->mount_point == NULL || limit_s == 0)
		return;
	limit_s = limit_s < MACHINE_FUSE_TIMER_S ? MACHINE_FUSE_TIMER_S : limit_s;
	config->request_limit_ms = limit_s * 1000 / 4 * 3;
	const char *warning = arena_format(arena,
	                                   "fs.fuse.%s_request_timeout is set, so waiting for a file lock fails with "
	                                   "ENOLCK after %llu s; set this sysctl to 0 and remount",
	                                   name, (unsigned long long)config->request_limit_ms / 1000);
	config_add_warning(config, warning, arena);
	log_warn("requests_limited", "seconds=%llu consequence=\"%s\"", (unsigned long long)limit_s, warning);
}

/* Each line would be a change of the mount, which makes a line. */
static enum err machine_check_audit_log(const struct config *config, struct arena *arena, struct problem *problem)
{
	if (config->audit_log == NULL || config->audit_journal != NULL)
		return ERR_OK;
	const char *file = machine_real_path(config->audit_log, arena);
	const char *mount = config->mount_point != NULL ? machine_real_path(config->mount_point, arena) : NULL;
	if (file == NULL || access(machine_parent(config->audit_log, arena), F_OK) != 0)
		return problem_of(ERR_NOT_FOUND, problem,
		                  "--audit-log %s: %s does not exist; create it first, or choose another directory",
		                  config->audit_log, machine_parent(config->audit_log, arena));
	if (mount == NULL || !machine_contains(mount, file))
		return ERR_OK;
	return problem_set(problem, "--audit-log %s is inside --mount %s; choose a file outside the mount",
	                   config->audit_log, config->mount_point);
}

/* An operator who replaces the data directory must not lose what is there with it. A missing directory is no problem
 * here: its disk may come later, and the node serves without it. */
static enum err machine_check_outside(const struct config *config, const char *flag, const char *path,
                                      struct arena *arena, struct problem *problem)
{
	const struct {
		const char *flag, *path;
	} others[] = {{"--mount", config->mount_point}, {"--data-dir", config->data_directory}};
	const char *inner = path != NULL ? machine_real_path(path, arena) : NULL;
	for (size_t at = 0; at < sizeof others / sizeof *others && inner != NULL; at++) {
		const char *other = others[at].path != NULL ? machine_real_path(others[at].path, arena) : NULL;
		if (other != NULL && machine_contains(other, inner))
			return problem_set(problem, "%s %s is inside %s %s; choose a directory on another disk", flag,
			                   path, others[at].flag, others[at].path);
	}
	return ERR_OK;
}

static enum err machine_check_copy(const struct config *config, struct arena *arena, struct problem *problem)
{
	if (config->copy_directory != NULL && geteuid() != 0)
		return problem_set(problem, "--copy-to %s: only root can preserve file ownership; run etcfsd as root",
		                   config->copy_directory);
	if (config->copy_is_in_data)
		return ERR_OK;
	return machine_check_outside(config, "--copy-to", config->copy_directory, arena, problem);
}

static enum err machine_check_context(const struct config *config, struct problem *problem)
{
	if (config->selinux_context != NULL && geteuid() != 0 && label_is_enabled())
		return problem_set(problem, "--selinux-context: only root can label the mount; run etcfsd as root");
	return ERR_OK;
}

/* The mount hides a file below it. And while a node restarts, calls to its mount wait for it, its own ones, too. */
static enum err machine_check_certificates(const struct config *config, const struct tls_options *tls,
                                           struct arena *arena, struct problem *problem)
{
	const char *const files[] = {tls->cert_file, tls->key_file, tls->ca_file, tls->crl_file};
	const char *mount = config->mount_point != NULL ? machine_real_path(config->mount_point, arena) : NULL;
	for (size_t at = 0; at < sizeof files / sizeof *files && mount != NULL; at++) {
		const char *file = files[at] != NULL ? machine_real_path(files[at], arena) : NULL;
		if (file != NULL && machine_contains(mount, file))
			return problem_set(problem,
			                   "the certificate file %s is inside --mount %s; move it outside the mount",
			                   files[at], config->mount_point);
	}
	return ERR_OK;
}

/* The same holds for the other files that a start reads or creates. */
static enum err machine_check_files(const struct config *config, struct arena *arena, struct problem *problem)
{
	const char *files[3 + CONFIG_CLIENT_URLS_MAX] = {config->backup_passphrase_file, config->token_key.public_file,
	                                                 config->token_key.private_file};
	const char *mount = config->mount_point != NULL ? machine_real_path(config->mount_point, arena) : NULL;
	memcpy(files + 3, config->client_sockets, sizeof config->client_sockets);
	for (size_t at = 0; at < sizeof files / sizeof *files && mount != NULL; at++) {
		const char *file = files[at] != NULL ? machine_real_path(files[at], arena) : NULL;
		if (file != NULL && machine_contains(mount, file))
			return problem_set(problem, "%s is inside --mount %s; move it outside the mount", files[at],
			                   config->mount_point);
	}
	return ERR_OK;
}

static bool machine_lacks(const char *file)
{
	struct stat status;
	if (file == NULL)
		return false;
	return stat(file, &status) == 0 ? S_ISREG(status.st_mode) && status.st_size == 0 : errno != EACCES;
}

static bool machine_lacks_certificate(const struct tls_options *tls)
{
	return machine_lacks(tls->cert_file) || machine_lacks(tls->key_file) || machine_lacks(tls->ca_file) ||
	       (!tls->crl_is_optional && machine_lacks(tls->crl_file));
}

bool config_lacks_file(const struct config *config)
{
	return (config->has_tls_port && machine_lacks_certificate(&config->tls)) ||
	       (config->has_feed && machine_lacks_certificate(&config->feed_tls)) ||
	       machine_lacks_certificate(&config->peer_tls) || machine_lacks(config->token_key.public_file) ||
	       machine_lacks(config->token_key.private_file) || machine_lacks(config->backup_passphrase_file);
}

/* Somebody has put etcfsd in the place of etcd. An API server that found the store empty would end all its pods. */
static enum err machine_check_etcd_data(const struct config *config, struct arena *arena, struct problem *problem)
{
	if (config->restore.file != NULL || config_holds_node(config->data_directory) ||
	    (access(arena_format(arena, "%s/member/snap", config->data_directory), F_OK) != 0 &&
	     access(arena_format(arena, "%s/member/wal", config->data_directory), F_OK) != 0))
		return ERR_OK;
	if (config->join_url != NULL || config->cluster_exists || config->is_observer)
		return problem_set(problem,
		                   "--data-dir %s contains etcd data, which this node would ignore; to migrate, start "
		                   "one node with --restore and an etcd snapshot. On this node, move %s/member "
		                   "elsewhere or choose another directory",
		                   config->data_directory, config->data_directory);
	return problem_set(problem,
	                   "--data-dir %s contains etcd data, but this node would start empty; to migrate, use "
	                   "--restore with an etcd snapshot, or else choose another directory",
	                   config->data_directory);
}

enum err config_check_machine(const struct config *config, struct arena *arena, struct problem *ret_problem)
{
	enum err err = has_run_check(config, ret_problem);
	if (err == ERR_OK)
		err = machine_check_parent(config, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_nesting(config, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_etcd_data(config, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_audit_log(config, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_outside(config, "--backup-dir", config->backup_directory, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_copy(config, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_context(config, ret_problem);
	if (err == ERR_OK)
		err = machine_check_files(config, arena, ret_problem);
	if (err == ERR_OK && config->has_tls_port)
		err = machine_check_certificates(config, &config->tls, arena, ret_problem);
	if (err == ERR_OK)
		err = machine_check_certificates(config, &config->peer_tls, arena, ret_problem);
	if (err == ERR_OK && config->has_feed)
		err = machine_check_certificates(config, &config->feed_tls, arena, ret_problem);
	if (err != ERR_OK || !config->must_exist || config->cluster_exists ||
	    machine_directory_has_entries(config->data_directory))
		return err;
	return problem_set(
	    ret_problem,
	    "--initial-cluster-state is 'existing', but --data-dir %s contains no node data; to add this node to a "
	    "running cluster, use --join URL instead, or list the other members in --initial-cluster. If no other "
	    "member is left, remove --initial-cluster-state, and restore a backup with --restore FILE",
	    config->data_directory);
}
