/* SPDX-License-Identifier: Apache-2.0 */
/* Many calls and many messages at once, on one connection: none waits for data that another has not sent or read. */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <stdatomic.h>
#include <string.h>

#include "api/grpc/private.h"
#include "base/proto.h"
#include "tests/support/solo.h"
#include "tests/unit/api/rpc_fixture.h"

#define PUT "/etcdserverpb.KV/Put"
#define WATCH "/etcdserverpb.Watch/Watch"
#define KEEP_ALIVE "/etcdserverpb.Lease/LeaseKeepAlive"

enum {
	CALLS_MAX = 120,
	HALF_BYTES = 200000,
	STREAMS = 10000,  /* an earlier limit of connections was 4,096 */
	MESSAGES = 20000, /* many times the limits for unanswered requests and unsent answers */
};

static atomic_uint_least64_t stopped_ns; /* the time of the clock; 0: it runs */

uint64_t __real_clock_steady_ns(void);
uint64_t __wrap_clock_steady_ns(void);
uint64_t __wrap_clock_steady_ns(void)
{
	uint64_t now_ns = atomic_load(&stopped_ns);
	return now_ns != 0 ? now_ns : __real_clock_steady_ns();
}

static Etcdserverpb__PutRequest put_of(const char *key, size_t size)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	put.key = proto_data(bytes_of_string(key));
	put.value = proto_data(bytes_of(arena_zero(&rpc_client.arena, 1, size), size));
	return put;
}

/* nghttp2 sends one frame of each call in turn, like Go's clients, so none is complete before nearly all are. */
static void put_in_turn(size_t count, size_t size)
{
	struct client_call *calls[CALLS_MAX];
	const Etcdserverpb__PutRequest put = put_of("/a", size);
	for (size_t at = 0; at < count; at++) {
		calls[at] = client_begin(&rpc_client, PUT, NULL);
		client_send(calls[at], &put.base);
		client_end(calls[at]);
	}
	for (size_t at = 0; at < count; at++) {
		client_until_closed(calls[at]);
		assert_string_equal(calls[at]->message, "");
		assert_int_equal(calls[at]->code, RPC_OK);
	}
}

static void large_messages_whose_frames_come_in_turn_all_arrive(void **state)
{
	(void)state;
	put_in_turn(100, 100 * 1000);
	put_in_turn(20, FIXTURE_VALUE_BYTES_MAX - 64);
}

/* The messages are larger than the initial window, as their headers say. The other calls go on without them. */
static void who_sends_half_a_message_keeps_nobody_waiting(void **state)
{
	(void)state;
	struct client_call *halves[CALLS_MAX];
	const uint8_t head[] = {0, 0, 0x18, 0, 0} /* 1.5 MiB should follow */;
	struct bytes half = bytes_of(arena_zero(&rpc_client.arena, 1, HALF_BYTES), HALF_BYTES);
	for (size_t at = 0; at < CALLS_MAX; at++) {
		halves[at] = client_begin(&rpc_client, PUT, NULL);
		client_send_raw(halves[at], bytes_of(head, sizeof head));
		client_send_raw(halves[at], half);
	}
	put_in_turn(20, 60 * 1000);
	for (size_t at = 0; at < CALLS_MAX; at++)
		client_reset(halves[at]);
	put_in_turn(20, 200 * 1000);
}

/* An endless stream may send one large message after the other. */
static void large_messages_of_one_stream_all_arrive(void **state)
{
	(void)state;
	enum { KEY_BYTES = 100 * 1000, COUNT = 30 };
	struct client_call *call = client_begin(&rpc_client, WATCH, NULL);
	for (size_t at = 0; at < COUNT; at++) {
		Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
		Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
		size_t size = at % 3 == 0 ? 5 * KEY_BYTES : at % 3 == 1 ? 20000 : KEY_BYTES;
		create.key = proto_data(bytes_of(arena_zero(&rpc_client.arena, 1, size), size));
		request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
		request.create_request = &create;
		client_send(call, &request.base);
	}
	client_until_messages(call, COUNT);
}

static void send_create(struct client_call *call)
{
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	create.key = proto_data(BYTES_LITERAL("/a"));
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	client_send(call, &request.base);
}

/* Java and Rust libraries use one stream for each watch. */
static void a_connection_has_as_many_streams_as_its_client_wants(void **state)
{
	(void)state;
	static struct client_call *watches[STREAMS];
	for (size_t at = 0; at < STREAMS; at++) {
		watches[at] = client_begin(&rpc_client, WATCH, NULL);
		send_create(watches[at]);
	}
	client_until_messages(watches[STREAMS - 1], 1);
	put_in_turn(1, 10);
	for (size_t at = 0; at < STREAMS; at++)
		client_until_messages(watches[at], 2);
}

/* Each call keeps its token. Together, tokens must not fill the memory. */
static void large_tokens_count(void **state)
{
	(void)state;
	enum { TOKEN_BYTES = 8000 };
	static const struct {
		const char *path;
		size_t too_many;
	} kinds[] = {{WATCH, GRPC_LASTING_MAX / (TOKEN_BYTES / GRPC_LASTING_HEAD_BYTES + 1) + 1},
	             {PUT, GRPC_KEPT_BYTES_MAX / TOKEN_BYTES + 1}};
	static char token[TOKEN_BYTES + 1];
	const char *const fields[] = {"token", memset(token, 'x', TOKEN_BYTES), NULL};
	atomic_store(&stopped_ns,
	             __real_clock_steady_ns()); /* the first calls must not time out before the last comes */
	for (size_t kind = 0; kind < sizeof kinds / sizeof *kinds; kind++) {
		struct client_call *call = NULL;
		for (size_t at = 0; at < kinds[kind].too_many; at++)
			call = client_begin(&rpc_client, kinds[kind].path, fields);
		client_until_closed(call);
		assert_int_equal(call->code, RPC_RESOURCE_EXHAUSTED);
		put_in_turn(1, 10);
	}
	atomic_store(&stopped_ns, 0);
}

/* The watches are freed some at a time, while changes arrive. */
static void who_leaves_many_watches_is_told_nothing_more(void **state)
{
	enum { ROUNDS = 3, CHANGES = 200 };
	struct fixture *fixture = fixture_of(state);
	for (int round = 0; round < ROUNDS; round++) {
		struct client leaving;
		struct client_call *last = NULL;
		client_open(&leaving, fixture_connect_http(fixture));
		for (size_t at = 0; at < STREAMS; at++) {
			last = client_begin(&leaving, WATCH, NULL);
			send_create(last);
		}
		client_until_messages(last, 1);
		client_close(&leaving);
		for (int at = 0; at < CHANGES; at++)
			fixture_put_elsewhere(fixture, "/a", BYTES_LITERAL("x"));
		put_in_turn(1, 10);
	}
}

/* Waits for one answer: the server has then received everything that was sent before. */
static void pass_by(void)
{
	Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
	rpc_answer_of("/etcdserverpb.Maintenance/Status", &request, &etcdserverpb__status_response__descriptor);
}

static void assert_kept(struct client_call *call, size_t at, int64_t id)
{
	const Etcdserverpb__LeaseKeepAliveResponse *answer =
	    client_message(call, at, &etcdserverpb__lease_keep_alive_response__descriptor);
	assert_int_equal(answer->id, id);
}

static void keep_alives_in_a_burst_are_all_answered(void **state)
{
	struct replica *replica = fixture_of(state)->replica;
	struct client_call *call = client_begin(&rpc_client, KEEP_ALIVE, NULL);
	solo_hold(replica); /* the leader answers none of them for now */
	for (int64_t id = 1; id <= MESSAGES; id++) {
		Etcdserverpb__LeaseKeepAliveRequest request = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
		request.id = id;
		client_send(call, &request.base);
	}
	client_end(call);
	pass_by();
	assert_false(call->closed);
	solo_release(replica);
	client_until_closed(call);
	assert_int_equal(call->code, RPC_OK);
	assert_int_equal(call->message_count, MESSAGES);
	for (int64_t id = 1; id <= MESSAGES; id++)
		assert_kept(call, (size_t)id - 1, id);
}

static void watches_that_are_asked_for_in_a_burst_are_all_made(void **state)
{
	(void)state;
	struct client_call *call = client_begin(&rpc_client, WATCH, NULL);
	for (size_t at = 0; at < MESSAGES; at++)
		send_create(call);
	client_until_messages(call, MESSAGES);
	assert_false(call->closed);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, rpc_fixture_begin, rpc_fixture_end)
	const struct CMUnitTest tests[] = {
	    CASE(large_messages_whose_frames_come_in_turn_all_arrive),
	    CASE(who_sends_half_a_message_keeps_nobody_waiting),
	    CASE(large_messages_of_one_stream_all_arrive),
	    CASE(a_connection_has_as_many_streams_as_its_client_wants),
	    CASE(large_tokens_count),
	    CASE(who_leaves_many_watches_is_told_nothing_more),
	    CASE(keep_alives_in_a_burst_are_all_answered),
	    CASE(watches_that_are_asked_for_in_a_burst_are_all_made),
	};
	return UNIT_RUN(tests);
}
