/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/reload_report.h"

#include <limits.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/proto.h"

enum {
	REPORT_COMMAND_BYTES_MAX = 200, /* enough to recognise it */
	REPORT_ANSWER_MS = 1000,
};

/* Prepared, because a signal handler cannot allocate. */
static struct {
	char socket[PATH_MAX]; /* "": the node does not know the watcher */
	struct bytes call;
} report_farewell;

static struct bytes report_pack_farewell(char *name, struct arena *arena)
{
	Etcfs__Control__Follower none = {.base = PROTO_BASE(etcfs__control__follower), .name = name};
	const Etcfs__Control__SyncReportRequest request = {.base = PROTO_BASE(etcfs__control__sync_report_request),
	                                                   .follower = &none};
	const Etcfs__Control__Call call = {.base = PROTO_BASE(etcfs__control__call),
	                                   .method = (char *)"sync_report",
	                                   .request = proto_data(control_pack(&request.base, arena))};
	AUTO_BUFFER struct buffer frame;
	buffer_init(&frame, CONTROL_FRAME_BYTES_MAX);
	enum err err = control_put_frame(&frame, &call.base);
	check(err == ERR_OK);
	return arena_dup(arena, buffer_bytes(&frame));
}

void reload_report_init(struct reload_report *report, const struct invocation *invocation, struct bytes path,
                        struct arena *arena)
{
	struct bytes command = bytes_of_string(invocation->exec != NULL ? invocation->exec : invocation->reloads[0]);
	char *name = arena_format(arena, "watch %08x %08x", crc32c(0, path), crc32c(0, command));
	command.size = command.size < REPORT_COMMAND_BYTES_MAX ? command.size : REPORT_COMMAND_BYTES_MAX;
	*report = (struct reload_report){
	    .invocation = invocation,
	    .state = {.base = PROTO_BASE(etcfs__control__followed),
	              .by = ETCFS__CONTROL__FOLLOWED_BY__watch,
	              .path = proto_data(command),
	              .key = proto_data(path),
	              .linked = report->linked},
	    .paths = {&report->state},
	    .follower = {
	        .base = PROTO_BASE(etcfs__control__follower), .name = name, .n_paths = 1, .paths = report->paths}};
	report_farewell.call = report_pack_farewell(name, arena);
}

/* With too many links, it counts as a follower of all keys. */
static void report_list_links(struct reload_report *report, const struct followed *followed)
{
	size_t count = 0;
	for (const struct followed_key *one = followed->keys; one < followed->keys + followed->count; one++) {
		if (!one->has_below || bytes_equal(one->key, proto_bytes(report->state.key)))
			continue;
		if (count == CONTROL_WITHIN_MAX)
			report->linked[count - 1] = proto_data(BYTES_LITERAL("/"));
		else
			report->linked[count++] = proto_data(one->key);
	}
	report->state.n_linked = count;
}

Etcfs__Control__Follower *reload_report_begin(struct reload_report *report, const struct client *client,
                                              const struct followed *followed)
{
	report->state.question = 0;
	if (geteuid() != 0 || client->remote.endpoint != NULL)
		return NULL;
	snprintf(report_farewell.socket, sizeof report_farewell.socket, "%s", client->path);
	report_list_links(report, followed);
	return &report->follower;
}

void reload_report_send(struct reload_report *report, const struct followed *followed)
{
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__SyncReportRequest request = {.base = PROTO_BASE(etcfs__control__sync_report_request),
	                                                   .follower = &report->follower};
	const Etcfs__Control__SyncReportResponse *response;
	struct problem problem;
	struct client client;
	if (report->state.question == 0)
		return;
	if (report->state.state == ETCFS__CONTROL__FOLLOWED_STATE__done)
		report->state.revision = report->state.seen;
	report_list_links(report, followed);
	if (client_open_at_once(report->invocation, &arena, &client, &problem) == EXIT_OK) {
		enum cli_exit status = client_send(&client, "sync_report", false, &request.base);
		if (status == EXIT_OK)
			status = client_receive(&client, REPORT_ANSWER_MS, &arena, &response);
		(void)status;
		client_close(&client);
	}
}

void reload_report_leave(void)
{
	struct pollfd node = {.events = POLLIN};
	if (report_farewell.socket[0] == '\0' || control_connect(report_farewell.socket, &node.fd) != ERR_OK)
		return;
	if (send(node.fd, report_farewell.call.data, report_farewell.call.size, MSG_NOSIGNAL) > 0)
		poll(&node, 1, REPORT_ANSWER_MS);
	close(node.fd);
}
