/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/keys/listing.h"

#include <inttypes.h>
#include <string.h>

#include "base/proto.h"
#include "cli/common/moment.h"
#include "client/node/client.h"
#include "client/terminal/table.h"
#include "client/terminal/terminal.h"

/* Collects the entries of all pages in one response. */
static void listing_add(Etcfs__Control__ListResponse *whole, Etcfs__Control__Entry *entry, struct arena *arena)
{
	whole->entries = arena_more(arena, whole->entries, whole->n_entries, sizeof *whole->entries);
	whole->entries[whole->n_entries++] = entry;
}

static enum cli_exit listing_fetch(const struct invocation *invocation, Etcfs__Control__ListResponse *whole,
                                   struct arena *arena)
{
	Etcfs__Control__ListRequest request = {
	    .base = PROTO_BASE(etcfs__control__list_request),
	    .directory =
	        proto_data(invocation->argument_count > 0 ? bytes_of_string(invocation->arguments[0]) : BYTES_NONE),
	    .recursive = invocation->recursive,
	};
	for (bool more = true; more;) {
		const Etcfs__Control__ListResponse *page;
		enum cli_exit status = client_ask(invocation, "list", &request.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		for (size_t at = 0; at < page->n_entries; at++)
			listing_add(whole, page->entries[at], arena);
		whole->revision = page->revision;
		more = page->more && page->n_entries > 0;
		if (more) {
			const Etcfs__Control__Entry *last = page->entries[page->n_entries - 1];
			request.after = last->name;
			request.after_is_directory = last->directory;
		}
	}
	return EXIT_OK;
}

static const char *listing_entry_name(const Etcfs__Control__Entry *entry, struct arena *arena)
{
	const char *name = table_escape(proto_bytes(entry->name), 0, arena);
	bool slash = entry->directory && (entry->name.len == 0 || entry->name.data[entry->name.len - 1] != '/');
	return slash ? arena_format(arena, "%s/", name) : name;
}

/* ---- trees of the past ---- */

/* The part of the key that ls shows: all of it, or the name of a child of the directory. Empty: none. */
static Etcfs__Control__Entry *listing_past_entry(const Etcfs__Control__TreeEntry *past, struct bytes directory,
                                                 bool recursive, struct arena *arena)
{
	struct bytes key = proto_bytes(past->key), name = key;
	if (!bytes_have_prefix(key, directory))
		return NULL;
	if (!recursive)
		name = bytes_from(key, directory.size);
	const uint8_t *slash = name.size > 0 && !recursive ? memchr(name.data, '/', name.size) : NULL;
	if (slash != NULL)
		name.size = (size_t)(slash - name.data);
	if (name.size == 0 && slash == NULL)
		return NULL;
	Etcfs__Control__Entry *entry = arena_take(arena, sizeof *entry);
	*entry = (Etcfs__Control__Entry){
	    .base = PROTO_BASE(etcfs__control__entry),
	    .name = proto_data(name),
	    .directory = recursive ? key.data[key.size - 1] == '/' : slash != NULL,
	    .size = -1,
	    .children = -1,
	    .revision = past->revision,
	    .time = past->time,
	};
	return entry;
}

/* A directory has many keys, and its newest change. */
static void listing_past_add(Etcfs__Control__ListResponse *whole, Etcfs__Control__Entry *entry, struct arena *arena)
{
	Etcfs__Control__Entry *last = whole->n_entries > 0 ? whole->entries[whole->n_entries - 1] : NULL;
	bool same = last != NULL && last->directory && entry->directory &&
	            bytes_equal(proto_bytes(last->name), proto_bytes(entry->name));
	if (!same)
		listing_add(whole, entry, arena);
	else if (entry->revision > last->revision)
		whole->entries[whole->n_entries - 1] = entry;
}

static void listing_print_long(const Etcfs__Control__ListResponse *list, struct arena *arena)
{
	static const struct table_column columns[] = {
	    {"SIZE", TABLE_RIGHT}, {"REVISION", TABLE_RIGHT}, {"CHANGED", TABLE_LEFT}, {"NAME", TABLE_LEFT}};
	struct table table;
	table_init(&table, columns, sizeof columns / sizeof *columns, arena);
	for (size_t at = 0; at < list->n_entries; at++) {
		const Etcfs__Control__Entry *entry = list->entries[at];
		if (entry->directory || entry->size < 0)
			table_add(&table, "-");
		else
			table_add_number(&table, entry->size);
		table_add_number(&table, entry->revision);
		table_add(&table, arena_format(arena, "%.19s", entry->time));
		table_add_coloured(&table, listing_entry_name(entry, arena),
		                   entry->directory ? COLOUR_DIRECTORY : COLOUR_NONE);
	}
	table_print(&table, stdout);
}

static void listing_print(const Etcfs__Control__ListResponse *list, struct arena *arena)
{
	for (size_t at = 0; at < list->n_entries; at++) {
		const Etcfs__Control__Entry *entry = list->entries[at];
		enum colour colour = entry->directory ? COLOUR_DIRECTORY : COLOUR_NONE;
		printf("%s%s%s\n", terminal_begin(colour), listing_entry_name(entry, arena), terminal_end(colour));
	}
}

static void listing_show_response(const struct invocation *invocation, const Etcfs__Control__ListResponse *list,
                                  struct arena *arena)
{
	if (invocation->json)
		control_print_json(stdout, &list->base, CONTROL_INDENTED);
	else if (invocation->long_form)
		listing_print_long(list, arena);
	else
		listing_print(list, arena);
}

static struct bytes listing_prefix(const char *path, struct arena *arena)
{
	size_t size = strlen(path);
	return bytes_of_string(arena_format(arena, size > 0 && path[size - 1] == '/' ? "%s" : "%s/", path));
}

bool listing_has_directory(const struct tree_listing *tree, const char *path, struct arena *arena)
{
	struct bytes prefix = listing_prefix(path, arena);
	bool has = bytes_equal(prefix, BYTES_LITERAL("/"));
	for (size_t at = 0; at < tree->count && !has; at++)
		has = bytes_have_prefix(proto_bytes(tree->entries[at]->key), prefix);
	return has;
}

void listing_show(const struct invocation *invocation, const struct tree_listing *tree, const char *path,
                  struct arena *arena)
{
	Etcfs__Control__ListResponse list = ETCFS__CONTROL__LIST_RESPONSE__INIT;
	struct bytes directory = listing_prefix(path, arena);
	for (size_t at = 0; at < tree->count; at++) {
		Etcfs__Control__Entry *entry =
		    listing_past_entry(tree->entries[at], directory, invocation->recursive, arena);
		if (entry != NULL && tree->has_sizes && !entry->directory)
			entry->size = tree->entries[at]->size;
		if (entry != NULL)
			listing_past_add(&list, entry, arena);
	}
	list.revision = tree->revision;
	listing_show_response(invocation, &list, arena);
}

static enum cli_exit listing_show_past(const struct invocation *invocation, const char *when, struct arena *arena)
{
	const char *path = invocation->argument_count > 0 ? invocation->arguments[0] : "";
	struct tree_listing past;
	enum cli_exit status = tree_list(invocation, path, when, arena, &past);
	if (status != EXIT_OK)
		return status;
	if (!listing_has_directory(&past, path, arena))
		return command_fail(EXIT_NOT_FOUND, "the directory %s did not exist at revision %" PRId64 "%s", path,
		                    past.revision, past.count != 0 ? "; it was a file, so use 'etcfs get'" : "");
	listing_show(invocation, &past, path, arena);
	return EXIT_OK;
}

static enum cli_exit command_ls(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__ListResponse list = ETCFS__CONTROL__LIST_RESPONSE__INIT;
	struct moment moment;
	int64_t revision;
	enum cli_exit status = moment_read_at(invocation, arena, &moment);
	if (status == EXIT_OK && invocation->revision != NULL)
		status = command_number("--revision", invocation->revision, &revision);
	if (status != EXIT_OK)
		return status;
	if (invocation->revision != NULL || moment.when[0] != '\0')
		return listing_show_past(invocation, invocation->revision ?: moment.when, arena);
	status = listing_fetch(invocation, &list, arena);
	if (status == EXIT_OK)
		listing_show_response(invocation, &list, arena);
	return status;
}

const struct command cmd_ls = {
    .name = "ls",
    .group = "Files",
    .summary = "list a directory",
    .usage = "[DIRECTORY]",
    .arguments = {{.type = ARG_RAW_KEY, .optional = true}},
    .options = {OPT_TIMEOUT, OPT_LOCAL, OPT_REVISION, OPT_LIST_RECURSIVE, OPT_LONG, OPT_AT},
    .run = command_ls,
    .help = "Lists DIRECTORY, or / by default. Subdirectories are shown with a trailing slash. To list a\n"
            "directory as it was in the past, pass --at or --revision; etcfs restore --help explains WHEN.\n"
            "\n"
            "Examples\n"
            "  etcfs ls /nginx\n"
            "  etcfs ls --long /\n"
            "  etcfs ls --at yesterday /nginx\n",
};
