/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/restore.h"

#include <string.h>

#include "store/backup/backup.h"

/* The first option of these that is given; OPTION_COUNT: none. */
static enum option restore_given(const struct option_set *set, const enum option *options, size_t count)
{
	for (size_t at = 0; at < count; at++)
		if (option_is_given(set, options[at]))
			return options[at];
	return OPTION_COUNT;
}

static enum err restore_check_cluster(struct option_set *set, const struct config *config, struct problem *problem)
{
	const char *origin = option_origin(set, OPTION_RESTORE);
	if (config->restore.file[0] == '\0')
		return problem_set(problem, "%s must not be an empty string; set it to a backup file or a URL", origin);
	if (config->join_url != NULL)
		return problem_set(problem,
		                   "%s and %s cannot be used together; restore the backup on one node, then start the "
		                   "other nodes with --join",
		                   origin, option_origin(set, OPTION_JOIN));
	if (config->initial_count > 1)
		return problem_set(problem,
		                   "%s creates a single-node cluster, but %s lists %zu members; remove the list, and "
		                   "start the other nodes with --join",
		                   origin, option_origin(set, OPTION_INITIAL_CLUSTER), config->initial_count);
	return ERR_OK;
}

/* For a URL: the server that gives the snapshot. */
static enum err restore_server(struct option_set *set, struct config *config, struct problem *problem)
{
	static const enum option of_servers[] = {OPTION_RESTORE_USER, OPTION_RESTORE_TRUSTED_CA_FILE,
	                                         OPTION_RESTORE_CERT_FILE, OPTION_RESTORE_KEY_FILE};
	const char *file = config->restore.file;
	enum option given = restore_given(set, of_servers, sizeof of_servers / sizeof *of_servers);
	if (strncmp(file, "http://", 7) != 0 && strncmp(file, "https://", 8) != 0)
		return given == OPTION_COUNT
		           ? ERR_OK
		           : problem_set(
		                 problem,
		                 "%s applies only when restoring from a URL, but %s is a file; remove the option",
		                 option_origin(set, given), file);
	struct backup_server *server = arena_take(&set->arena, sizeof *server);
	*server = (struct backup_server){.url = file,
	                                 .ca_file = option_text(set, OPTION_RESTORE_TRUSTED_CA_FILE),
	                                 .cert_file = option_text(set, OPTION_RESTORE_CERT_FILE),
	                                 .key_file = option_text(set, OPTION_RESTORE_KEY_FILE),
	                                 .user = option_text(set, OPTION_RESTORE_USER)};
	config->restore.server = server;
	if ((server->cert_file == NULL) != (server->key_file == NULL))
		return problem_set(problem, "--restore-cert-file and --restore-key-file must be used together");
	return server->user == NULL || config->restore.passphrase_file != NULL
	           ? ERR_OK
	           : problem_set(
	                 problem,
	                 "%s requires a password; put it in a file and pass that file with --restore-passphrase-file",
	                 option_origin(set, OPTION_RESTORE_USER));
}

enum err restore_make(struct option_set *set, struct config *config, struct problem *ret_problem)
{
	static const enum option more[] = {OPTION_KEEP_REVISIONS,    OPTION_RESTORE_PASSPHRASE_FILE,
	                                   OPTION_RESTORE_USER,      OPTION_RESTORE_TRUSTED_CA_FILE,
	                                   OPTION_RESTORE_CERT_FILE, OPTION_RESTORE_KEY_FILE};
	enum option given = restore_given(set, more, sizeof more / sizeof *more);
	config->restore = (struct replica_restore){.file = option_text(set, OPTION_RESTORE),
	                                           .passphrase_file = option_text(set, OPTION_RESTORE_PASSPHRASE_FILE),
	                                           .keeps_revisions = option_is_true(set, OPTION_KEEP_REVISIONS)};
	config->restore_is_in_file = set->values[OPTION_RESTORE].source == OPTION_FROM_FILE;
	if (config->restore.file == NULL)
		return given == OPTION_COUNT
		           ? ERR_OK
		           : problem_set(ret_problem, "%s requires --restore", option_origin(set, given));
	enum err err = restore_check_cluster(set, config, ret_problem);
	return err == ERR_OK ? restore_server(set, config, ret_problem) : err;
}
