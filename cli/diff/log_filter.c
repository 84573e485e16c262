/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/diff/log_filter.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/calendar.h"
#include "base/clock.h"
#include "base/proto.h"
#include "base/when.h"
#include "cli/common/authors.h"
#include "client/node/client.h"

/* Reading begins this long after --until. An edit that goes on beyond that time is then recognized, and left out
 * instead of being shown in part. */
enum { FILTER_MARGIN_S = 60 };
enum { FILTER_UNWANTED_MAX = 100 }; /* A node ignores any more. */

static enum err filter_find_revision(const struct invocation *invocation, const char *when, struct arena *arena,
                                     int64_t *ret_revision)
{
	const Etcfs__Control__TreeRequest request = {.base = PROTO_BASE(etcfs__control__tree_request),
	                                             .path = proto_data(BYTES_LITERAL("/")),
	                                             .until = proto_data(BYTES_LITERAL("/")),
	                                             .when = (char *)when};
	const Etcfs__Control__TreeResponse *page;
	TRY(client_try(invocation, "tree", &request.base, arena, &page));
	*ret_revision = page->revision;
	return ERR_OK;
}

/* If the node cannot find the time, as when it is older than the history, the whole log is searched. */
static int64_t filter_find_start(const struct invocation *invocation, const struct moment *until, struct arena *arena)
{
	if (until->time_ns == 0)
		return strtoll(until->when, NULL, 10) + 1;
	const struct calendar_text later =
	    calendar_rfc3339(until->time_ns + FILTER_MARGIN_S * (int64_t)CLOCK_NS_PER_S, 0);
	int64_t revision;
	return filter_find_revision(invocation, later.text, arena, &revision) == ERR_OK ? revision + 1 : 0;
}

/* Otherwise, an empty answer would suggest that nothing has changed in all that time. The request lists no changes. */
static void filter_warn_of_gap(const struct invocation *invocation, const struct moment *since, struct arena *arena)
{
	const Etcfs__Control__LogRequest request = {
	    .base = PROTO_BASE(etcfs__control__log_request), .before = 1, .limit = 1, .details = true};
	const Etcfs__Control__LogResponse *page;
	if (client_try(invocation, "log", &request.base, arena, &page) != ERR_OK || page->start == NULL)
		return;
	const Etcfs__Control__HistoryStart *start = page->start;
	if (since->time_ns != 0 ? since->time_ns < start->time_ns : strtoll(since->when, NULL, 10) < start->revision)
		command_warn("the history only goes back to revision %" PRId64 " (%s), so older changes are missing",
		             start->revision, moment_words(start->time_ns, clock_wall_ns(), arena));
}

/* A date such as 20270108 reads as a revision, and would select nothing, or everything. */
static enum cli_exit filter_read_moment(const struct invocation *invocation, const char *text, struct arena *arena,
                                        struct moment *ret_moment)
{
	TRY_EXIT(moment_read_any(text, arena, ret_moment));
	if (ret_moment->time_ns != 0 || filter_find_revision(invocation, text, arena, &(int64_t){0}) != ERR_FUTURE)
		return EXIT_OK;
	return command_fail(EXIT_USAGE,
	                    "revision %s is in the future; write a date as 2026-12-01, and seconds since 1970 as @%s",
	                    text, text);
}

enum cli_exit log_filter_read(const struct invocation *invocation, struct arena *arena, struct log_filter *filter)
{
	if (invocation->since != NULL) {
		TRY_EXIT(filter_read_moment(invocation, invocation->since, arena, &filter->since));
		filter_warn_of_gap(invocation, &filter->since, arena);
	}
	if (invocation->until != NULL) {
		TRY_EXIT(filter_read_moment(invocation, invocation->until, arena, &filter->until));
		filter->before = filter_find_start(invocation, &filter->until, arena);
	}
	if (invocation->author == NULL)
		return EXIT_OK;
	filter->author_text = invocation->author;
	filter->has_author = regcomp(&filter->author, invocation->author, REG_NOSUB) == 0;
	return filter->has_author
	           ? EXIT_OK
	           : command_fail(EXIT_USAGE, "--author: '%s' is not a valid pattern for grep(1)", invocation->author);
}

void log_filter_fini(struct log_filter *filter)
{
	if (filter->has_author)
		regfree(&filter->author);
}

/* Negative if the change is older than the moment, and positive if it is newer. */
static int64_t filter_compare(const Etcfs__Control__Change *change, const struct moment *moment)
{
	struct when made;
	if (moment->time_ns == 0)
		return change->revision - strtoll(moment->when, NULL, 10);
	return when_parse(change->time, 0, &made) == ERR_OK ? made.time_ns - moment->time_ns : 0;
}

bool log_filter_has_ended(const struct log_filter *filter, const Etcfs__Control__Change *change)
{
	return filter->since.when != NULL && filter_compare(change, &filter->since) < 0;
}

static bool user_has_uid(const Etcfs__Control__Author *user, const char *uid, struct arena *arena)
{
	return user != NULL && strcmp(arena_format(arena, "%" PRIu32, user->uid), uid) == 0;
}

static bool filter_shows_author(const struct log_filter *filter, const Etcfs__Control__Change *change)
{
	AUTO_ARENA struct arena arena = {0};
	return !filter->has_author || regexec(&filter->author, author_name(change, &arena), 0, NULL, 0) == 0 ||
	       user_has_uid(change->author, filter->author_text, &arena) ||
	       user_has_uid(change->login, filter->author_text, &arena);
}

bool log_filter_shows(const struct log_filter *filter, const Etcfs__Control__Change *change)
{
	return (filter->until.when == NULL || filter_compare(change, &filter->until) <= 0) &&
	       filter_shows_author(filter, change);
}

void log_filter_narrow(const struct log_filter *filter, const Etcfs__Control__Change *change, struct arena *arena,
                       Etcfs__Control__LogRequest *request)
{
	for (size_t at = 0; at < request->n_unwanted; at++)
		if (author_user_compare(request->unwanted[at]->author, change->author) == 0 &&
		    author_user_compare(request->unwanted[at]->login, change->login) == 0)
			return;
	if (request->n_unwanted == FILTER_UNWANTED_MAX || filter_shows_author(filter, change))
		return;
	const Etcfs__Control__Authorship users = {
	    .base = PROTO_BASE(etcfs__control__authorship), .author = change->author, .login = change->login};
	request->unwanted = arena_more(arena, request->unwanted, request->n_unwanted, sizeof(void *));
	request->unwanted[request->n_unwanted++] = control_copy(&users.base, arena);
}
