/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/files/log.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/proto.h"
#include "base/visible.h"
#include "cli/files/account_keys.h"
#include "cli/files/git_export.h"
#include "cli/files/patch.h"
#include "cli/keys/show_changes.h"
#include "client/node/client.h"

enum { LOG_CHANGES_DEFAULT = 20 };

/* The bar keeps people and patch(1) from taking a line of the message for an event or a difference. */
static void log_print_message(struct bytes rest, struct arena *arena)
{
	while (rest.size != 0) {
		const uint8_t *end = memchr(rest.data, '\n', rest.size);
		size_t size = end != NULL ? (size_t)(end - rest.data) : rest.size;
		printf("%10s|%s%s\n", "", size != 0 ? " " : "", visible_line(bytes_of(rest.data, size), arena));
		rest = bytes_from(rest, size + (end != NULL));
	}
}

static void log_print_lines(const Etcfs__Control__Change *change, struct arena *arena)
{
	changes_print(change, "", arena);
	log_print_message(proto_bytes(change->message), arena);
}

enum cli_exit log_complete(const struct invocation *invocation, Etcfs__Control__LogRequest request,
                           Etcfs__Control__Change *change, struct arena *arena)
{
	const Etcfs__Control__Change *part = change;
	Etcfs__Control__Event **events = NULL;
	size_t count = 0;
	request.before = change->revision + 1;
	request.limit = 1;
	while (part != NULL) {
		const Etcfs__Control__LogResponse *page;
		for (size_t at = 0; at < part->n_events; at++) {
			events = arena_more(arena, events, count, sizeof(Etcfs__Control__Event *));
			events[count++] = part->events[at];
		}
		if (part->n_events < CONTROL_LOG_EVENTS_MAX)
			break;
		request.after = events[count - 1]->record->key;
		enum cli_exit status = client_ask(invocation, "log", &request.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		part = page->n_changes != 0 ? page->changes[0] : NULL;
		if (part != NULL &&
		    bytes_equal(proto_bytes(part->events[0]->record->key), proto_bytes(events[0]->record->key)))
			return command_fail(EXIT_FAILED,
			                    "revision %" PRId64 " has too many changes for this older etcfsd to show "
			                    "with --patch; use 'etcfs diff' instead",
			                    change->revision);
	}
	change->events = events;
	change->n_events = count;
	return EXIT_OK;
}

static void log_select_account(const char *account, Etcfs__Control__Change *change)
{
	size_t count = 0;
	for (size_t at = 0; at < change->n_events; at++)
		if (account_keys_match(account, change->events[at]->record->key))
			change->events[count++] = change->events[at];
	change->event_count = change->n_events = count;
}

static enum cli_exit log_print_patch(const struct invocation *invocation, const Etcfs__Control__Change *change,
                                     struct arena *arena)
{
	enum cli_exit status = EXIT_OK;
	log_print_lines(change, arena);
	if (change->n_events != 1 || change->events[0]->profile == NULL)
		status = patch_print(invocation, change, arena);
	putchar('\n');
	return status == EXIT_OK ? command_flush() : status;
}

static enum cli_exit log_print(const struct invocation *invocation, const Etcfs__Control__LogRequest *request,
                               Etcfs__Control__Change change, int64_t *shown)
{
	AUTO_ARENA struct arena arena = {0};
	enum cli_exit status = invocation->patch || invocation->account != NULL
	                           ? log_complete(invocation, *request, &change, &arena)
	                           : EXIT_OK;
	if (status != EXIT_OK)
		return status;
	if (invocation->account != NULL) {
		log_select_account(invocation->account, &change);
		if (change.n_events == 0)
			return EXIT_OK;
	}
	++*shown;
	changes_name_users(&change, &arena);
	if (invocation->patch)
		return log_print_patch(invocation, &change, &arena);
	if (invocation->json) {
		control_print_json(stdout, &change.base, CONTROL_ONE_LINE);
	} else if (isatty(STDOUT_FILENO) == 1) {
		log_print_lines(&change, &arena);
	} else { /* for scripts, each line is an event, and ends with its author */
		change.login = NULL;
		changes_print(&change, "", &arena);
	}
	return EXIT_OK;
}

/* Reads pages until there are enough changes or no older ones. */
static enum cli_exit command_log(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__LogRequest request = ETCFS__CONTROL__LOG_REQUEST__INIT;
	int64_t wanted = LOG_CHANGES_DEFAULT, shown = 0;
	if (invocation->git != NULL)
		return git_export(invocation, arena);
	if (invocation->patch && invocation->json)
		return command_fail(EXIT_USAGE, "--patch and --json cannot be used together");
	enum cli_exit status =
	    invocation->limit != NULL ? command_number("--limit", invocation->limit, &wanted) : EXIT_OK;
	if (invocation->argument_count > 0)
		request.path = proto_data(bytes_of_string(invocation->arguments[0]));
	request.profiles = invocation->argument_count == 0;
	while (status == EXIT_OK && shown < wanted) {
		AUTO_ARENA struct arena page_arena = {0};
		const Etcfs__Control__LogResponse *page;
		request.limit = invocation->account == NULL && wanted - shown < CONTROL_PAGE_MAX
		                    ? (uint32_t)(wanted - shown)
		                    : CONTROL_PAGE_MAX;
		status = client_ask(invocation, "log", &request.base, &page_arena, &page);
		if (status != EXIT_OK)
			break;
		for (size_t at = 0; at < page->n_changes && shown < wanted && status == EXIT_OK; at++)
			status = log_print(invocation, &request, *page->changes[at], &shown);
		if (page->next == 0)
			break;
		request.before = page->next;
	}
	if (status == EXIT_OK && shown == 0 && invocation->argument_count > 0)
		return command_fail(EXIT_NOT_FOUND, "the history contains no changes to %s",
		                    invocation->account != NULL ? invocation->account : invocation->arguments[0]);
	return status;
}

const struct command cmd_log = {
    .name = "log",
    .group = "History",
    .summary = "show who changed what, newest first",
    .usage = "[KEY]",
    .arguments = {{.type = ARG_PATH_TO_READ, .optional = true, .names_account = true}},
    .options = {OPT_TIMEOUT, OPT_LOCAL, OPT_USERS, OPT_PATCH, OPT_GIT, OPT_LIMIT},
    .run = command_log,
    .help = "Shows the last 20 changes at or below KEY (default: all keys), and who made each, if known.\n"
            "Clients on other machines appear as nobody. KEY can also be the path of a file on the mount. On\n"
            "a terminal, and with --patch or --json, it also shows the login user behind sudo and the\n"
            "--message of the change. With --users, it shows changes to synced accounts, and KEY is a user\n"
            "or group name.\n"
            "\n"
            "With --git, it exports the history of KEY to the branch etcfs of a bare git repository, with one\n"
            "commit for each revision. DIR is created if it is missing, and only you can access it. Run the\n"
            "command again to add the newer revisions. Owners and most permissions are not exported.\n"
            "\n"
            "Examples\n"
            "  etcfs log\n"
            "  etcfs log --git /srv/etc.git\n"
            "  etcfs log --users anna\n"
            "  etcfs log -p ./site.conf\n"
            "  etcfs log --limit 100 /nginx\n",
};
