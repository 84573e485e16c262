/* SPDX-License-Identifier: Apache-2.0 */
/* `etcfs setup` on a machine that is already set up. The command is compared with the record of the earlier setup, not
 * with the configuration file and certificate, which an administrator may have changed since. */
#include <string.h>

#include "base/file.h"
#include "base/setting.h"
#include "cli/setup/setup.h"

/* The order of the items in a list does not matter. */
static bool values_are_equal(const char *left, const char *right, struct arena *arena)
{
	if (left == NULL || right == NULL)
		return left == right;
	struct setting_list one = setting_list(left, arena), other = setting_list(right, arena);
	for (size_t at = 0; at < one.count; at++) {
		bool is_found = false;
		for (size_t other_at = 0; other_at < other.count; other_at++)
			is_found |= strcmp(one.words[at], other.words[other_at]) == 0;
		if (!is_found)
			return false;
	}
	return one.count == other.count;
}

/* Returns NULL if there is none. The listen URLs are ignored, because they depend on the current addresses. */
static const char *repeat_find_difference(const struct setup *setup, const struct setup_node *had,
                                          const struct setup_node *wanted)
{
	struct arena *arena = setup->arena;
	/* Without arguments, setup guesses the name and the address, and may guess differently today. */
	bool is_guess = setup->invocation->argument_count == 0 && had->advertise_peer_url != NULL;
	const struct {
		const char *option, *had, *wanted;
	} rows[] = {
	    {"name", had->name, is_guess && setup->invocation->name == NULL ? had->name : wanted->name},
	    {"initial-cluster", had->initial_cluster, wanted->initial_cluster},
	    {"join", had->join, wanted->join},
	    {"replace", had->replace, wanted->replace},
	    {"observe", had->observe, wanted->observe},
	    {"the peer URL", setup_node_url(had, arena), setup_node_url(is_guess ? had : wanted, arena)},
	    {"mount", had->mount, wanted->mount},
	    {"zone", had->zone, wanted->zone},
	    {"ephemeral", had->ephemeral, wanted->ephemeral},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++)
		if (!values_are_equal(rows[at].had, rows[at].wanted, arena))
			return arena_format(arena, "%s was %.250s, but would now be %.250s", rows[at].option,
			                    rows[at].had ?: "unset", rows[at].wanted ?: "unset");
	return NULL;
}

static bool repeat_has_certificate(const struct setup *setup, const struct setup_node *node,
                                   const struct setup_record *record, struct bytes certificate)
{
	const char *path = arena_format(setup->arena, "%s%s/%s", setup->machine.root, node->certificates,
	                                setup_part_name(SETUP_PART_CERT));
	struct bytes current;
	return certificate.size == 0 || bytes_equal(certificate, record->certificate) ||
	       (file_read(path, SETUP_CONFIG_BYTES_MAX, setup->arena, &current) == ERR_OK &&
	        bytes_equal(certificate, current));
}

enum err setup_check_repeated(struct setup *setup, const struct setup_node *node, struct bytes certificate)
{
	struct setup_record record = {0};
	if (!setup_machine_read_record(&setup->machine, node, setup->arena, &record)) /* set up before 0.4.0 */
		TRY(setup_read_own(setup, "run this command as root", &record.node));
	const char *difference = repeat_find_difference(setup, &record.node, node);
	/* Success tells the operator that the preset protects this machine, so the record is not enough for that. */
	if (difference == NULL && setup->has_preset && !setup_preset_is_on_machine(setup))
		difference = arena_format(setup->arena, "--preset files requires listen-client-urls = %s",
		                          node->listen_client_urls);
	if (difference == NULL && !repeat_has_certificate(setup, node, &record, certificate))
		difference = "the setup file contains a different certificate";
	if (difference == NULL) {
		setup_tell_unchanged(setup);
		return ERR_OK;
	}
	return problem_set(&setup->problem,
	                   "this machine is already set up with different settings: %s. To change a setting, edit "
	                   "%s.%s To set this machine up again, first %s",
	                   difference, setup_path(&setup->machine, setup->machine.config_file, setup->arena),
	                   certificate.size == 0 ? " To add a machine, pass only its own NAME=ADDRESS." : "",
	                   setup_machine_way_back(&setup->machine, setup->arena));
}
