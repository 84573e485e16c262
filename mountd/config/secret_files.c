/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/secret_files.h"

#include <limits.h>
#include <stdlib.h>

#include "base/file.h"
#include "store/backup/backup.h"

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
}
