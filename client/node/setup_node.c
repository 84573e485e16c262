/* SPDX-License-Identifier: Apache-2.0 */
#include "client/node/setup_node.h"

#include <stddef.h>
#include <string.h>

#include "base/setting.h"

static const struct setup_row {
	const char *option;
	size_t offset; /* in struct setup_node */
} setup_rows[] = {
    {"name", offsetof(struct setup_node, name)},
    {"data-dir", offsetof(struct setup_node, data_directory)},
    {"mount", offsetof(struct setup_node, mount)},
    {"certificates", offsetof(struct setup_node, certificates)},
    {"listen-peer-urls", offsetof(struct setup_node, listen_peer_url)},
    {"initial-advertise-peer-urls", offsetof(struct setup_node, advertise_peer_url)},
    {"initial-cluster", offsetof(struct setup_node, initial_cluster)},
    {"initial-cluster-state", offsetof(struct setup_node, initial_cluster_state)},
    {"initial-owners", offsetof(struct setup_node, initial_owners)},
    {"join", offsetof(struct setup_node, join)},
    {"replace", offsetof(struct setup_node, replace)},
    {"observe", offsetof(struct setup_node, observe)},
    {"listen-observer-urls", offsetof(struct setup_node, listen_observer_url)},
    {"listen-client-urls", offsetof(struct setup_node, listen_client_urls)},
    {"reads", offsetof(struct setup_node, reads)},
    {"copy-to", offsetof(struct setup_node, copy_directory)},
    {"zone", offsetof(struct setup_node, zone)},
    {"ephemeral", offsetof(struct setup_node, ephemeral)},
};

enum { SETUP_ROWS = sizeof setup_rows / sizeof *setup_rows };

static const char **setup_field(struct setup_node *node, const struct setup_row *row)
{
	return (const char **)((char *)node + row->offset);
}

const char *setup_node_text(const struct setup_node *node, struct arena *arena)
{
	struct setup_node copy = *node;
	const char *text = "# Written by `etcfs setup`. See etcfsd(8) for all options.\n"
	                   "# For probes and Prometheus, add: listen-metrics-urls = http://127.0.0.1:2381\n";
	for (size_t at = 0; at < SETUP_ROWS; at++) {
		const char *value = *setup_field(&copy, &setup_rows[at]);
		const char *quote = value != NULL && strpbrk(value, " #'") != NULL ? "\"" : "";
		if (value != NULL)
			text = arena_format(arena, "%s%s = %s%s%s\n", text, setup_rows[at].option, quote, value, quote);
	}
	return text;
}

enum err setup_node_read(struct bytes text, const char *file, struct arena *arena, struct setup_node *ret_node,
                         struct problem *ret_problem)
{
	struct setup_node node = {0};
	struct setting_line line = {0};
	if (setting_decode(text, arena, &text) != ERR_OK)
		return problem_set(ret_problem, "%s contains invalid UTF-16; save it as UTF-8", file);
	while (setting_next_line(&text, &line)) {
		const char **field = &node.other, *value;
		for (size_t at = 0; at < SETUP_ROWS; at++)
			if (bytes_equal(line.name, bytes_of_string(setup_rows[at].option)))
				field = setup_field(&node, &setup_rows[at]);
		if (!line.has_value || setting_read(line.written, arena, &value) != ERR_OK)
			return problem_set(ret_problem,
			                   "%s:%zu: '%.80s' is not a valid option; run 'etcfsd --check' for details",
			                   file, line.number, arena_dup_string(arena, line.text));
		*field = field == &node.other ? arena_dup_string(arena, line.name) : value;
	}
	*ret_node = node;
	return ERR_OK;
}

/* The URL of this node in the list of members. */
static const char *setup_node_listed_url(const struct setup_node *node, struct arena *arena)
{
	size_t name_size = node->name != NULL ? strlen(node->name) : 0;
	struct setting_list members = setting_list(node->initial_cluster != NULL ? node->initial_cluster : "", arena);
	for (size_t at = 0; at < members.count; at++) {
		const char *member = members.words[at];
		if (name_size > 0 && strncmp(member, node->name, name_size) == 0 && member[name_size] == '=')
			return member + name_size + 1;
	}
	return NULL;
}

const char *setup_node_url(const struct setup_node *node, struct arena *arena)
{
	const char *url = node->advertise_peer_url;
	if (url == NULL)
		url = setup_node_listed_url(node, arena);
	return url != NULL ? url : node->listen_peer_url;
}
