/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs watch, etcfs log: a line for each event, or a line of JSON for each change. */
#include <inttypes.h>
#include <poll.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/proto.h"
#include "base/visible.h"
#include "cli/common/client.h"
#include "cli/common/table.h"
#include "cli/common/terminal.h"
#include "cli/keys/followed.h"
#include "cli/keys/reload.h"

enum {
	CHANGES_LOG_DEFAULT = 20,
	CHANGES_VALUE_COLUMNS = 60, /* enough to recognise a value */
	WATCH_BEGIN_MS = 5 * 1000,  /* a daemon that restarts can end the connection before the watch has begun */
	WATCH_AGAIN_MS = 20,
};

static const char *changes_verb(const Etcfs__Control__Event *event)
{
	if (event->type == ETCFS__CONTROL__EVENT_TYPE__delete)
		return "delete";
	return event->created ? "create" : "put";
}

/* Older daemons send no author. */
static void changes_name_author(const Etcfs__Control__Change *change, struct arena *arena)
{
	Etcfs__Control__Author *author = change->author;
	const struct passwd *user = author != NULL && author->name[0] == '\0' ? getpwuid(author->uid) : NULL;
	if (user != NULL)
		author->name = arena_dup_string(arena, bytes_of_string(user->pw_name));
}

static void changes_print_author(const Etcfs__Control__Author *author, struct arena *arena)
{
	if (author != NULL && author->name[0] != '\0')
		printf("  by %s (%" PRIu32 ")", table_escape(bytes_of_string(author->name), 0, arena), author->uid);
	else if (author != NULL)
		printf("  by %" PRIu32, author->uid);
}

/* `left_out` stands for a value that the node has left out. */
static void changes_print_event(const Etcfs__Control__Change *change, const Etcfs__Control__Event *event,
                                const char *left_out, struct arena *arena)
{
	const Etcfs__Control__Record *record = event->record;
	bool deleted = event->type == ETCFS__CONTROL__EVENT_TYPE__delete;
	enum colour colour = deleted ? COLOUR_BAD : event->created ? COLOUR_GOOD : COLOUR_NONE;
	printf("%8" PRId64 "  %s%.19sZ%s  %-8s  %s%-6s%s  %s", change->revision, terminal_begin(COLOUR_FAINT),
	       change->time, terminal_end(COLOUR_FAINT), visible_string(change->node, arena), terminal_begin(colour),
	       changes_verb(event), terminal_end(colour), table_escape(proto_bytes(record->key), 0, arena));
	if (record->value.len > 0)
		printf("  %s", table_escape(proto_bytes(record->value), CHANGES_VALUE_COLUMNS, arena));
	if (record->value_left_out)
		fputs(left_out, stdout);
	changes_print_author(change->author, arena);
	putchar('\n');
}

static void changes_print(const Etcfs__Control__Change *change, const char *left_out, struct arena *arena)
{
	for (size_t at = 0; at < change->n_events; at++)
		changes_print_event(change, change->events[at], left_out, arena);
}

/* ---- watch ---- */

/* A key need not begin with a slash, but mostly the slash was forgotten. */
static void watch_check_slash(const struct invocation *invocation, struct arena *arena)
{
	const char *word = invocation->argument_count > 0 ? invocation->arguments[0] : "/";
	if (word[0] == '/' || followed_may_have_other_keys(invocation, bytes_of_string(word)))
		return;
	word = table_escape(bytes_of_string(word), 0, arena);
	command_fail(EXIT_FAILED, "warning: there is no key %s yet; for files, give /%s or ./%s", word, word, word);
}

/* *revision: all changes up to it were printed; 0: the watch has not begun. */
static enum cli_exit watch_follow(const struct invocation *invocation, struct client *client, int64_t *revision)
{
	AUTO_ARENA struct arena arena; /* of one change */
	arena_init(&arena);
	for (;;) {
		const Etcfs__Control__WatchResponse *answer;
		arena_reset(&arena);
		enum cli_exit status = client_receive(client, -1, &arena, &answer);
		if (status != EXIT_OK)
			return status;
		if (*revision == 0)
			watch_check_slash(invocation, &arena);
		*revision = answer->revision;
		client->resumes = true;
		if (answer->change == NULL) /* the watch has begun */
			continue;
		if (!invocation->json && isatty(STDOUT_FILENO) != 1)
			answer->change->author = NULL; /* scripts take the rest of the line for the value */
		changes_name_author(answer->change, &arena);
		if (invocation->json)
			control_print_json(stdout, &answer->base, CONTROL_ONE_LINE);
		else
			changes_print(answer->change, "  (too old)", &arena);
		if (command_flush() != EXIT_OK)
			return EXIT_FAILED;
	}
}

/* If the daemon ends, the watch continues with the next one. */
static enum cli_exit watch_run(const struct invocation *invocation, Etcfs__Control__WatchRequest *request,
                               struct arena *arena)
{
	struct client client;
	enum cli_exit status;
	int64_t revision = 0;
	uint64_t begin_until_ms = clock_steady_ms() + WATCH_BEGIN_MS;
	do {
		status = client_open(invocation, arena, &client);
		if (status != EXIT_OK)
			return status;
		client.resumes = revision != 0 || clock_steady_ms() < begin_until_ms;
		client.awaits_quorum = revision != 0;
		status = client_send(&client, "watch", invocation->local, &request->base);
		if (status == EXIT_OK)
			status = watch_follow(invocation, &client, &revision);
		if (revision != 0)
			request->start_revision = revision + 1;
		client_close(&client);
		if (client.lost)
			poll(NULL, 0, WATCH_AGAIN_MS);
	} while (client.lost && client.resumes);
	return status;
}

enum cli_exit command_watch(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__WatchRequest request = ETCFS__CONTROL__WATCH_REQUEST__INIT;
	enum cli_exit status = EXIT_OK;
	if (invocation->argument_count > 0)
		request.path = proto_data(bytes_of_string(invocation->arguments[0]));
	if (invocation->revision != NULL)
		status = command_number("--revision", invocation->revision, &request.start_revision);
	if (status != EXIT_OK)
		return status;
	if (invocation->exec != NULL && (invocation->revision != NULL || invocation->json))
		return command_fail(EXIT_USAGE, "--exec prints no changes: leave out --revision and --json");
	if (invocation->spread != NULL && invocation->exec == NULL)
		return command_fail(EXIT_USAGE, "--spread needs --exec");
	return invocation->exec != NULL ? reload_follow(invocation, proto_bytes(request.path), arena)
	                                : watch_run(invocation, &request, arena);
}

/* ---- log ---- */

static void log_print(const struct invocation *invocation, const Etcfs__Control__LogResponse *page, struct arena *arena)
{
	for (size_t at = 0; at < page->n_changes; at++) {
		changes_name_author(page->changes[at], arena);
		if (invocation->json)
			control_print_json(stdout, &page->changes[at]->base, CONTROL_ONE_LINE);
		else
			changes_print(page->changes[at], "", arena);
	}
}

/* Reads pages until there are enough changes or no older ones. */
enum cli_exit command_log(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__LogRequest request = ETCFS__CONTROL__LOG_REQUEST__INIT;
	int64_t wanted = CHANGES_LOG_DEFAULT;
	size_t shown = 0;
	enum cli_exit status =
	    invocation->limit != NULL ? command_number("--limit", invocation->limit, &wanted) : EXIT_OK;
	if (invocation->argument_count > 0)
		request.path = proto_data(bytes_of_string(invocation->arguments[0]));
	while (status == EXIT_OK && wanted > 0) {
		const Etcfs__Control__LogResponse *page;
		request.limit = wanted < CONTROL_PAGE_MAX ? (uint32_t)wanted : CONTROL_PAGE_MAX;
		status = client_ask(invocation, "log", &request.base, arena, &page);
		if (status != EXIT_OK)
			break;
		log_print(invocation, page, arena);
		wanted -= (int64_t)page->n_changes;
		shown += page->n_changes;
		if (page->next == 0)
			break;
		request.before = page->next;
	}
	if (status == EXIT_OK && shown == 0 && invocation->argument_count > 0)
		return command_fail(EXIT_NOT_FOUND, "the history has no change of %s", invocation->arguments[0]);
	return status;
}
