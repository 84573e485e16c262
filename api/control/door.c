/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The control protocol as a transport for calls (struct rpc_transport), on the control socket, and on the client port
 * after an upgrade (api/http/http.c). Each frame from a client is a call of a method in api/control/rows.c, and each
 * answer is a frame. A connection has one call at a time: connection->state.
 */
#include <string.h>

#include "api/control/rows.h"
#include "api/service/service.h"
#include "base/idmap.h"
#include "base/log.h"
#include "base/proto.h"

/* ---- answers ---- */

static enum err door_put(struct buffer *buffer, const ProtobufCMessage *response, bool last)
{
	AUTO_ARENA struct arena arena;
	arena_init(&arena);
	struct idmap_ranges named = idmap_ranges(&idmap_of_cluster);
	const Etcfs__Control__Answer answer = {
	    .base = PROTO_BASE(etcfs__control__answer),
	    .response = proto_data(control_pack(response, &arena)),
	    .last = last,
	    .named_ids = named.text,
	};
	return control_put_frame(buffer, &answer.base);
}

static enum err door_send(void *link, const ProtobufCMessage *message)
{
	connection_flush_later(link);
	return door_put(connection_output(link), message, false);
}

static size_t door_room_bytes(const void *link)
{
	const struct connection *connection = link;
	return connection->output.size_max - connection_backlog_bytes(connection);
}

static enum err door_pack(const ProtobufCMessage *answer, struct buffer *buffer)
{
	return door_put(buffer, answer, true);
}

static void door_give(void *link, struct buffer *answer)
{
	buffer_put(connection_output(link), buffer_bytes(answer));
	buffer_fini(answer);
}

static size_t door_backlog_bytes(const void *link)
{
	return connection_backlog_bytes(link);
}

/* A refusal has the words for etcd's clients, too. */
static const char *door_detail(const struct rpc_call *call)
{
	static const char etcd[] = "etcdserver: ";
	bool is_for_etcd = call->detail != NULL && strncmp(call->detail, etcd, sizeof etcd - 1) == 0;
	return is_for_etcd ? call->detail + sizeof etcd - 1 : call->detail;
}

static void door_finish(void *link, const struct rpc_status *status)
{
	struct connection *connection = link;
	const struct rpc_call *call = connection->state;
	bool failed = status->code != RPC_OK;
	const Etcfs__Control__Answer end = {
	    .base = PROTO_BASE(etcfs__control__answer),
	    .error = (char *)(failed ? err_name(call->err) : ""),
	    .detail = (char *)(failed ? door_detail(call) : ""),
	    .last = true,
	};
	bool is_told = !failed && call->method->kind == RPC_UNARY; /* its answer is the last one */
	if (!is_told && control_put_frame(connection_output(connection), &end.base) != ERR_OK)
		connection->finishing = true; /* there is no room even for this: the client sees the connection end */
	connection->state = NULL;
	connection_resume(connection);
}

static const struct rpc_transport door_transport = {.send = door_send,
                                                    .room_bytes = door_room_bytes,
                                                    .pack = door_pack,
                                                    .give = door_give,
                                                    .backlog_bytes = door_backlog_bytes,
                                                    .finish = door_finish};

/* ---- calls ---- */

/* Larger requests are unpacked on another thread. */
enum {
	DOOR_SMALL_BYTES = 256 << 10,
};

/* The method of a call until its request has been unpacked. */
static const struct rpc_method door_small = {.name = "small"}, door_large = {.name = "large", .is_long = true};

struct door_letter {
	struct buffer input; /* has a large frame until it has been unpacked */
	struct bytes frame;
	const Etcfs__Control__Call *call; /* in the scratch arena */
	const struct rpc_method *method;
};

static enum err door_read(struct rpc_call *call)
{
	struct door_letter *letter = call->state;
	ProtobufCMessage *message;
	enum err err = control_unpack(&etcfs__control__call__descriptor, letter->frame, &call->scratch, &message);
	buffer_fini(&letter->input);
	if (err != ERR_OK)
		return err;
	letter->call = (const Etcfs__Control__Call *)message;
	letter->method = control_method_find(letter->call->method);
	if (letter->method == NULL)
		return rpc_explain(call, ERR_UNSUPPORTED,
		                   "etcfsd does not support the request '%.64s', probably because it is older than the "
		                   "etcfs command; upgrade etcfsd",
		                   letter->call->method);
	if (letter->call->message.len > LIMIT_MESSAGE_BYTES)
		return rpc_explain(call, ERR_TOO_LARGE, "the request is too large: the limit is %d bytes",
		                   LIMIT_MESSAGE_BYTES);
	call->message = arena_dup(&call->arena, proto_bytes(letter->call->message));
	return control_unpack(rpc_input(letter->method), proto_bytes(letter->call->request), &call->arena,
	                      &call->request);
}

static void door_begin(struct rpc_call *call, enum err err)
{
	struct door_letter *letter = call->state;
	const struct service *service = call->service;
	buffer_fini(&letter->input); /* still there if no thread could unpack it */
	if (err != ERR_OK) {
		rpc_fail(call, err);
		return;
	}
	uint64_t usual_ms = letter->method->changes ? service->write_timeout_ms : service->read_timeout_ms;
	call->method = letter->method;
	call->local = letter->call->local && !letter->method->changes;
	call->wait_ms = letter->call->timeout_ms != 0 ? letter->call->timeout_ms : usual_ms;
	rpc_set_token(call, bytes_of_string(letter->call->token));
	call->state = NULL;
	arena_fini(&call->scratch);
	rpc_restart_timeout(call);
	rpc_begin(call);
}

/* The frame takes the first `used` bytes of the input. */
static void door_call(struct connection *connection, struct bytes frame, size_t used)
{
	bool is_small = frame.size <= DOOR_SMALL_BYTES;
	struct rpc_call *call = rpc_call_new(connection->set->context, connection->credentials,
	                                     is_small ? &door_small : &door_large, &door_transport, connection);
	struct door_letter *letter = arena_zero(&call->arena, 1, sizeof *letter);
	letter->frame = frame;
	connection->state = call;
	call->state = letter;
	connection_pause(connection);
	if (!is_small)
		connection_take_input(connection, used, &letter->input);
	rpc_work(call, door_read, door_begin);
	if (is_small && !connection->closed)
		buffer_consume(&connection->input, used);
}

/* ---- the connection ---- */

static bool door_is_too_large(const struct connection *connection)
{
	return control_frame_bytes(buffer_bytes(&connection->input)) >
	       control_request_bytes_max(&connection->credentials->caller);
}

static void door_refuse_large(struct connection *connection)
{
	const Etcfs__Control__Answer refusal = {
	    .base = PROTO_BASE(etcfs__control__answer),
	    .error = (char *)err_name(ERR_TOO_LARGE),
	    .detail = (char *)"the request is larger than 4 MiB, the maximum for clients without a certificate",
	    .last = true,
	};
	_Static_assert(CONTROL_STRANGER_BYTES_MAX == 4 << 20, "the text has it, too");
	if (control_put_frame(connection_output(connection), &refusal.base) == ERR_OK)
		connection_finish(connection);
	else
		connection_close(connection);
}

static void door_received(struct connection *connection)
{
	while (!connection_is_busy(connection)) {
		struct bytes frame;
		size_t used;
		if (control_find_frame(buffer_bytes(&connection->input), &frame, &used) != ERR_OK) {
			log_info("control_frame_too_large", "bytes_max=%d", CONTROL_FRAME_BYTES_MAX);
			connection_close(connection);
			return;
		}
		if (door_is_too_large(connection)) {
			door_refuse_large(connection);
			return;
		}
		if (used == 0)
			return;
		door_call(connection, frame, used);
	}
}

static void door_drained(struct connection *connection)
{
	struct rpc_call *call = connection->state;
	if (call != NULL && rpc_room_is_made(call))
		rpc_drained(call);
}

/* A command still gets its whole answer. A watch continues at the next daemon. */
static void door_leaving(struct connection *connection)
{
	const struct rpc_call *call = connection->state;
	if (call != NULL && !call->method->endless)
		return;
	if (call == NULL && connection_backlog_bytes(connection) > 0)
		connection_finish(connection);
	else
		connection_close(connection);
}

static void door_closed(struct connection *connection)
{
	if (connection->state != NULL)
		rpc_abandon(connection->state);
	connection->state = NULL;
}

const struct connection_protocol control_protocol = {
    .name = "control",
    .connections_max = 1024, /* each watcher needs two, so this is well above twice FOLLOWERS_WATCHERS_MAX */
    .input_bytes_max = CONTROL_FRAME_HEAD_BYTES + CONTROL_FRAME_BYTES_MAX,
    .output_bytes_max = 2 * (CONTROL_FRAME_HEAD_BYTES + CONTROL_FRAME_BYTES_MAX),
    .request_ms_max = 60 * 1000,
    .idle_ms_max = 5 * 60 * 1000,
    .stalled_ms_max = 60 * 60 * 1000, /* a watch in a terminal may be stopped for long */
    .opened = connection_ignore,      /* no state before the first call */
    .received = door_received,
    .drained = door_drained,
    .leaving = door_leaving,
    .closed = door_closed,
};
