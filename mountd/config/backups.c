/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/backups.h"

#include <sys/stat.h>

#include "base/clock.h"
#include "base/quantity.h"
#include "store/backup/backup.h"

enum { BACKUPS_KEPT_MAX = 10000 };

static enum err backups_check_alone(struct option_set *set, struct problem *problem)
{
	static const enum option others[] = {OPTION_BACKUP_EVERY, OPTION_BACKUP_KEEP, OPTION_BACKUP_HISTORY,
	                                     OPTION_BACKUP_PASSPHRASE_FILE};
	for (size_t at = 0; at < sizeof others / sizeof *others; at++)
		if (option_is_given(set, others[at]))
			return problem_set(problem, "%s requires --backup-dir", option_origin(set, others[at]));
	return ERR_OK;
}

enum err backups_make(struct option_set *set, struct config *config, struct problem *ret_problem)
{
	uint64_t every_ms, keep;
	const char *every = option_text(set, OPTION_BACKUP_EVERY), *kept = option_text(set, OPTION_BACKUP_KEEP);
	config->backup_directory = option_text(set, OPTION_BACKUP_DIR);
	if (config->backup_directory == NULL)
		return backups_check_alone(set, ret_problem);
	if (config->backup_directory[0] == '\0')
		return problem_set(ret_problem, "%s must not be an empty string; set it to a directory",
		                   option_origin(set, OPTION_BACKUP_DIR));
	if (quantity_duration_ms(every, &every_ms) != ERR_OK || every_ms < CLOCK_MS_PER_S)
		return problem_set(ret_problem,
		                   "%s: invalid duration '%.80s'; must be at least one second (for example, 12h)",
		                   option_origin(set, OPTION_BACKUP_EVERY), every);
	if (quantity_count(kept, &keep) != ERR_OK || keep == 0 || keep > BACKUPS_KEPT_MAX)
		return problem_set(ret_problem, "%s: invalid value '%.80s'; must be a number between 1 and %d",
		                   option_origin(set, OPTION_BACKUP_KEEP), kept, BACKUPS_KEPT_MAX);
	config->backup_every_s = every_ms / CLOCK_MS_PER_S;
	config->backup_keep = (unsigned)keep;
	config->backup_history = option_is_true(set, OPTION_BACKUP_HISTORY);
	config->backup_passphrase_file = option_text(set, OPTION_BACKUP_PASSPHRASE_FILE);
	return ERR_OK;
}

enum err backups_read_passphrase(struct config *config, struct arena *arena, struct problem *ret_problem)
{
	struct problem problem;
	struct stat status;
	if (config->backup_passphrase_file == NULL)
		return ERR_OK;
	if (stat(config->backup_passphrase_file, &status) == 0 && S_ISFIFO(status.st_mode))
		return problem_set(ret_problem,
		                   "--backup-passphrase-file: %s is a pipe, which cannot be read again on a reload; "
		                   "use a regular file",
		                   config->backup_passphrase_file);
	if (backup_read_passphrase(config->backup_passphrase_file, arena, &config->backup_passphrase, &problem) ==
	        ERR_OK &&
	    backup_check_passphrase(config->backup_passphrase, &problem) == ERR_OK)
		return ERR_OK;
	return problem_set(ret_problem, "--backup-passphrase-file: %s", problem.text);
}
