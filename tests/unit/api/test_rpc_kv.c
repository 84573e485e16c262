/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <string.h>

#include "base/limits.h"
#include "base/proto.h"
#include "tests/support/solo.h"
#include "tests/unit/api/rpc_fixture.h"

#define KV "/etcdserverpb.KV/"

static const char compacted[] = "etcdserver: mvcc: required revision has been compacted";

/* ---- compaction ---- */

static void a_physical_compaction_is_answered_when_what_it_left_is_gone(void **state)
{
	struct fixture *fixture = fixture_of(state);
	struct kv *kv = replica_kv(fixture->replica);
	Etcdserverpb__CompactionRequest request = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	for (int at = 0; at < 3000; at++)
		fixture_put_elsewhere(fixture, "/a", BYTES_LITERAL("x"));
	request.revision = 3000;
	request.physical = true;
	const Etcdserverpb__CompactionResponse *answer =
	    rpc_answer_of(KV "Compact", &request, &etcdserverpb__compaction_response__descriptor);
	assert_int_equal(kv_swept(kv), 3000);
	assert_int_equal(answer->header->revision, 3001);
	assert_refused(KV "Compact", &request, RPC_OUT_OF_RANGE, compacted);
	request.revision = 3002;
	assert_refused(KV "Compact", &request, RPC_OUT_OF_RANGE,
	               "etcdserver: mvcc: required revision is a future revision");
}

static void who_waits_for_a_compaction_may_go(void **state)
{
	struct fixture *fixture = fixture_of(state);
	Etcdserverpb__CompactionRequest request = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	for (int at = 0; at < 3000; at++)
		fixture_put_elsewhere(fixture, "/a", BYTES_LITERAL("x"));
	request.revision = 3000;
	request.physical = true;
	struct client_call *call = client_begin(&rpc_client, KV "Compact", NULL);
	client_send(call, &request.base);
	client_end(call);
	client_turn(&rpc_client);
	client_reset(call);
	client_until_over(call);
}

/* ---- ranges ---- */

enum { KEYS = 100, VALUE_BYTES = 50000 }; /* several pieces, and more than a stream may have unsent */

static char value[VALUE_BYTES];

static void fill(struct fixture *fixture)
{
	memset(value, 'x', sizeof value);
	for (int at = 0; at < KEYS; at++)
		fixture_put_elsewhere(fixture, arena_format(&fixture->arena, "/r/%03d", at),
		                      bytes_of(value, sizeof value));
}

static Etcdserverpb__RangeRequest range_of(const char *start, const char *end)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	request.key = proto_data(bytes_of_string(start));
	request.range_end = proto_data(bytes_of_string(end));
	return request;
}

static struct client_call *stream_begin(const Etcdserverpb__RangeRequest *request)
{
	struct client_call *call = client_begin(&rpc_client, KV "RangeStream", NULL);
	client_send(call, &request->base);
	client_end(call);
	return call;
}

static const Etcdserverpb__RangeResponse *piece(const struct client_call *call, size_t at)
{
	const Etcdserverpb__RangeStreamResponse *message =
	    client_message(call, at, &etcdserverpb__range_stream_response__descriptor);
	return message->range_response;
}

/* The pieces together are the first `count` of the keys that fill() made. */
static const Etcdserverpb__RangeResponse *assert_pieces(const struct client_call *call, size_t count)
{
	size_t seen = 0;
	assert_string_equal(call->message, "");
	assert_int_equal(call->code, RPC_OK);
	for (size_t at = 0; at < call->message_count; at++) {
		const Etcdserverpb__RangeResponse *part = piece(call, at);
		bool last = at + 1 == call->message_count;
		assert_true(last ? part->header != NULL : part->header == NULL && part->n_kvs != 0);
		for (size_t i = 0; i < part->n_kvs; i++, seen++)
			assert_int_equal(part->kvs[i]->mod_revision, (int64_t)seen + 2);
	}
	assert_int_equal(seen, count);
	return piece(call, call->message_count - 1);
}

static void a_range_is_streamed_in_pieces(void **state)
{
	fill(fixture_of(state));
	Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	struct client_call *call = stream_begin(&request);
	client_until_closed(call);
	assert_true(call->message_count > 10);
	const Etcdserverpb__RangeResponse *last = assert_pieces(call, KEYS);
	assert_int_equal(last->count, KEYS);
	assert_int_equal(last->header->revision, KEYS + 1);
	assert_false(last->more);
	request.limit = 30;
	call = stream_begin(&request);
	client_until_closed(call);
	last = assert_pieces(call, 30);
	assert_int_equal(last->count, KEYS);
	assert_true(last->more);
	request = range_of("/none", "/nonf");
	call = stream_begin(&request);
	client_until_closed(call);
	assert_int_equal(assert_pieces(call, 0)->count, 0);
}

enum { MANY = 10000 };

static void fill_many(struct fixture *fixture, int part)
{
	struct kv_op *ops = arena_zero(&fixture->arena, MANY, sizeof *ops);
	for (int at = 0; at < MANY; at++)
		ops[at] = (struct kv_op){
		    .kind = KV_PUT,
		    .put = {.key = bytes_of_string(arena_format(&fixture->arena, "/r/%02d%05d", part, at)),
		            .keep_attr = true}};
	struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = ops, .success_count = MANY}};
	struct kv_result *result = solo_apply_remote(fixture->replica, &command);
	assert_int_equal(result->err, ERR_OK);
	kv_result_free(result);
}

/* A client that reads nothing: its answers stay unsent. */
static void open_slow_client(struct fixture *fixture, struct client *slow)
{
	const nghttp2_settings_entry shut = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0};
	client_open(slow, fixture_connect_http(fixture));
	assert_int_equal(nghttp2_submit_settings(slow->session, NGHTTP2_FLAG_NONE, &shut, 1), 0);
	assert_true(client_turn(slow)); /* the server reads a connection only once it knows its user */
}

/* Asks, and waits for the headers of the answer. */
static struct client_call *ask_slowly(struct client *slow, const char *path, const Etcdserverpb__RangeRequest *request)
{
	struct client_call *call = client_begin(slow, path, NULL);
	client_send(call, &request->base);
	client_end(call);
	while (call->http_status == -1)
		client_turn(slow);
	return call;
}

enum { SMALL_CALLS = 10 /* enough turns for the loop to build all answers that there is room for */ };

static void pass_by(void)
{
	const Etcdserverpb__RangeRequest little = range_of("/a", "");
	for (int at = 0; at < SMALL_CALLS; at++)
		rpc_answer_of(KV "Range", &little, &etcdserverpb__range_response__descriptor);
}

/* The call waits for the client that reads nothing, until that one disconnects. */
static void waits_for(struct client *slow, const char *path, const Etcdserverpb__RangeRequest *request)
{
	struct client_call *call = client_begin(&rpc_client, path, NULL);
	client_send(call, &request->base);
	client_end(call);
	pass_by();
	assert_int_equal(call->http_status, -1);
	client_close(slow);
	client_until_closed(call);
	assert_string_equal(call->message, "");
	assert_int_equal(call->code, RPC_OK);
}

/* Also when the answers are complete. */
static void large_answers_that_nobody_fetches_are_counted(void **state)
{
	enum { ANSWERS = 2 /* of about 4 MiB */ };
	struct fixture *fixture = fixture_of(state);
	struct client slow;
	size_t size = FIXTURE_VALUE_BYTES_MAX - 64;
	fill_many(fixture, 0);
	fixture_put_elsewhere(fixture, "/r/last", bytes_of(arena_zero(&fixture->arena, 1, size), size));
	const Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	open_slow_client(fixture, &slow);
	for (int at = 0; at < ANSWERS; at++) {
		struct client_call *call = client_begin(&slow, KV "Range", NULL);
		client_send(call, &request.base);
		client_end(call);
		assert_int_equal(nghttp2_session_send(slow.session), 0);
		pass_by();
	}
	waits_for(&slow, KV "Range", &request);
}

static void streams_that_nobody_fetches_are_counted(void **state)
{
	enum { STREAMS = FIXTURE_ANSWERS_BYTES_MAX / 4 * 5 / (512 << 10) /* small answers have a quarter more */ };
	struct fixture *fixture = fixture_of(state);
	struct client slow;
	fill(fixture);
	const Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	open_slow_client(fixture, &slow);
	for (int at = 0; at < STREAMS; at++)
		assert_int_equal(ask_slowly(&slow, KV "RangeStream", &request)->code, -1);
	waits_for(&slow, KV "RangeStream", &request);
}

static void what_is_too_much_to_be_deleted_at_once_is_told_so(void **state)
{
	for (int part = 0; part <= LIMIT_TXN_KEYS / MANY; part++)
		fill_many(fixture_of(state), part);
	Etcdserverpb__DeleteRangeRequest request = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	request.key = proto_data(BYTES_LITERAL("/r/"));
	request.range_end = proto_data(BYTES_LITERAL("/r0"));
	assert_refused(KV "DeleteRange", &request, RPC_INVALID_ARGUMENT,
	               "etcdserver: the range has too many keys to delete at once; delete it in smaller ranges");
	request.range_end = proto_data(BYTES_LITERAL("/r/05"));
	const Etcdserverpb__DeleteRangeResponse *answer =
	    rpc_answer_of(KV "DeleteRange", &request, &etcdserverpb__delete_range_response__descriptor);
	assert_int_equal(answer->deleted, 5 * MANY);
}

/* Keys after the limit are counted in further pieces, which are not sent. The range is not a directory, whose number of
 * keys is known. */
static void only_what_has_records_is_sent_before_the_end(void **state)
{
	fill_many(fixture_of(state), 0);
	Etcdserverpb__RangeRequest request = range_of("/r/", "/s");
	request.limit = 1;
	struct client_call *call = stream_begin(&request);
	client_until_closed(call);
	assert_int_equal(call->message_count, 2); /* the record, and the end */
	assert_int_equal(assert_pieces(call, 1)->count, MANY);
}

/* As Kubernetes clients do: each page begins after the previous one, at the revision of the first. */
static void pages_count_what_is_left_whoever_changes_what_meanwhile(void **state)
{
	enum { PAGES = 7, PAGE = 3, ALL = PAGES * PAGE - 1 };
	struct fixture *fixture = fixture_of(state);
	for (int at = 0; at < ALL; at++)
		fixture_put_elsewhere(fixture, arena_format(&fixture->arena, "/r/%03d", at), BYTES_LITERAL("x"));
	Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	request.limit = PAGE;
	for (int page = 0; page < PAGES; page++) {
		const Etcdserverpb__RangeResponse *answer =
		    rpc_answer_of(KV "Range", &request, &etcdserverpb__range_response__descriptor);
		bool last = page == PAGES - 1;
		assert_int_equal(answer->count, ALL - page * PAGE);
		assert_int_equal(answer->n_kvs, last ? PAGE - 1 : PAGE);
		assert_true(answer->more == !last);
		if (page == 0)
			request.revision = answer->header->revision;
		struct bytes key = proto_bytes(answer->kvs[answer->n_kvs - 1]->key);
		request.key = proto_data(
		    bytes_of_string(arena_format(&fixture->arena, "%.*s ", (int)key.size, (const char *)key.data)));
		request.key.data[request.key.len - 1] = 0;
		fixture_put_elsewhere(fixture, arena_format(&fixture->arena, "/r/9%02d", page), BYTES_LITERAL("x"));
	}
	request = range_of("/r/", "/r0");
	request.limit = 1; /* now there are more keys */
	const Etcdserverpb__RangeResponse *answer =
	    rpc_answer_of(KV "Range", &request, &etcdserverpb__range_response__descriptor);
	assert_int_equal(answer->count, ALL + PAGES);
}

/* The client has read a part, and delays no one meanwhile. */
static void a_stream_stands_at_the_state_that_it_began_with(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fill(fixture);
	const Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	struct client_call *call = stream_begin(&request);
	client_until_messages(call, 1);
	fixture_put_elsewhere(fixture, "/r/099", BYTES_LITERAL("new"));
	struct kv_command compact = {.kind = KV_COMMAND_COMPACT, .compact = {.revision = KEYS + 2}};
	kv_result_free(solo_apply_remote(fixture->replica, &compact));
	client_until_closed(call);
	assert_int_equal(assert_pieces(call, KEYS)->header->revision, KEYS + 1);
}

static void what_cannot_be_streamed_says_so(void **state)
{
	Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	assert_refused(KV "RangeStream", &request, RPC_UNIMPLEMENTED,
	               "RangeStream does not support custom sort orders");
	request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
	request.revision = 9;
	assert_refused(KV "RangeStream", &request, RPC_OUT_OF_RANGE,
	               "etcdserver: mvcc: required revision is a future revision");
	request = range_of("", "");
	assert_refused(KV "RangeStream", &request, RPC_INVALID_ARGUMENT, "etcdserver: key is not provided");
}

static void a_sort_target_without_an_order_is_streamed_by_key(void **state)
{
	struct fixture *fixture = fixture_of(state);
	fixture_put_elsewhere(fixture, "/r/a", BYTES_LITERAL("2"));
	fixture_put_elsewhere(fixture, "/r/b", BYTES_LITERAL("1"));
	Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	request.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__VALUE;
	struct client_call *call = stream_begin(&request);
	client_until_closed(call);
	assert_int_equal(assert_pieces(call, 2)->count, 2);
	request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
	assert_refused(KV "RangeStream", &request, RPC_UNIMPLEMENTED,
	               "RangeStream does not support custom sort orders");
}

static void who_leaves_a_stream_leaves_nothing_behind(void **state)
{
	fill(fixture_of(state));
	const Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	struct client_call *call = stream_begin(&request);
	client_until_messages(call, 1);
	client_reset(call);
	client_until_over(call);
	call = stream_begin(&request);
	client_turn(&rpc_client);
}

static void a_range_of_many_pieces_is_one_answer(void **state)
{
	fill(fixture_of(state));
	Etcdserverpb__RangeRequest request = range_of("/r/", "/r0");
	for (int round = 0; round < 2; round++) {
		const Etcdserverpb__RangeResponse *answer =
		    rpc_answer_of(KV "Range", &request, &etcdserverpb__range_response__descriptor);
		assert_int_equal(answer->n_kvs, KEYS);
		assert_int_equal(answer->count, KEYS);
		assert_int_equal(answer->kvs[round == 0 ? 0 : KEYS - 1]->mod_revision, 2);
		assert_int_equal(answer->kvs[0]->value.len, VALUE_BYTES);
		request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
	}
}

/* While one client does not read its large answer, the next large one waits, and small ones do not. */
static void large_answers_wait_for_each_other(void **state)
{
	enum { OTHERS = 2 };
	struct fixture *fixture = fixture_of(state);
	fill(fixture);
	const Etcdserverpb__RangeRequest request = range_of("/r/", "/r0"), small = range_of("/r/", "/r/005");
	struct client others[OTHERS], quick;
	struct client_call *calls[OTHERS], *slow = client_begin(&rpc_client, KV "Range", NULL);
	client_send(slow, &request.base);
	client_end(slow);
	while (slow->came.size == 0 && client_turn(&rpc_client))
		; /* gathered, and partly sent */
	for (size_t at = 0; at < OTHERS; at++) {
		client_open(&others[at], fixture_connect_http(fixture));
		calls[at] = client_begin(&others[at], KV "Range", NULL);
		client_send(calls[at], &request.base);
		client_end(calls[at]);
		client_ask(&others[at], KV "Range", &small.base); /* the large call is waiting by now */
	}
	client_open(&quick, fixture_connect_http(fixture));
	for (size_t at = 0; at < KEYS; at++)
		assert_int_equal(client_ask(&quick, KV "Range", &small.base)->code, RPC_OK);
	client_close(&quick);
	client_until_closed(slow);
	assert_int_equal(slow->code, RPC_OK);
	for (size_t at = 0; at < OTHERS; at++) {
		client_until_closed(calls[at]);
		assert_string_equal(calls[at]->message, "");
		assert_int_equal(calls[at]->code, RPC_OK);
		client_close(&others[at]);
	}
}

/* It would otherwise wait for ever. */
static void what_is_larger_than_all_answers_may_be_is_refused(void **state)
{
	static const char *const prefixes[] = {"/r/", "/s/"};
	struct fixture *fixture = fixture_of(state);
	for (size_t at = 0; at < 2 * KEYS; at++)
		fixture_put_elsewhere(fixture, arena_format(&fixture->arena, "%s%04zu", prefixes[at % 2], at),
		                      bytes_of(value, sizeof value));
	const Etcdserverpb__RangeRequest all = range_of("/", "0"), half = range_of("/r/", "/r0");
	assert_refused(KV "Range", &all, RPC_RESOURCE_EXHAUSTED,
	               "etcdserver: too much response data is waiting to be sent to clients; set a limit in the "
	               "request, or use RangeStream");
	rpc_answer_of(KV "Range", &half, &etcdserverpb__range_response__descriptor);
}

/* ---- transactions that only read ---- */

struct question {
	Etcdserverpb__TxnRequest txn;
	Etcdserverpb__Compare compare, *compares[1];
	Etcdserverpb__RequestOp op, *ops[1];
	Etcdserverpb__RangeRequest range;
};

/* Asks whether the create revision of /a is 2; with `ranges` also reads /a, if so. */
static void ask(struct question *question, bool ranges, bool serializable)
{
	etcdserverpb__txn_request__init(&question->txn);
	etcdserverpb__compare__init(&question->compare);
	etcdserverpb__request_op__init(&question->op);
	question->range = range_of("/a", "");
	question->range.serializable = serializable;
	question->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	question->op.request_range = &question->range;
	question->compare.key = proto_data(BYTES_LITERAL("/a"));
	question->compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	question->compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	question->compare.create_revision = 2;
	question->compares[0] = &question->compare;
	question->ops[0] = &question->op;
	question->txn.compare = question->compares;
	question->txn.n_compare = 1;
	question->txn.success = question->ops;
	question->txn.n_success = ranges ? 1 : 0;
}

static void what_changes_nothing_is_no_entry_of_the_log(void **state)
{
	struct fixture *fixture = fixture_of(state);
	struct question question;
	fixture_put(fixture, "/a", "one");
	uint64_t proposals = solo_proposals(fixture->replica);
	ask(&question, true, false);
	const Etcdserverpb__TxnResponse *answer =
	    rpc_answer_of(KV "Txn", &question.txn, &etcdserverpb__txn_response__descriptor);
	assert_true(answer->succeeded);
	assert_int_equal(answer->header->revision, 2);
	assert_int_equal(answer->responses[0]->response_range->header->revision, 2);
	assert_int_equal(answer->responses[0]->response_range->n_kvs, 1);
	assert_int_equal(solo_proposals(fixture->replica), proposals);
	question.range.revision = 9;
	assert_refused(KV "Txn", &question.txn, RPC_OUT_OF_RANGE,
	               "etcdserver: mvcc: required revision is a future revision");
}

/* That includes transactions that only compare, but not those in which all reads are serializable. */
static void what_it_reads_is_never_old_unless_that_is_asked_for(void **state)
{
	struct fixture *fixture = fixture_of(state);
	struct question question;
	fixture_put(fixture, "/a", "one");
	solo_set_weather(fixture->replica, SOLO_NO_QUORUM);
	static const char *const soon[] = {"grpc-timeout", "200m", NULL};
	for (int round = 0; round < 2; round++) {
		ask(&question, round == 0, false);
		struct client_call *call = client_begin(&rpc_client, KV "Txn", soon);
		client_send(call, &question.txn.base);
		client_end(call);
		client_until_closed(call);
		assert_int_equal(call->code, RPC_DEADLINE_EXCEEDED);
	}
	ask(&question, true, true);
	const Etcdserverpb__TxnResponse *answer =
	    rpc_answer_of(KV "Txn", &question.txn, &etcdserverpb__txn_response__descriptor);
	assert_true(answer->succeeded);
	solo_set_weather(fixture->replica, SOLO_FAIR);
}

static struct client_call *begin_to_ask(const char *path, const ProtobufCMessage *request)
{
	struct client_call *call = client_begin(&rpc_client, path, NULL);
	client_send(call, request);
	client_end(call);
	return call;
}

/* It is read in pieces, so small requests after it are answered first. This one only counts, because its answer would
 * be large, too. */
static void one_that_reads_much_holds_nobody_up(void **state)
{
	struct question question;
	Etcdserverpb__RequestOp *ops[64];
	fixture_put(fixture_of(state), "/a", "one");
	fill(fixture_of(state));
	ask(&question, true, true);
	question.range = range_of("/r/", "/s");
	question.range.serializable = question.range.count_only = true;
	for (size_t at = 0; at < sizeof ops / sizeof *ops; at++)
		ops[at] = &question.op;
	question.txn.success = ops;
	question.txn.n_success = sizeof ops / sizeof *ops;
	Etcdserverpb__RangeRequest little = range_of("/a", "");
	little.serializable = true;
	struct client_call *much = begin_to_ask(KV "Txn", &question.txn.base);
	struct client_call *behind = begin_to_ask(KV "Range", &little.base);
	client_send_at_once(&rpc_client);
	client_until_closed(behind);
	assert_int_equal(behind->code, RPC_OK);
	client_until_closed(much);
	assert_true(behind->closed_as < much->closed_as); /* a late client reads both answers at once */
	const Etcdserverpb__TxnResponse *answer = client_message(much, 0, &etcdserverpb__txn_response__descriptor);
	assert_int_equal(answer->n_responses, question.txn.n_success);
	assert_int_equal(answer->responses[63]->response_range->count, KEYS);
	assert_int_equal(answer->header->revision, KEYS + 2);
	much = begin_to_ask(KV "Txn", &question.txn.base); /* a client that disconnects leaves nothing behind */
	behind = begin_to_ask(KV "Range", &little.base);
	client_until_closed(behind);
	client_reset(much);
	client_until_closed(much);
}

static void one_that_reads_too_much_is_refused(void **state)
{
	struct question question;
	fill(fixture_of(state));
	ask(&question, true, false);
	question.range = range_of("/r/", "/r0");
	question.txn.n_compare = 0;
	question.txn.n_success = 2;
	question.txn.success = (Etcdserverpb__RequestOp *[]){&question.op, &question.op};
	assert_refused(KV "Txn", &question.txn, RPC_RESOURCE_EXHAUSTED,
	               "etcdserver: too much response data is waiting to be sent to clients; set a limit in the "
	               "request, or use RangeStream");
	question.txn.n_success = 1;
	const Etcdserverpb__TxnResponse *answer =
	    rpc_answer_of(KV "Txn", &question.txn, &etcdserverpb__txn_response__descriptor);
	assert_int_equal(answer->responses[0]->response_range->n_kvs, KEYS);
}

static void requests_that_change_have_a_size(void **state)
{
	enum { MOST = 1536 << 10 };
	static char large[MOST];
	(void)state;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	put.key = proto_data(BYTES_LITERAL("/a"));
	put.value = proto_data(bytes_of(large, MOST - 20));
	rpc_answer_of(KV "Put", &put, &etcdserverpb__put_response__descriptor);
	put.value.len = MOST;
	assert_refused(KV "Put", &put, RPC_INVALID_ARGUMENT, "etcdserver: request is too large");
}

/* ---- changes that came with a snapshot ---- */

static void what_nobody_knows_any_more_is_not_made_up(void **state)
{
	static const char unknown[] = "etcdserver: request timed out, possibly due to previous leader failure";
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__DeleteRangeRequest del = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	put.key = del.key = proto_data(BYTES_LITERAL("/a"));
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	txn.success = (Etcdserverpb__RequestOp *[]){&op};
	txn.n_success = 1;
	solo_set_weather(fixture_of(state)->replica, SOLO_ANSWERS_FORGOTTEN);
	const Etcdserverpb__PutResponse *answer =
	    rpc_answer_of(KV "Put", &put, &etcdserverpb__put_response__descriptor);
	assert_int_equal(answer->header->revision, 2);
	put.prev_kv = true;
	assert_refused(KV "Put", &put, RPC_UNAVAILABLE, unknown);
	assert_refused(KV "Txn", &txn, RPC_UNAVAILABLE, unknown);
	assert_refused(KV "DeleteRange", &del, RPC_UNAVAILABLE, unknown);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, rpc_fixture_begin, rpc_fixture_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_physical_compaction_is_answered_when_what_it_left_is_gone),
	    CASE(who_waits_for_a_compaction_may_go),
	    CASE(a_range_is_streamed_in_pieces),
	    CASE(pages_count_what_is_left_whoever_changes_what_meanwhile),
	    CASE(only_what_has_records_is_sent_before_the_end),
	    CASE(large_answers_that_nobody_fetches_are_counted),
	    CASE(streams_that_nobody_fetches_are_counted),
	    CASE(what_is_too_much_to_be_deleted_at_once_is_told_so),
	    CASE(a_stream_stands_at_the_state_that_it_began_with),
	    CASE(what_cannot_be_streamed_says_so),
	    CASE(a_sort_target_without_an_order_is_streamed_by_key),
	    CASE(who_leaves_a_stream_leaves_nothing_behind),
	    CASE(a_range_of_many_pieces_is_one_answer),
	    CASE(large_answers_wait_for_each_other),
	    CASE(what_is_larger_than_all_answers_may_be_is_refused),
	    CASE(what_changes_nothing_is_no_entry_of_the_log),
	    CASE(what_it_reads_is_never_old_unless_that_is_asked_for),
	    CASE(one_that_reads_much_holds_nobody_up),
	    CASE(one_that_reads_too_much_is_refused),
	    CASE(requests_that_change_have_a_size),
	    CASE(what_nobody_knows_any_more_is_not_made_up),
	};
	return UNIT_RUN(tests);
}
