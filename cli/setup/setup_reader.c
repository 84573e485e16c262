/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/setup_reader.h"

#include <string.h>

#include "base/proto.h"
#include "client/node/client.h"

/* As after `etcdctl member add`. Of the other member only the URL counts, and its name is not known. */
void setup_reader_restrict(struct setup_node *node, const char *url, struct arena *arena)
{
	const char *other = strcmp(node->name, "member") != 0 ? "member" : "other";
	node->initial_cluster = arena_format(arena, "%s=%s,%s=%s", other, node->join, node->name, url);
	node->initial_cluster_state = "existing";
	node->join = NULL;
}

static bool reader_is_among(const Etcfs__Control__MembersResponse *list, const char *name, const char *url)
{
	for (size_t at = 0; at < list->n_members; at++) {
		const Etcfs__Control__MemberAddress *member = list->members[at];
		if (member->reads_only && strcmp(member->name, name) == 0 && member->n_peer_urls > 0 &&
		    strcmp(member->peer_urls[0], url) == 0)
			return true;
	}
	return false;
}

bool setup_reader_is_forced(const char *data_directory, const char *name, struct arena *arena)
{
	struct problem ignored;
	const struct invocation node = {.data_directory = data_directory, .problem = &ignored};
	const Etcfs__Control__MembersRequest ask = ETCFS__CONTROL__MEMBERS_REQUEST__INIT;
	const Etcfs__Control__MembersResponse *list;
	bool has_reader = false;
	enum cli_exit status = client_ask(&node, "members", &ask.base, arena, &list);
	for (size_t at = 0; status == EXIT_OK && at < list->n_members; at++) {
		if (strcmp(list->members[at]->name, name) == 0)
			return false; /* it has the rights that it was added with */
		has_reader |= list->members[at]->reads_only;
	}
	return has_reader;
}

enum err setup_reader_add(const char *data_directory, const char *name, const char *url, struct arena *arena,
                          struct problem *ret_problem)
{
	struct problem cause = {""};
	const struct invocation node = {.data_directory = data_directory, .problem = &cause};
	const Etcfs__Control__MembersRequest ask = ETCFS__CONTROL__MEMBERS_REQUEST__INIT;
	const Etcfs__Control__MemberChangeRequest add = {.base = PROTO_BASE(etcfs__control__member_change_request),
	                                                 .kind = ETCFS__CONTROL__MEMBER_CHANGE_KIND__add,
	                                                 .member = (char *)name,
	                                                 .peer_url = (char *)url,
	                                                 .reads_only = true};
	const Etcfs__Control__MembersResponse *list;
	const Etcfs__Control__MemberResponse *added;
	enum cli_exit status = client_ask(&node, "members", &ask.base, arena, &list);
	if (status == EXIT_OK && !reader_is_among(list, name, url))
		status = client_ask(&node, "member_change", &add.base, arena, &added);
	if (status == EXIT_NO_CONNECTION)
		return problem_set(ret_problem,
		                   "cannot add %s as a read-only member: the local daemon (data directory %s) is not "
		                   "responding; start it, or pass --join with the peer URL of another member",
		                   name, data_directory);
	return status == EXIT_OK ? ERR_OK : problem_set(ret_problem, "cannot add %s: %s", name, cause.text);
}
