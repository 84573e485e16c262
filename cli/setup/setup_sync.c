/* SPDX-License-Identifier: Apache-2.0 */
/* The list of synced paths that a setup file can contain. */
#include <unistd.h>

#include "cli/setup/setup.h"
#include "cli/sync/import.h"
#include "cli/sync/list.h"

static enum err sync_check_root(struct setup *setup)
{
	if (geteuid() == 0 || setup->invocation->dry_run || setup->sync_list.count == 0)
		return ERR_OK;
	return problem_set(&setup->problem, "only root can install a sync list; run this command with sudo");
}

enum err setup_sync_read(struct setup *setup)
{
	const char *path = setup->invocation->sync_list;
	return path != NULL ? import_read(path, setup->arena, &setup->sync_list, &setup->problem) : ERR_OK;
}

enum err setup_sync_read_part(struct setup *setup, struct bytes part)
{
	struct problem problem;
	if (setup->invocation->sync_list == NULL &&
	    synced_parse_export(part, setup->arena, &setup->sync_list, &problem) != ERR_OK)
		return problem_set(&setup->problem, "%s contains an invalid sync list: %s", setup->origin,
		                   problem.text);
	return sync_check_root(setup);
}

struct bytes setup_sync_part(const struct setup *setup)
{
	return setup->sync_list.count != 0 ? bytes_of_string(synced_export(&setup->sync_list, setup->arena))
	                                   : BYTES_NONE;
}

bool setup_sync_has_part(const struct setup *setup, struct bytes part)
{
	struct setup found = {.arena = setup->arena};
	return synced_parse_export(part, setup->arena, &found.sync_list, &found.problem) == ERR_OK &&
	       bytes_equal(setup_sync_part(&found), setup_sync_part(setup));
}

/* A dry run for a new machine needs neither root nor the image's directories. */
enum cli_exit setup_sync_import(struct setup *setup)
{
	struct invocation invocation = *setup->invocation;
	bool is_preview = invocation.dry_run && (setup->changed || geteuid() != 0), has_changed = false;
	if (setup->sync_list.count == 0)
		return EXIT_OK;
	setup_warn(setup, "\nThe machine %s these paths, and %s their --check and --reload commands as root:\n",
	           invocation.dry_run ? "would sync" : "syncs", invocation.dry_run ? "run" : "runs");
	for (size_t at = 0; at < setup->sync_list.count; at++)
		setup_warn(setup, "  %s\n", list_line(&setup->sync_list.all[at], setup->arena));
	fflush(stdout);
	invocation.json = true; /* so that the import does not print the paths again */
	invocation.root = setup->machine.root[0] != '\0' ? setup->machine.root : NULL;
	enum cli_exit status =
	    is_preview ? EXIT_OK : import_apply(&invocation, &setup->sync_list, setup->arena, &has_changed);
	setup->changed |= has_changed;
	return status;
}
