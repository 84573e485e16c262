/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/secret_files.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>

#include "base/file.h"
#include "mountd/config/has_run.h"
#include "store/backup/backup.h"

/* The name as it is, and where it leads. The mount point is not followed, because nobody serves the mount yet. The
 * backup directory is not looked at, because its disk may hang. */
static const char *own_files_describe(const struct config *config, const char *kind, const char *path,
                                      struct arena *arena)
{
	char real[PATH_MAX];
	if (path != NULL && path == config->backup_directory) {
		size_t size = strlen(path);
		return arena_format(arena, "%s %.*s\n", kind, (int)size - (size > 1 && path[size - 1] == '/'), path);
	}
	if (path == NULL || realpath(dirname(arena_format(arena, "%s", path)), real) == NULL)
		return "";
	const char *line = arena_format(arena, "%s %s/%s\n", kind, real[1] != '\0' ? real : "",
	                                basename(arena_format(arena, "%s", path)));
	bool is_found = path != config->mount_point && realpath(path, real) != NULL;
	return is_found ? arena_format(arena, "%s%s %s\n", line, kind, real) : line;
}

/* Revocation lists are left out, because sync is a good way to distribute them. */
static void own_files_write(const struct config *config, const struct tls_options *peers)
{
	AUTO_ARENA struct arena arena = {0};
	const struct {
		const char *kind, *path;
	} files[] = {
	    {"node", config->config_file},
	    {"node", has_run_path(config, &arena)},
	    {"node", config->mount_point},
	    {"node", config->copy_directory},
	    {"node", config->backup_directory},
	    {"credential", config->backup_passphrase_file},
	    {"credential", config->token_key.private_file},
	    {"credential", config->tls.cert_file},
	    {"credential", config->tls.key_file},
	    {"credential", config->tls.ca_file},
	    {"credential", peers->cert_file},
	    {"credential", peers->key_file},
	    {"credential", peers->ca_file},
	};
	const char *text = "";
	for (size_t at = 0; at < sizeof files / sizeof *files; at++)
		text = arena_format(&arena, "%s%s", text,
		                    own_files_describe(config, files[at].kind, files[at].path, &arena));
	enum err err =
	    file_replace(arena_format(&arena, "%s/own.files", config->data_directory), bytes_of_string(text), 0600);
	(void)err; /* logged */
}

void secret_files_write(const struct config *config)
{
	AUTO_ARENA struct arena arena = {0};
	const struct tls_options *peers = config->has_feed ? &config->feed_tls : &config->peer_tls;
	const struct {
		const char *option, *path;
	} files[] = {
	    {"--key-file", config->tls.key_file},
	    {"--trusted-ca-file", config->tls.ca_file},
	    {"--peer-key-file", peers->key_file},
	    {"--peer-trusted-ca-file", peers->ca_file},
	    {"--auth-token", config->token_key.private_file},
	    {"--backup-passphrase-file", config->backup_passphrase_file},
	    {"--restore-passphrase-file", config->restore.passphrase_file},
	    {"--restore-key-file", config->restore.server != NULL ? config->restore.server->key_file : NULL},
	};
	char here[PATH_MAX];
	const char *text = "", *base = realpath(".", here) != NULL ? arena_format(&arena, "%s/", here) : "";
	for (size_t at = 0; at < sizeof files / sizeof *files; at++)
		if (files[at].path != NULL)
			text = arena_format(&arena, "%s%s %s%s\n", text, files[at].option,
			                    files[at].path[0] == '/' ? "" : base, files[at].path);
	enum err err =
	    file_replace(arena_format(&arena, "%s/secret.files", config->data_directory), bytes_of_string(text), 0600);
	(void)err; /* logged; the node serves without it */
	own_files_write(config, peers);
}
