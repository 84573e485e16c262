/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/greeting.h"

#include "base/log.h"
#include "base/proto.h"
#include "cli/notify/diff.h"
#include "cli/notify/survey.h"
#include "client/node/client.h"

static enum err greeting_find_path(const struct invocation *invocation, struct bytes path, struct arena *arena)
{
	const Etcfs__Control__ListRequest request = {
	    .base = PROTO_BASE(etcfs__control__list_request), .directory = proto_data(path), .limit = 1};
	const Etcfs__Control__GetRequest get = {.base = PROTO_BASE(etcfs__control__get_request),
	                                        .key = proto_data(scope_trim(path))};
	const ProtobufCMessage *response;
	enum err err = client_try(invocation, "list", &request.base, arena, &response);
	return err == ERR_NOT_FOUND ? client_try(invocation, "get", &get.base, arena, &response) : err;
}

const char *greeting_compose(const struct invocation *invocation, const char *node, struct arena *arena)
{
	const char *found = "", *missing = "";
	for (size_t at = 0; at < invocation->argument_count; at++) {
		struct bytes path = bytes_of_string(invocation->arguments[at]);
		enum err err = greeting_find_path(invocation, path, arena);
		if (diff_may_retry(err))
			return NULL;
		const char **list = err == ERR_OK ? &found : &missing;
		*list = arena_format(arena, "%s %s", *list, survey_text(path, arena));
	}
	if (missing[0] != '\0')
		log_warn("notify_path_matches_nothing",
		         "paths=\"%s\" remedy=\"unless they will be created later, use paths that `etcfs ls /` shows\"",
		         missing + 1);
	return arena_format(arena, "notifications enabled on %s%s%s%s%s", node,
	                    missing[0] != '\0' ? ", but nothing matches" : "", missing,
	                    found[0] != '\0' ? ", watching" : "", found);
}
