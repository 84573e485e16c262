/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs recover: makes the survivor of a lost majority a working cluster. The daemon does the work. */
#include <inttypes.h>
#include <linux/magic.h>
#include <poll.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/vfs.h>

#include "base/file.h"
#include "base/proto.h"
#include "base/quantity.h"
#include "base/setting.h"
#include "base/url.h"
#include "base/visible.h"
#include "cli/change/change.h"
#include "cli/common/command.h"
#include "client/node/client.h"
#include "client/terminal/terminal.h"

enum { RECOVER_ASK_MS = 100, RECOVER_MOUNT_MS = 3000 };
enum { RECOVER_COPIES = 3 /* of the state, while the daemon works */, RECOVER_SPARE_BYTES = 64 << 20 };

struct recovery {
	const struct invocation *invocation;
	struct arena *arena;
	const Etcfs__Control__StatusResponse *before;
	Etcfs__Control__RecoverResult result;
	const Etcfs__Control__RecoverResponse *plan;
};

static const char *recover_up_since(const Etcfs__Control__StatusResponse *status)
{
	for (size_t at = 0; at < status->n_members; at++)
		if (status->members[at]->self)
			return status->members[at]->up_since;
	return "";
}

/* ---- the questions ---- */

/* A daemon that has just started has not heard from the others yet. */
static enum cli_exit recover_look(struct recovery *recovery)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	enum cli_exit status;
	do
		status = client_ask(recovery->invocation, "status", &request.base, recovery->arena, &recovery->before);
	while (status == EXIT_OK && recovery->before->connecting && poll(NULL, 0, RECOVER_ASK_MS) == 0);
	return status;
}

static void recover_add_unapplied(struct recovery *recovery, const Etcfs__Control__RecoverResponse *plan)
{
	const Etcfs__Control__StatusResponse *known = recovery->before;
	Etcfs__Control__StatusResponse *all = arena_take(recovery->arena, sizeof *all);
	*all = *known;
	all->n_members += plan->n_unapplied;
	all->members = arena_zero(recovery->arena, all->n_members, sizeof(void *));
	for (size_t at = 0; at < all->n_members; at++)
		all->members[at] = at < known->n_members ? known->members[at] : plan->unapplied[at - known->n_members];
	recovery->before = all;
}

static void recover_tell_members(struct recovery *recovery)
{
	const Etcfs__Control__StatusResponse *before = recovery->before;
	Etcfs__Control__RecoverResult *result = &recovery->result;
	bool prints = !recovery->invocation->json;
	result->dropped = arena_zero(recovery->arena, before->n_members, sizeof *result->dropped);
	if (prints)
		terminal_print(
		    "%s will become the only voter of a new cluster. These members will be dropped for good:\n",
		    visible_string(before->name, recovery->arena));
	for (size_t at = 0; at < before->n_members; at++) {
		const Etcfs__Control__Member *member = before->members[at];
		if (member->self || member->reads_only)
			continue;
		result->dropped[result->n_dropped++] = member->name;
		if (prints)
			terminal_print("  %s at %s (%s)\n", visible_string(member->name, recovery->arena),
			               visible_string(member->peer_urls, recovery->arena),
			               member->reachable            ? "still running"
			               : member->trouble[0] != '\0' ? member->trouble
			                                            : "not responding");
	}
	for (size_t at = 0; prints && at < before->n_members; at++)
		if (before->members[at]->reads_only)
			terminal_print(
			    "%s will stay a read-only member, but you will have to set up its machine again.\n",
			    visible_string(before->members[at]->name, recovery->arena));
}

static void recover_tell_loss(const struct recovery *recovery, bool is_answered)
{
	if (recovery->plan->was_refused)
		printf("Another member has refused this one. If 'etcfs recover' was run there, it has newer changes, "
		       "and you\n"
		       "should set up this machine again as a new member instead.\n");
	if (!recovery->result.complete)
		printf(
		    "This member may have missed changes after revision %" PRId64
		    ". They will be lost, including any revocations\n"
		    "of users, keys and certificates. Synced files that differ will be put on hold on every machine.\n",
		    recovery->before->revision);
	else
		printf("This member has every acknowledged change%s.\nAll files will be kept.\n",
		       is_answered ? "" : ", unless its disk was ever restored from a snapshot");
	printf("Programs that have files open on the mount will have to be restarted.\n");
}

/* Either answer does harm if it is wrong, so there is no default, and a habitual "y" is not accepted.
 * False: the input has ended. */
static bool recover_ask_rolled_back(struct recovery *recovery)
{
	char answer[64];
	fflush(stdout);
	fputs("A disk that was restored from a snapshot or a backup may lack changes, so 'yes' holds the synced\n"
	      "files that differ. A restore does not count if this machine has caught up with the other one since.\n",
	      stderr);
	do {
		fputs("Was this machine's disk rolled back? [yes/no] ", stderr);
		fflush(stderr);
		if (fgets(answer, sizeof answer, stdin) == NULL)
			return false;
		recovery->result.complete = strcasecmp(answer, "no\n") == 0;
	} while (!recovery->result.complete && strcasecmp(answer, "yes\n") != 0);
	return true;
}

static enum cli_exit recover_confirm(struct recovery *recovery)
{
	const struct invocation *invocation = recovery->invocation;
	bool has_person = terminal_has_person() && !invocation->json;
	bool is_answered = invocation->rolled_back != NULL || !recovery->result.complete;
	recover_tell_members(recovery);
	if (!is_answered && has_person && !invocation->dry_run) {
		if (!recover_ask_rolled_back(recovery))
			return change_declined();
		is_answered = true;
	}
	if (!invocation->json)
		recover_tell_loss(recovery, is_answered);
	if (invocation->dry_run || (invocation->yes && is_answered))
		return EXIT_OK;
	if (has_person)
		return terminal_confirm("Are the missing members lost for good, and do you want to continue?")
		           ? EXIT_OK
		           : change_declined();
	fflush(stdout);
	return command_fail(EXIT_FAILED, "nothing was changed; to continue without a terminal, pass --yes%s",
	                    is_answered ? ""
	                                : ", and say with '--rolled-back no' or '--rolled-back yes' whether this "
	                                  "machine's disk was restored from a snapshot and has not caught up since");
}

/* ---- the work ---- */

/* A descriptor that becomes readable when the daemon ends. -1: it runs in another PID namespace. */
static int recover_watch_daemon(const struct recovery *recovery)
{
	struct client client;
	struct ucred peer = {0};
	socklen_t size = sizeof peer;
	if (client_open(recovery->invocation, recovery->arena, &client) != EXIT_OK)
		return -1;
	int fd =
	    getsockopt(client.stream.fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 ? pidfd_open(peer.pid, 0) : -1;
	client_close(&client);
	return fd;
}

/* The daemon answers before it has mounted. In another mount namespace, the mount may never appear. */
static void recover_wait_for_mount(const char *mount)
{
	struct statfs status;
	for (int left_ms = RECOVER_MOUNT_MS; mount[0] != '\0' && left_ms > 0; left_ms -= RECOVER_ASK_MS) {
		if (statfs(mount, &status) == 0 && status.f_type == FUSE_SUPER_MAGIC)
			return;
		poll(NULL, 0, RECOVER_ASK_MS);
	}
}

/* The process that knew the reason is gone, and could not leave a note on a full disk. */
static enum cli_exit recover_fail(const struct recovery *recovery)
{
	uint64_t needed = RECOVER_SPARE_BYTES;
	uint64_t room = file_room(client_data_directory(recovery->invocation, recovery->arena));
	for (size_t at = 0; at < recovery->before->n_members; at++)
		if (recovery->before->members[at]->self)
			needed += RECOVER_COPIES * (recovery->before->members[at]->store_bytes +
			                            recovery->before->members[at]->log_bytes);
	const char *hint = room >= needed ? ""
	                                  : arena_format(recovery->arena,
	                                                 "the disk is probably too full: it has %" PRIu64
	                                                 " MiB free, and a recovery may need %" PRIu64 " MiB; ",
	                                                 room >> 20, needed >> 20);
	return command_fail(
	    EXIT_FAILED,
	    "the recovery has failed, and nothing was changed; %slook for 'recover_failed' in the log of etcfsd", hint);
}

/* The daemon closes its socket while it works. If it fails, it starts again as the old member. */
static enum cli_exit recover_wait(struct recovery *recovery, int daemon)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	struct problem ignored;
	const struct invocation quiet = client_quiet(recovery->invocation, &ignored);
	while (poll(&(struct pollfd){.fd = daemon, .events = POLLIN}, 1, RECOVER_ASK_MS) <= 0) {
		AUTO_ARENA struct arena arena = {0};
		const Etcfs__Control__StatusResponse *now;
		if (client_ask(&quiet, "status", &request.base, &arena, &now) != EXIT_OK ||
		    strcmp(recover_up_since(now), recover_up_since(recovery->before)) == 0)
			continue;
		if (strcmp(now->cluster_id, recovery->before->cluster_id) == 0)
			return recover_fail(recovery);
		recovery->result.cluster_id = arena_format(recovery->arena, "%s", now->cluster_id);
		if (now->has_quorum)
			return EXIT_OK;
	}
	return command_fail(EXIT_FAILED, "etcfsd has exited during the recovery; check its log, start it, and repeat "
	                                 "this command if it still has no quorum");
}

/* In a cluster with read-only members, a machine only gets write access if it was added before it joins. */
static void recover_tell_setup(const Etcfs__Control__Member *member, bool has_readers, struct arena *arena)
{
	struct setting_list urls = setting_list(member->peer_urls, arena);
	struct problem ignored;
	struct url url;
	const char *name = visible_string(member->name, arena);
	if (urls.count == 0 || url_parse(urls.words[0], "", arena, &url, &ignored) != ERR_OK)
		return;
	if (url.tls)
		terminal_print("  etcfs setup %s%s=%s\n", member->reads_only ? "--read-only " : "", name,
		               strstr(url_format(&url, "https", arena), "//") + 2);
	else
		terminal_print("  etcfsd --join URL-OF-THIS-MEMBER --name %s --listen-peer-urls %s    (on %s)\n", name,
		               urls.words[0], name);
	if (has_readers && !member->reads_only)
		terminal_print("  etcfs member add %s %s    (before it starts, or it will be read-only)\n", name,
		               visible_string(urls.words[0], arena));
}

/* The install guide moves the CA to a machine outside the cluster. `etcfs setup` has to run there, and that machine has
 * no daemon to ask for the members, so the user needs this member's URL for --join. */
static void recover_tell_ca(const Etcfs__Control__Member *self, struct arena *arena)
{
	struct setting_list urls = setting_list(self->peer_urls, arena);
	struct problem ignored;
	struct url url;
	if (urls.count == 0 || url_parse(urls.words[0], "", arena, &url, &ignored) != ERR_OK || !url.tls)
		return;
	terminal_print("Run 'etcfs setup' on the machine that has the CA. If that is another one, add\n"
	               "'--join %s'.\n",
	               url_format(&url, "https", arena));
}

static void recover_tell_result(const struct recovery *recovery)
{
	const Etcfs__Control__RecoverResult *result = &recovery->result;
	bool has_readers = false;
	for (size_t at = 0; at < recovery->before->n_members; at++)
		has_readers |= recovery->before->members[at]->reads_only;
	terminal_print("\nThe cluster is working again. A copy of the old state, with its history, is in\n  %s\n",
	               result->old_state);
	if (!result->complete)
		printf("Repeat any recent revocations, and compare the held files with 'etcfs sync diff' before you "
		       "pull.\n");
	printf("\nAn old machine can only come back as a new member, after you have removed its /var/lib/etcfs,\n"
	       "/etc/etcfsd.conf and /etc/etcfs-certificates. To add a machine, run:\n");
	for (size_t at = 0; at < recovery->before->n_members; at++)
		if (!recovery->before->members[at]->self)
			recover_tell_setup(recovery->before->members[at], has_readers, recovery->arena);
	for (size_t at = 0; at < recovery->before->n_members; at++)
		if (recovery->before->members[at]->self)
			recover_tell_ca(recovery->before->members[at], recovery->arena);
	printf("A second machine gets no vote by itself. To make a pair, run 'etcfs member promote NAME' once it "
	       "has joined.\n");
}

static void recover_warn_of_certificate(const struct recovery *recovery, const Etcfs__Control__Member *member)
{
	struct setting_list urls = setting_list(member->peer_urls, recovery->arena);
	struct problem ignored;
	struct url url;
	if (member->self || urls.count == 0 ||
	    url_parse(urls.words[0], "", recovery->arena, &url, &ignored) != ERR_OK || !url.tls)
		return;
	for (size_t at = 0; at < recovery->plan->n_ends_certificates; at++)
		if (recovery->plan->ends_certificates[at] == quantity_id(member->id))
			return;
	fflush(stdout);
	command_warn("the certificate of %s may still be valid, because it is from another CA, is shared, or was never "
	             "recorded; unless you revoke it, the machine can join again",
	             visible_string(member->name, recovery->arena));
}

static enum cli_exit recover_run(struct recovery *recovery, uint64_t last_index)
{
	const Etcfs__Control__RecoverRequest request = {.base = PROTO_BASE(etcfs__control__recover_request),
	                                                .last_index = last_index,
	                                                .rolled_back = !recovery->result.complete};
	const Etcfs__Control__RecoverResponse *response;
	AUTO_FD int daemon = recover_watch_daemon(recovery);
	fflush(stdout);
	enum cli_exit status = client_ask(recovery->invocation, "recover", &request.base, recovery->arena, &response);
	if (status == EXIT_OK)
		status = recover_wait(recovery, daemon);
	if (status != EXIT_OK)
		return status;
	recover_wait_for_mount(recovery->before->mount);
	recovery->result.complete = response->complete;
	recovery->result.old_state =
	    arena_format(recovery->arena, "%s/%s%s", client_data_directory(recovery->invocation, recovery->arena),
	                 response->old_state, recovery->result.cluster_id);
	if (!recovery->invocation->json)
		recover_tell_result(recovery);
	for (size_t at = 0; at < recovery->before->n_members; at++)
		recover_warn_of_certificate(recovery, recovery->before->members[at]);
	return EXIT_OK;
}

static enum cli_exit command_recover(const struct invocation *invocation, struct arena *arena)
{
	struct recovery recovery = {invocation, arena, .result = ETCFS__CONTROL__RECOVER_RESULT__INIT};
	Etcfs__Control__RecoverRequest request = ETCFS__CONTROL__RECOVER_REQUEST__INIT;
	const Etcfs__Control__RecoverResponse *plan;
	const char *answer = invocation->rolled_back != NULL ? invocation->rolled_back : "no";
	request.rolled_back = strcmp(answer, "yes") == 0;
	if (!request.rolled_back && strcmp(answer, "no") != 0)
		return command_fail(EXIT_USAGE, "--rolled-back must be 'yes' or 'no', not '%s'", answer);
	if (client_is_remote(invocation))
		return command_fail(EXIT_USAGE, "cannot recover through --endpoint; log in to the surviving member");
	enum cli_exit status = recover_look(&recovery);
	if (status == EXIT_OK)
		status = client_ask(invocation, "recover", &request.base, arena, &plan);
	if (status != EXIT_OK)
		return status;
	recover_add_unapplied(&recovery, plan);
	recovery.result.complete = plan->complete;
	recovery.plan = plan;
	status = recover_confirm(&recovery);
	if (status == EXIT_OK && !invocation->dry_run)
		status = recover_run(&recovery, plan->last_index);
	if (status == EXIT_OK && invocation->json)
		control_print_json(stdout, &recovery.result.base, CONTROL_INDENTED);
	else if (status == EXIT_OK && invocation->dry_run)
		printf("a dry run: nothing was changed\n");
	return status;
}

const struct command cmd_recover = {
    .name = "recover",
    .group = "Cluster",
    .summary = "continue on this member after losing most voters for good",
    .options = {OPT_ROLLED_BACK, OPT_DRY_RUN, OPT_YES},
    .run = command_recover,
    .help = "Makes this member the only voter of a new cluster, which the old members cannot rejoin with\n"
            "their data. Run it on one survivor while etcfsd is running. It shows what may be lost, and asks\n"
            "first. The old state is kept in the data directory, and the mount is mounted again.\n"
            "The other members' certificates end as after etcfs member remove, so set up their machines again.\n"
            "\n"
            "One of two voters has every acknowledged change, unless its disk was restored from a snapshot.\n"
            "Sync then publishes its waiting edits. Any other survivor may have missed changes, so sync holds\n"
            "the files that differ.\n"
            "Scripts must pass --yes, and on one of two voters also --rolled-back.\n"
            "\n"
            "Examples\n"
            "  etcfs recover\n"
            "  etcfs recover --yes --rolled-back no\n",
};
