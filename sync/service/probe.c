/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/probe.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/dial.h"
#include "base/proto.h"
#include "client/reload/reload.h"
#include "sync/cluster/cluster.h"
#include "sync/policy/runs.h"

#define PROBE_NO_NODE "this machine lost contact with etcfsd"

enum {
	PROBE_INTERVAL_MS = 1000,
	PROBE_CONNECT_MS = 1500,      /* enough to repeat one lost packet */
	PROBE_SETTLE_MS = 2000,       /* longer than a read lease, and than an observer's heartbeat */
	PROBE_CONTACT_MS = 10 * 1000, /* an election takes less */
};

/* On a standby, the test would fail until its timeout, and keep the rollout waiting for that long. */
static struct shell_result probe_run_tests(const struct synced *synced, const struct probe_job *job, struct runs *runs,
                                           struct arena *arena)
{
	for (uint64_t began_ms = clock_steady_ms();; poll(NULL, 0, (int)runs->pause_ms)) {
		struct shell_result result = {0};
		for (size_t at = 0; at < synced->tests.count; at++) {
			const char *command = synced->tests.words[at];
			shell_run_next(&(struct shell_job){.name = arena_format(arena, "the test '%s'", command),
			                                   .command = command},
			               &result, arena);
		}
		if (runs_judge(runs, result.failure == NULL, clock_steady_ms() - began_ms) != RUNS_AGAIN ||
		    (result.failure != NULL && !job->may_be_slow && reload_is_stopped(synced)))
			return result;
	}
}

/* ---- the connection to the cluster ---- */

/* The URLs of the members with which this member has a working connection, including its own. */
static struct setting_list probe_list_peers(const Etcfs__Control__StatusResponse *status, struct arena *arena)
{
	const char *urls = "";
	for (size_t at = 0; at < status->n_members && status->observing == NULL; at++)
		if (status->members[at]->reachable)
			urls = arena_format(arena, "%s,%s", urls, status->members[at]->peer_urls);
	return setting_list(urls, arena);
}

/* Asks the other members to connect to this one. */
static const Etcfs__Control__RolloutResponse *probe_dial_back(const struct invocation *invocation, struct arena *arena)
{
	static const Etcfs__Control__RolloutResponse nobody = ETCFS__CONTROL__ROLLOUT_RESPONSE__INIT;
	const Etcfs__Control__RolloutRequest request = {.base = PROTO_BASE(etcfs__control__rollout_request),
	                                                .dial_back = true};
	const struct cluster_call call = {"rollout", &request.base, false, arena};
	const Etcfs__Control__RolloutResponse *response;
	struct cluster cluster;
	struct problem ignored;
	if (cluster_open(invocation, arena, &cluster, &ignored) != ERR_OK)
		return &nobody;
	if (cluster.status->observing != NULL || cluster_ask(&cluster, &call, &response, &ignored) != ERR_OK)
		response = &nobody;
	cluster_close(&cluster);
	return response;
}

static Etcfs__Control__DialResult probe_dial_result(const Etcfs__Control__Machine *machine)
{
	return machine->report != NULL ? machine->report->dial_result : ETCFS__CONTROL__DIAL_RESULT__not_dialed;
}

static void probe_add_peer(struct probe_result *result, const char *peer)
{
	size_t size = strlen(result->peers);
	if (size + strlen(peer) + 1 < sizeof result->peers)
		snprintf(result->peers + size, sizeof result->peers - size, "%s,", peer);
}

static void probe_find_peers(const struct invocation *invocation, struct probe_result *result, struct arena *arena)
{
	struct cluster cluster;
	struct problem ignored;
	if (cluster_open(invocation, arena, &cluster, &ignored) != ERR_OK)
		return;
	cluster_close(&cluster);
	const struct setting_list urls = probe_list_peers(cluster.status, arena);
	for (size_t at = 0; at < urls.count; at++)
		if (dial_any(urls.words[at], PROBE_CONNECT_MS))
			probe_add_peer(result, urls.words[at]);
	const Etcfs__Control__RolloutResponse *response = probe_dial_back(invocation, arena);
	for (size_t at = 0; at < response->n_machines; at++)
		if (probe_dial_result(response->machines[at]) == ETCFS__CONTROL__DIAL_RESULT__connected)
			probe_add_peer(result, arena_format(arena, "from %s", response->machines[at]->name));
}

/* False: none of the members that could connect in the baseline has replied, and *failure is unchanged. */
static bool probe_check_inbound(const struct invocation *invocation, const char *peers, struct arena *arena,
                                const char **failure)
{
	if (peers == NULL || strstr(peers, "from ") == NULL)
		return true;
	const Etcfs__Control__RolloutResponse *response = probe_dial_back(invocation, arena);
	bool has_reply = false;
	for (size_t at = 0; at < response->n_machines; at++) {
		const Etcfs__Control__Machine *machine = response->machines[at];
		if (strstr(peers, arena_format(arena, "from %s,", machine->name)) == NULL)
			continue;
		if (probe_dial_result(machine) == ETCFS__CONTROL__DIAL_RESULT__not_connected) {
			*failure = arena_format(
			    arena, "member %s could no longer open new connections to this machine's peer port",
			    machine->name);
			return true;
		}
		has_reply |= probe_dial_result(machine) == ETCFS__CONTROL__DIAL_RESULT__connected;
	}
	if (has_reply)
		*failure = NULL;
	return has_reply;
}

/* Lists a name that no file can have, because that needs a quorum. */
static bool probe_ping(struct cluster *cluster, const char *key, struct arena *arena)
{
	const Etcfs__Control__SyncListRequest request = {
	    .base = PROTO_BASE(etcfs__control__sync_list_request),
	    .path = proto_data(bytes_of_string(arena_format(arena, "%s/.", key)))};
	const struct cluster_call call = {"sync_list", &request.base, false, arena};
	const Etcfs__Control__SyncListResponse *response;
	return cluster_ask(cluster, &call, &response, &(struct problem){0}) == ERR_OK;
}

/* Most firewalls let established connections through, so a rule that blocks a peer would only take effect at the next
 * restart. A peer that has gone down does not count, because it is no longer listed. NULL: the connection works. */
static const char *probe_check_contact(const struct invocation *invocation, const struct synced *synced,
                                       const struct probe_job *job, uint64_t began_ms, struct arena *arena)
{
	struct cluster cluster;
	struct problem ignored;
	if (cluster_open(invocation, arena, &cluster, &ignored) != ERR_OK)
		return PROBE_NO_NODE;
	const Etcfs__Control__Observing *observing = cluster.status->observing;
	bool is_reachable =
	    cluster.status->has_quorum && (observing != NULL ? observing->age_ms < clock_steady_ms() - began_ms
	                                                     : probe_ping(&cluster, synced->key, arena));
	cluster_close(&cluster);
	if (!is_reachable)
		return "this machine lost contact with the cluster";
	const struct setting_list urls = probe_list_peers(cluster.status, arena);
	for (size_t at = 0; at < urls.count && job->peers != NULL; at++)
		if (strstr(job->peers, arena_format(arena, "%s,", urls.words[at])) != NULL &&
		    !dial_any(urls.words[at], PROBE_CONNECT_MS))
			return arena_format(arena, "this machine could no longer open new connections to %s",
			                    urls.words[at]);
	return NULL;
}

static const char *probe_wait_for_contact(const struct invocation *invocation, const struct synced *synced,
                                          const struct probe_job *job, uint64_t began_ms, struct arena *arena)
{
	uint64_t now_ms = clock_steady_ms(), until_ms = now_ms + PROBE_CONTACT_MS;
	if (now_ms < began_ms + PROBE_SETTLE_MS)
		poll(NULL, 0, (int)(began_ms + PROBE_SETTLE_MS - now_ms));
	for (const char *inbound = NULL;; poll(NULL, 0, PROBE_INTERVAL_MS)) {
		const char *failure = probe_check_contact(invocation, synced, job, began_ms, arena);
		if (failure == NULL && probe_check_inbound(invocation, job->peers, arena, &inbound) && inbound == NULL)
			return NULL;
		/* Silence is not a failure, but the firewall may be dropping the replies, so check contact again. */
		if (clock_steady_ms() >= until_ms)
			return failure ?: inbound ?: probe_check_contact(invocation, synced, job, began_ms, arena);
	}
}

/* ---- the process ---- */

/* `result` arrives with what earlier probes have learned about the test. */
static void probe_run(const struct invocation *invocation, const struct synced *synced, const struct probe_job *job,
                      struct probe_result *result)
{
	AUTO_ARENA struct arena arena = {0};
	struct runs runs = runs_begin(job->kind, synced->test_timeout_ms, result->doubted_runs);
	poll(NULL, 0, (int)runs.pause_ms);
	uint64_t began_ms = clock_steady_ms();
	struct shell_result tested =
	    job->reload.failure != NULL ? job->reload : probe_run_tests(synced, job, &runs, &arena);
	if (tested.failure != NULL && job->reload.failure == NULL && job->may_be_slow)
		tested.failure = arena_format(&arena, "%s (it did not pass within the --test-timeout of %s)",
		                              tested.failure, synced->test_timeout ?: "5s");
	const char *lost = NULL;
	if (job->needs_contact && job->kind == PROBE_BASELINE)
		probe_find_peers(invocation, result, &arena);
	else if (job->needs_contact)
		lost = probe_wait_for_contact(invocation, synced, job, began_ms, &arena);
	result->doubted_runs = runs.doubted_runs;
	result->has_lost_contact = lost != NULL;
	result->has_lost_node = lost != NULL && strcmp(lost, PROBE_NO_NODE) == 0;
	result->has_failed_service = tested.failure != NULL;
	snprintf(result->failure, sizeof result->failure, "%s%s%s", tested.failure ?: "",
	         tested.failure != NULL && lost != NULL ? ", and " : "", lost ?: "");
	snprintf(result->output, sizeof result->output, "%s", tested.output ?: "");
}

static void probe_stop(struct probe *probe)
{
	if (probe->socket < 0)
		return;
	kill(probe->pid, SIGKILL);
	TEMP_FAILURE_RETRY(waitpid(probe->pid, NULL, 0));
	close(probe->socket);
	probe->socket = -1;
}

/* If the process cannot be started, the next round tries again. */
void probe_ensure(struct probe *probe, const struct invocation *invocation, const struct synced *synced,
                  const struct probe_job *job)
{
	int ends[2];
	if (job->kind == PROBE_NONE || job->serial != probe->serial) {
		probe_stop(probe);
		probe->has_result = false;
	}
	if (job->kind == PROBE_NONE || probe->socket >= 0 || probe->has_result ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return;
	pid_t parent = getpid(), pid = fork();
	if (pid == 0) {
		struct probe_result result = {.serial = job->serial, .doubted_runs = probe->doubted_runs};
		if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
			_exit(EXIT_FAILED);
		probe_run(invocation, synced, job, &result);
		_exit(send(ends[1], &result, sizeof result, MSG_NOSIGNAL) < 0 ? EXIT_FAILED : EXIT_OK);
	}
	close(ends[1]);
	if (pid < 0)
		close(ends[0]);
	else
		*probe = (struct probe){
		    .socket = ends[0], .pid = pid, .serial = job->serial, .doubted_runs = probe->doubted_runs};
}

bool probe_read(struct probe *probe)
{
	if (probe->socket < 0)
		return false;
	ssize_t size = recv(probe->socket, &probe->result, sizeof probe->result, MSG_DONTWAIT);
	if (size < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	probe->has_result = size == (ssize_t)sizeof probe->result;
	probe->doubted_runs = probe->has_result ? probe->result.doubted_runs : probe->doubted_runs;
	probe_stop(probe);
	return true;
}
