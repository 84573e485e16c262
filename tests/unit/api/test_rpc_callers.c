/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions of clients, and the words of a refusal. The test sets the user of each call, and counts the lines in
 * the log. */
#include "tests/unit/unit.h"

#include <string.h>

#include "api/proto/v3election.pb-c.h"
#include "base/log.h"
#include "base/proto.h"
#include "tests/support/solo.h"
#include "tests/unit/api/rpc_fixture.h"

#define KV "/etcdserverpb.KV/"
#define B(text) bytes_of_string(text)
#define REMEDY "change the permissions on the mount (see docs/permissions.md)"
#define FILES ": use sudo, or " REMEDY
#define DENIED "etcdserver: permission denied: user 1000 may not "

static const struct caller user = {.kind = CALLER_CLIENT, .uid = 1000, .gid = 1000}, root = {.kind = CALLER_CLIENT},
                           stranger = {.kind = CALLER_STRANGER, .uid = CALLER_NOBODY, .gid = CALLER_NOBODY};
static const struct caller *caller;
static unsigned logged;

/* The linker puts these in place of the originals. */
void __real_rpc_begin(struct rpc_call *call);
void __wrap_rpc_begin(struct rpc_call *call);
void __wrap_log_warn(const char *event, const char *format, ...);

void __wrap_rpc_begin(struct rpc_call *call)
{
	call->caller = caller;
	__real_rpc_begin(call);
}

void __wrap_log_warn(const char *event, const char *format, ...)
{
	logged += strcmp(event, "client_refused") == 0;
}

/* ---- the law: nobody looks into /private/, or makes files in /sudoers.d/, and closed files have an attr ---- */

static bool may_search(const struct kv_sight *sight, const struct caller *who, struct bytes prefix)
{
	return !bytes_have_prefix(prefix, B("/private/"));
}

static bool may_change(const struct kv_sight *sight, const struct caller *who, struct bytes key,
                       const struct kv_record *removed)
{
	return !bytes_have_prefix(key, B("/sudoers.d/"));
}

static bool may_use(const struct kv_sight *sight, const struct caller *who, const struct kv_record *record,
                    enum kv_want want)
{
	return record->attr.size == 0;
}

static const struct kv_law law = {.search = may_search, .list = may_search, .change = may_change, .use = may_use};

static int begin_older(void **state)
{
	fixture_law = &law;
	caller = &root;
	logged = 0;
	return rpc_fixture_begin(state);
}

static int begin(void **state)
{
	static const uint64_t member = SOLO_MEMBER;
	int failed = begin_older(state);
	for (uint32_t version = KV_CLUSTER_RAISED; version <= KV_CLUSTER_NEWEST; version++) {
		const struct kv_command raise = {.kind = KV_COMMAND_RAISE, .raise = {version, &member, 1}};
		kv_result_free(solo_apply_remote(fixture_of(state)->replica, &raise));
	}
	return failed;
}

/* As a program on the mount does. */
static void save(void **state, const char *key, const char *attr)
{
	const struct kv_op op = {.kind = KV_PUT, .put = {.key = B(key), .value = B("x"), .attr = B(attr)}};
	const struct kv_command command = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	kv_result_free(solo_apply_remote(fixture_of(state)->replica, &command));
}

/* ---- requests ---- */

static Etcdserverpb__PutRequest put_of(const char *key)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	request.key = proto_data(B(key));
	return request;
}

static Etcdserverpb__RangeRequest range_of(const char *key, const char *end)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	request.key = proto_data(B(key));
	request.range_end = proto_data(B(end));
	return request;
}

static struct client_call *watch(const char *key, const char *end, int64_t from)
{
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	create.key = proto_data(B(key));
	create.range_end = proto_data(B(end));
	create.start_revision = from;
	create.prev_kv = true;
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	struct client_call *call = client_begin(&rpc_client, "/etcdserverpb.Watch/Watch", NULL);
	client_send(call, &request.base);
	client_send(call, &request.base); /* waits for the first */
	client_until_messages(call, 2);
	return call;
}

static const Etcdserverpb__WatchResponse *response(struct client_call *call, size_t at)
{
	client_until_messages(call, at + 1);
	return client_message(call, at, &etcdserverpb__watch_response__descriptor);
}

/* ---- cases ---- */

static void a_change_is_refused(void **state)
{
	Etcdserverpb__PutRequest put = put_of("/sudoers.d/x"), good = put_of("/a");
	Etcdserverpb__DeleteRangeRequest delete = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	save(state, "/sudoers.d/y", "");
	caller = &user;
	assert_refused(KV "Put", &put, RPC_PERMISSION_DENIED, DENIED "write /sudoers.d/x" FILES);
	delete.key = proto_data(B("/sudoers.d/y"));
	assert_refused(KV "DeleteRange", &delete, RPC_PERMISSION_DENIED, DENIED "write /sudoers.d/y" FILES);
	rpc_answer_of(KV "Put", &good, &etcdserverpb__put_response__descriptor);
	struct kv_record record;
	struct kv_view *view = kv_view_open(replica_kv(fixture_of(state)->replica));
	assert_int_equal(kv_get(view, B("/a"), &fixture_of(state)->arena, &record), ERR_OK);
	kv_view_close(view);
	assert_int_equal(record.author.uid, 1000);
	caller = &root;
	rpc_answer_of(KV "Put", &put, &etcdserverpb__put_response__descriptor);
}

static void a_compaction_key_that_this_node_has_not_seen_is_not_deleted(void **state)
{
	const struct kv_op op = {.kind = KV_PUT, .put = {.key = B("compact_rev_key"), .value = B("1")}};
	const struct kv_command create = {.kind = KV_COMMAND_TXN, .txn = {.success = &op, .success_count = 1}};
	Etcdserverpb__DeleteRangeRequest delete = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	delete.key = proto_data(B("c"));
	delete.range_end = proto_data(B("d"));
	save(state, "cat", "");
	caller = &user;
	const Etcdserverpb__DeleteRangeResponse *answer =
	    rpc_answer_of(KV "DeleteRange", &delete, &etcdserverpb__delete_range_response__descriptor);
	assert_int_equal(answer->deleted, 1);
	solo_precede_next(fixture_of(state)->replica, &create);
	assert_refused(KV "DeleteRange", &delete, RPC_PERMISSION_DENIED,
	               DENIED
	               "write compact_rev_key: Kubernetes crashes if this key disappears, so leave it out of "
	               "the request; the API server itself needs the certificate from `etcfs cert user kubernetes`");
	caller = &root;
	answer = rpc_answer_of(KV "DeleteRange", &delete, &etcdserverpb__delete_range_response__descriptor);
	assert_int_equal(answer->deleted, 1);
}

static void a_read_is_refused(void **state)
{
	Etcdserverpb__RangeRequest one = range_of("/b", ""), all = range_of("/", "0");
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT, *ops = &op;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	op.request_range = &all;
	txn.success = &ops;
	txn.n_success = 1;
	save(state, "/a", "");
	save(state, "/b", "closed");
	for (size_t at = 0; at < 2; at++) {
		caller = at == 0 ? &user : &stranger;
		const char *why = at == 0 ? DENIED "read /b" FILES
		                          : "etcdserver: permission denied: a client on another machine may not read "
		                            "/b: use root on a member, or " REMEDY;
		assert_refused(KV "Range", &one, RPC_PERMISSION_DENIED, why);
		assert_refused(KV "Range", &all, RPC_PERMISSION_DENIED, why);
		assert_refused(KV "RangeStream", &all, RPC_PERMISSION_DENIED, why);
		assert_refused(KV "Txn", &txn, RPC_PERMISSION_DENIED, why);
	}
	assert_int_equal(logged, 2); /* once for each user and key */
	caller = &user;
	const char *answer =
	    fixture_http(fixture_of(state), "POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n"
	                                    "Connection: close\r\n\r\n{\"key\":\"L2I=\"}");
	assert_non_null(strstr(answer, "HTTP/1.1 403 "));
	assert_non_null(strstr(answer, DENIED "read /b" FILES));
}

/* The answer is the same whether there are keys or not. */
static void nobody_learns_what_a_closed_directory_lacks(void **state)
{
	static const struct {
		const char *start, *end;
	} ranges[] = {
	    {"/private/a", "/private/b"}, {"/private/", "/private0"}, {"/private/a", "/z"}, {"/a", "/private/b"}};
	Etcdserverpb__DeleteRangeRequest delete = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	V3electionpb__LeaderRequest leader = V3ELECTIONPB__LEADER_REQUEST__INIT;
	leader.name = proto_data(B("/private"));
	save(state, "/x", "");
	caller = &user;
	for (int turn = 0; turn < 2; turn++) {
		for (size_t at = 0; at < sizeof ranges / sizeof *ranges; at++) {
			Etcdserverpb__RangeRequest range = range_of(ranges[at].start, ranges[at].end);
			Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT, *compares = &compare;
			Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
			compare.key = delete.key = range.key;
			compare.range_end = delete.range_end = range.range_end;
			txn.compare = &compares;
			txn.n_compare = 1;
			assert_refused(KV "Range", &range, RPC_PERMISSION_DENIED, DENIED "read /private/" FILES);
			assert_refused(KV "RangeStream", &range, RPC_PERMISSION_DENIED, DENIED "read /private/" FILES);
			assert_refused(KV "Txn", &txn, RPC_PERMISSION_DENIED, DENIED "read /private/" FILES);
			assert_refused(KV "DeleteRange", &delete, RPC_PERMISSION_DENIED,
			               DENIED "write /private/" FILES);
			const Etcdserverpb__WatchResponse *answer =
			    response(watch(ranges[at].start, ranges[at].end, 0), 0);
			assert_string_equal(answer->cancel_reason, DENIED "read /private/" FILES);
		}
		assert_refused("/v3electionpb.Election/Leader", &leader, RPC_PERMISSION_DENIED,
		               DENIED "read /private/" FILES);
		save(state, "/private/a1", "");
	}
	Etcdserverpb__RangeRequest others = range_of("/privatf", "/z");
	rpc_answer_of(KV "Range", &others, &etcdserverpb__range_response__descriptor);
}

/* A page of a listing ends before the key that is refused. */
static void a_known_count_opens_no_range(void **state)
{
	Etcdserverpb__RangeRequest page = range_of("/", "0");
	save(state, "/a", "");
	save(state, "/b", "");
	save(state, "/c", "closed");
	page.limit = 1;
	rpc_answer_of(KV "Range", &page, &etcdserverpb__range_response__descriptor);
	page.key = proto_data(bytes_of("/a", 3));
	caller = &user;
	assert_refused(KV "Range", &page, RPC_PERMISSION_DENIED, DENIED "read /c" FILES);
}

static void a_watch_is_refused_or_leaves_out(void **state)
{
	save(state, "/a", "");
	save(state, "/b", "closed");
	caller = &user;
	struct client_call *refused = watch("/", "0", 0), *call = watch("/c", "/d", 2);
	for (size_t at = 0; at < 2; at++) {
		const Etcdserverpb__WatchResponse *answer = response(refused, at);
		assert_true(answer->created && answer->canceled);
		assert_string_equal(answer->cancel_reason, DENIED "read /b" FILES);
		assert_true(response(call, at)->created && !response(call, at)->canceled);
	}
	save(state, "/c1", "closed");
	save(state, "/c2", "");
	save(state, "/c2", "closed");
	save(state, "/c3", "");
	bool ended[2] = {false, false};
	for (size_t at = 2; !ended[0] || !ended[1]; at++) {
		const Etcdserverpb__WatchResponse *answer = response(call, at);
		for (size_t event = 0; event < answer->n_events; event++) {
			const Mvccpb__KeyValue *kv = answer->events[event]->kv;
			ended[answer->watch_id] = bytes_equal(proto_bytes(kv->key), B("/c3"));
			/* The open /c2 comes, unless it is closed already. */
			assert_true(ended[answer->watch_id] || kv->mod_revision == 5);
		}
	}
}

static void only_root_calls_what_is_for_operators(void **state)
{
	Etcdserverpb__CompactionRequest compact = ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	Etcdserverpb__AlarmRequest alarm = ETCDSERVERPB__ALARM_REQUEST__INIT;
	Etcdserverpb__MemberListRequest list = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
	save(state, "/a", "");
	compact.revision = 2;
	caller = &user;
	assert_refused(KV "Compact", &compact, RPC_PERMISSION_DENIED, DENIED "call Compact: use sudo");
	rpc_answer_of("/etcdserverpb.Maintenance/Alarm", &alarm, &etcdserverpb__alarm_response__descriptor);
	rpc_answer_of("/etcdserverpb.Cluster/MemberList", &list, &etcdserverpb__member_list_response__descriptor);
	alarm.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE;
	assert_refused("/etcdserverpb.Maintenance/Alarm", &alarm, RPC_PERMISSION_DENIED, DENIED "call Alarm: use sudo");
	caller = &stranger;
	assert_refused(
	    KV "Compact", &compact, RPC_PERMISSION_DENIED,
	    "etcdserver: permission denied: a client on another machine may not call Compact: run the command as "
	    "root on a node, or use the certificate from `etcfs cert user kubernetes`");
	struct caller certified = stranger;
	certified.is_certified = true;
	caller = &certified;
	assert_refused(
	    KV "Compact", &compact, RPC_PERMISSION_DENIED,
	    "etcdserver: permission denied: a client on another machine may not call Compact: run the command as "
	    "root on a node, or use the certificate from `etcfs cert user kubernetes`");
	certified.opens_kubernetes = true;
	rpc_answer_of(KV "Compact", &compact, &etcdserverpb__compaction_response__descriptor);
	Etcdserverpb__PutRequest put = put_of("/private/new");
	assert_refused(KV "Put", &put, RPC_PERMISSION_DENIED,
	               "etcdserver: permission denied: a client on another machine may not write /private/new: only "
	               "root can create top-level names; to give this client its directory, run as root on a node with "
	               "a mount: install -d -o nobody -m 700 /etc.d/private");
}

/* Otherwise everybody could keep a leader that is gone, whose key is in a closed directory. */
static void a_lease_is_kept_by_who_may_end_it(void **state)
{
	Etcdserverpb__LeaseGrantRequest grant = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	Etcdserverpb__LeaseKeepAliveRequest keep = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
	Etcdserverpb__PutRequest put = put_of("/private/leader");
	grant.id = keep.id = put.lease = 1;
	grant.ttl = 60;
	rpc_answer_of("/etcdserverpb.Lease/LeaseGrant", &grant, &etcdserverpb__lease_grant_response__descriptor);
	for (int64_t kept = 60; kept >= 0; kept -= 60) {
		caller = &user;
		struct client_call *call = client_begin(&rpc_client, "/etcdserverpb.Lease/LeaseKeepAlive", NULL);
		client_send(call, &keep.base);
		client_until_messages(call, 1);
		const Etcdserverpb__LeaseKeepAliveResponse *answer =
		    client_message(call, 0, &etcdserverpb__lease_keep_alive_response__descriptor);
		assert_int_equal(answer->ttl, kept);
		caller = &root;
		rpc_answer_of(KV "Put", &put, &etcdserverpb__put_response__descriptor);
	}
	assert_int_equal(logged, 1);
}

/* ---- the words ---- */

static void odd_names_are_escaped(void **state)
{
	struct refusals refusals = {0};
	const struct refusal refusal = {.caller = &user, .deed = "read", .what = BYTES_LITERAL("/a\n%\xc3")};
	const char *text = refusal_tell(&refusal, &refusals, &fixture_of(state)->arena);
	assert_string_equal(text, DENIED "read /a\\x0a\\x25\\xc3" FILES);
}

static void the_log_is_not_flooded(void **state)
{
	struct refusals refusals = {0};
	for (uint32_t at = 0; at < 3 * REFUSALS_MAX; at++)
		refusal_tell(&(struct refusal){.caller = &user, .deed = "read", .what = bytes_of(&at, sizeof at)},
		             &refusals, &fixture_of(state)->arena);
	assert_int_equal(logged, REFUSALS_MAX);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, rpc_fixture_end)
	const struct CMUnitTest tests[] = {
	    TEST(a_change_is_refused),
	    TEST(a_compaction_key_that_this_node_has_not_seen_is_not_deleted),
	    TEST(a_read_is_refused),
	    TEST(nobody_learns_what_a_closed_directory_lacks),
	    TEST(a_known_count_opens_no_range),
	    TEST(a_watch_is_refused_or_leaves_out),
	    TEST(a_lease_is_kept_by_who_may_end_it),
	    TEST(only_root_calls_what_is_for_operators),
	    TEST(odd_names_are_escaped),
	    TEST(the_log_is_not_flooded),
	};
	return UNIT_RUN(tests);
}
