/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs member add, remove, promote, demote, update, read-only, read-write; etcfs leader, leader move. */
#include <string.h>

#include "base/name.h"
#include "base/proto.h"
#include "base/url.h"
#include "base/visible.h"
#include "cli/common/command.h"
#include "client/node/client.h"
#include "client/terminal/terminal.h"

/* ---- member ---- */

/* The state of the member after the change. */
static const char *const member_changed[] = {
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__add] = "was added; start it on its machine with",
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__remove] = "was removed",
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__promote] = "votes",
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__demote] = "is no longer a voter",
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__update] = "now has the peer URL",
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__read_only] = "is now read-only",
    [ETCFS__CONTROL__MEMBER_CHANGE_KIND__read_write] = "can write again",
};

static void member_print(const Etcfs__Control__MemberChangeRequest *request,
                         const Etcfs__Control__MemberResponse *response)
{
	AUTO_ARENA struct arena arena = {0};
	const char *name = visible_string(response->name[0] != '\0' ? response->name : request->member, &arena);
	if (response->note[0] != '\0') {
		printf("%s\n", visible_string(response->note, &arena));
		return;
	}
	printf("%s (%s) %s", name, response->id, member_changed[request->kind]);
	if (request->kind == ETCFS__CONTROL__MEMBER_CHANGE_KIND__add)
		terminal_print("\n  etcfsd --join URL-OF-ANY-MEMBER --name %s --listen-peer-urls %s", name,
		               request->peer_url);
	else if (request->peer_url[0] != '\0')
		terminal_print(" %s", request->peer_url);
	putchar('\n');
}

/* Only a new member's name is checked: others are also found by their id. */
static enum cli_exit member_check(const Etcfs__Control__MemberChangeRequest *request, struct arena *arena)
{
	struct problem problem;
	struct url url;
	if (request->peer_url[0] != '\0' &&
	    url_parse(request->peer_url, "the peer URL", arena, &url, &problem) != ERR_OK)
		return command_fail(EXIT_USAGE, "%s", problem.text);
	if (request->kind == ETCFS__CONTROL__MEMBER_CHANGE_KIND__add && !name_is_valid(request->member))
		return command_fail(EXIT_USAGE, "'%s' is not a valid node name: " NAME_RULE, request->member);
	return EXIT_OK;
}

static enum cli_exit member_change(const struct invocation *invocation, Etcfs__Control__MemberChangeKind kind,
                                   struct arena *arena)
{
	const Etcfs__Control__MemberChangeRequest request = {
	    .base = PROTO_BASE(etcfs__control__member_change_request),
	    .kind = kind,
	    .member = (char *)invocation->arguments[0],
	    .peer_url = (char *)(invocation->argument_count == 2 ? invocation->arguments[1] : ""),
	    .reads_only = invocation->read_only,
	};
	const Etcfs__Control__MemberResponse *response;
	enum cli_exit status = member_check(&request, arena);
	if (status == EXIT_OK)
		status = client_ask(invocation, "member_change", &request.base, arena, &response);
	if (status != EXIT_OK)
		return status;
	if (invocation->json)
		control_print_json(stdout, &response->base, CONTROL_INDENTED);
	else
		member_print(&request, response);
	if (response->keeps_certificate)
		command_warn(
		    "its certificate may still be valid, because it is from another CA, is shared, or was never "
		    "recorded; unless you revoke it, the machine can join again");
	return EXIT_OK;
}

const struct command cmd_member = {
    .name = "member",
    .group = "Cluster",
    .summary = "list, add, remove and change members",
    .usage = "COMMAND",
    .help = "Manages which machines belong to the cluster, and which of them vote. You rarely need it to add\n"
            "a machine: one started with etcfsd --join adds itself, and can vote once it has caught up.\n"
            "\n"
            "You can run these commands on any node. NAME is a member's name or ID. A command returns when a\n"
            "majority has accepted the change. Changes that would cost the cluster its quorum are refused.\n",
};

static enum cli_exit command_member_add(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__add, arena);
}

const struct command cmd_member_add = {
    .name = "member add",
    .group = "Cluster",
    .summary = "add a member before starting its node",
    .usage = "NAME URL",
    .arguments = {{.type = ARG_MEMBER}, {.type = ARG_TEXT}},
    .options = {OPT_TIMEOUT, OPT_READ_ONLY},
    .run = command_member_add,
    .help = "Registers a new member with this peer URL, so that you decide in advance who joins. With\n"
            "--read-only, it receives every file but cannot change any; see etcfs member read-only --help.\n"
            "The member does not vote until it has caught up. Afterwards, run this on the new machine:\n"
            "  etcfsd --join URL-OF-ANY-MEMBER --name NAME --listen-peer-urls URL --mount DIR\n"
            "\n"
            "Examples\n"
            "  etcfs member add n4 tcp://10.0.0.4:2380\n"
            "  etcfs member add --read-only web7 https://10.0.0.17:2380\n",
};

static enum cli_exit command_member_remove(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__remove, arena);
}

const struct command cmd_member_remove = {
    .name = "member remove",
    .group = "Cluster",
    .summary = "permanently remove a member from the cluster",
    .usage = "NAME",
    .arguments = {{.type = ARG_MEMBER}},
    .options = {OPT_TIMEOUT},
    .run = command_member_remove,
    .help = "The member's daemon stops, and its data directory cannot be used again. Its certificate ends\n"
            "too, if it is from etcfs setup or etcfs cert. To bring the machine back, stop etcfsd there, and\n"
            "remove /etc/etcfsd.conf, /etc/etcfs-certificates and /var/lib/etcfs. Then add it as a new one:\n"
            "  etcfs setup NAME=ADDRESS\n"
            "\n"
            "Removal is refused if too few of the remaining voters are running. In that case, start one of\n"
            "them first, or replace a dead member with a new node:\n"
            "  etcfsd --join URL --replace NAME\n"
            "\n"
            "Examples\n"
            "  etcfs member remove n3\n"
            "  etcfs member remove 8e9e05c52164694d\n",
};

static enum cli_exit command_member_promote(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__promote, arena);
}

const struct command cmd_member_promote = {
    .name = "member promote",
    .group = "Cluster",
    .summary = "make a member a voter",
    .usage = "NAME",
    .arguments = {{.type = ARG_MEMBER}},
    .options = {OPT_TIMEOUT},
    .run = command_member_promote,
    .help = "Members that have caught up are promoted automatically, up to etcfsd --voters and always up to\n"
            "an odd number. Use this command to add a voter beyond that, or to undo a demotion. The member\n"
            "must have caught up first.\n"
            "\n"
            "Example\n"
            "  etcfs member promote n4\n",
};

static enum cli_exit command_member_demote(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__demote, arena);
}

const struct command cmd_member_demote = {
    .name = "member demote",
    .group = "Cluster",
    .summary = "make a member a non-voter",
    .usage = "NAME",
    .arguments = {{.type = ARG_MEMBER}},
    .options = {OPT_TIMEOUT},
    .run = command_member_demote,
    .help = "The member still receives every file, but no longer counts toward the quorum. Use this for a\n"
            "slow or distant machine, or before a long outage. It stays a non-voter until you run etcfs\n"
            "member promote.\n"
            "\n"
            "Example\n"
            "  etcfs member demote n5\n",
};

static enum cli_exit command_member_update(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__update, arena);
}

const struct command cmd_member_update = {
    .name = "member update",
    .group = "Cluster",
    .summary = "change the peer URL of a member",
    .usage = "NAME URL",
    .arguments = {{.type = ARG_MEMBER}, {.type = ARG_TEXT}},
    .options = {OPT_TIMEOUT},
    .run = command_member_update,
    .help = "Use this when a member moves to a new address. Afterwards, start its daemon at that address.\n"
            "\n"
            "Example\n"
            "  etcfs member update n2 tcp://10.0.1.2:2380\n",
};

static enum cli_exit command_member_read_only(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__read_only, arena);
}

const struct command cmd_member_read_only = {
    .name = "member read-only",
    .group = "Cluster",
    .summary = "make a member read-only",
    .usage = "NAME",
    .arguments = {{.type = ARG_MEMBER}},
    .options = {OPT_TIMEOUT},
    .run = command_member_read_only,
    .help = "Use this for machines that only consume configuration. The member still receives every file and\n"
            "event, but does not vote. Writes there fail with \"Read-only file system\", and locks with \"No\n"
            "locks available\". The other members enforce this, so even root on that machine cannot change\n"
            "files, although it can still read all of them.\n"
            "\n"
            "All members must use TLS, and this member needs a certificate of its own. Once a cluster has a\n"
            "read-only member, machines that join by themselves are read-only too. To add one that can\n"
            "write, run etcfs member add before it joins.\n"
            "\n"
            "Example\n"
            "  etcfs member read-only web7\n",
};

static enum cli_exit command_member_read_write(const struct invocation *invocation, struct arena *arena)
{
	return member_change(invocation, ETCFS__CONTROL__MEMBER_CHANGE_KIND__read_write, arena);
}

const struct command cmd_member_read_write = {
    .name = "member read-write",
    .group = "Cluster",
    .summary = "allow a read-only member to write again",
    .usage = "NAME",
    .arguments = {{.type = ARG_MEMBER}},
    .options = {OPT_TIMEOUT},
    .run = command_member_read_write,
    .help = "Undoes etcfs member read-only. Run it as root on a read-write member, or use an administrator's\n"
            "certificate.\n"
            "\n"
            "Example\n"
            "  etcfs member read-write web7\n",
};

/* ---- leader ---- */

static void leader_print(const struct invocation *invocation, const Etcfs__Control__MemberResponse *leader,
                         const char *after)
{
	AUTO_ARENA struct arena arena = {0};
	if (invocation->json)
		control_print_json(stdout, &leader->base, CONTROL_INDENTED);
	else
		printf("%s%s\n", visible_string(leader->name, &arena), after);
}

static enum cli_exit command_leader(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	Etcfs__Control__MemberResponse leader = ETCFS__CONTROL__MEMBER_RESPONSE__INIT;
	const Etcfs__Control__StatusResponse *status;
	enum cli_exit asked = client_ask(invocation, "status", &request.base, arena, &status);
	if (asked != EXIT_OK)
		return asked;
	if (status->observing != NULL)
		return command_fail(EXIT_FAILED,
		                    "cannot determine the leader from an observer; run this command on a member");
	for (size_t at = 0; at < status->n_members; at++) {
		if (strcmp(status->members[at]->role, "leader") == 0)
			leader.id = status->members[at]->id;
	}
	leader.name = status->leader;
	if (leader.name[0] == '\0')
		return command_fail(EXIT_FAILED, "cannot determine the leader, because this node has no quorum; run "
		                                 "'etcfs status' to see which members are unreachable");
	leader_print(invocation, &leader, "");
	return EXIT_OK;
}

const struct command cmd_leader = {
    .name = "leader",
    .group = "Cluster",
    .summary = "show the leader, or transfer leadership",
    .run = command_leader,
    .help = "Prints the name of the Raft leader, or fails if this node does not know of one. A disconnected\n"
            "node may print the previous leader, so do not use this to run a job on only one machine: use\n"
            "etcfs lock for that.\n"
            "\n"
            "Example\n"
            "  etcfs leader\n",
};

static enum cli_exit command_leader_move(const struct invocation *invocation, struct arena *arena)
{
	Etcfs__Control__LeaderMoveRequest request = ETCFS__CONTROL__LEADER_MOVE_REQUEST__INIT;
	const Etcfs__Control__MemberResponse *leader;
	if (invocation->argument_count == 1)
		request.member = (char *)invocation->arguments[0];
	enum cli_exit status = client_ask(invocation, "leader_move", &request.base, arena, &leader);
	if (status == EXIT_OK)
		leader_print(invocation, leader, " leads");
	return status;
}

const struct command cmd_leader_move = {
    .name = "leader move",
    .group = "Cluster",
    .summary = "transfer leadership to another member",
    .usage = "[NAME]",
    .arguments = {{.type = ARG_MEMBER, .optional = true}},
    .options = {OPT_TIMEOUT},
    .run = command_leader_move,
    .help = "Makes NAME the leader, or by default the most up-to-date voter. Writes pause for a few\n"
            "milliseconds. Use it before maintenance; a daemon that shuts down cleanly does it by itself.\n"
            "\n"
            "Examples\n"
            "  etcfs leader move\n"
            "  etcfs leader move n2\n",
};
