/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `etcfs setup --preset`. A preset is a list of ordinary settings, so the daemon knows nothing about it.
 *
 * Later machines inherit the preset from the machine that writes their setup files. That machine has the CA, but need
 * not be a node, so a new cluster's preset is recorded in the CA directory. A node that was converted by hand has no
 * such record, and is recognized by its configuration.
 */
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/setup/setup.h"

#define PRESET_RECORD "ca.preset"
#define PRESET_CLIENT_URL "unix://" SETUP_RUNTIME_DIRECTORY "/client.sock"

/* An https URL may have been added for remote clients. It requires a certificate, so it keeps local users out, too. */
static bool files_is_in_effect(const struct setup_node *node)
{
	const char *urls = node->listen_client_urls;
	return urls != NULL && strstr(urls, PRESET_CLIENT_URL) != NULL && strcasestr(urls, "http://") == NULL &&
	       strcasestr(urls, "tcp://") == NULL;
}

static const struct setup_preset setup_presets[] = {
    {.name = "files",
     .settings = {.listen_client_urls = PRESET_CLIENT_URL,
                  .reads = "available",
                  .copy_directory = SETUP_COPY_DIRECTORY},
     .is_in_effect = files_is_in_effect},
};

enum { SETUP_PRESETS = sizeof setup_presets / sizeof *setup_presets };

static const struct setup_preset *preset_find(const char *name)
{
	for (size_t at = 0; at < SETUP_PRESETS; at++)
		if (strcasecmp(setup_presets[at].name, name) == 0)
			return &setup_presets[at];
	return NULL;
}

const struct setup_preset *setup_preset_of(const struct setup_node *node)
{
	for (size_t at = 0; at < SETUP_PRESETS; at++)
		if (setup_presets[at].is_in_effect(node))
			return &setup_presets[at];
	return NULL;
}

const struct setup_preset *setup_preset_of_machine(struct setup *setup)
{
	struct setup_node own;
	bool is_node = setup_machine_is_set_up(&setup->machine) && setup_read_own(setup, "", &own) == ERR_OK;
	return is_node ? setup_preset_of(&own) : NULL;
}

enum err setup_preset_read(struct setup *setup)
{
	const char *name = setup->invocation->preset;
	setup->preset = name != NULL ? preset_find(name) : NULL;
	if (name != NULL && setup->preset == NULL)
		return problem_set(&setup->problem, "--preset must be 'files', not '%.80s'", name);
	return ERR_OK;
}

static const char *preset_record_path(const struct setup *setup)
{
	return arena_format(setup->arena, "%s/" PRESET_RECORD, setup->ca_directory);
}

enum err setup_preset_inherit(struct setup *setup)
{
	const char *path = preset_record_path(setup);
	struct bytes text;
	if (setup->preset == NULL)
		setup->preset = setup_preset_of_machine(setup);
	if (setup->preset != NULL || access(path, F_OK) != 0)
		return ERR_OK;
	if (file_read(path, SETUP_CONFIG_BYTES_MAX, setup->arena, &text) == ERR_OK) {
		char *lines = arena_dup_string(setup->arena, text);
		setup->preset = preset_find(strsep(&lines, "\r\n"));
	}
	if (setup->preset == NULL)
		return problem_set(&setup->problem,
		                   "%s is unreadable, or names an unknown preset; pass --preset, or upgrade etcfs",
		                   path);
	return ERR_OK;
}

enum err setup_preset_record(struct setup *setup)
{
	if (setup->preset == NULL)
		return ERR_OK;
	const char *line = arena_format(setup->arena, "%s\n", setup->preset->name);
	return setup_write(preset_record_path(setup), bytes_of_string(line), 0644, &setup->problem);
}

void setup_preset_apply(const struct setup *setup, struct setup_node *node)
{
	if (setup->preset != NULL)
		setup_node_merge(node, &setup->preset->settings);
	if (node->observe != NULL) /* an observer always reads its own state, and refuses other modes */
		node->reads = NULL;
}

void setup_preset_warn(const struct setup *setup)
{
	if (!setup->changed)
		return;
	fflush(stdout);
	if (setup->preset != NULL)
		command_fail(
		    EXIT_OK,
		    "note: with --preset files, a machine keeps showing its last files while it is disconnected or "
		    "its daemon is stopped, so a key that you revoke meanwhile stays valid there; see \"The files "
		    "preset\" in docs/install.md");
	if (setup->preset != NULL || setup->is_read_only)
		return;
	command_fail(
	    EXIT_OK,
	    "warning: without --preset files, every local user can create files through the etcd port, and can "
	    "rewrite what root later saves under those names. If you only share files, add this line to %s on "
	    "each machine: listen-client-urls = " PRESET_CLIENT_URL,
	    setup->machine.config_file);
}
