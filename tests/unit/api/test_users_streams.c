/* SPDX-License-Identifier: Apache-2.0 */
/* Users and roles in calls that last: watches, leases, locks and elections. And many logins at once. */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/proto/v3election.pb-c.h"
#include "base/proto.h"
#include "tests/unit/api/users_world.h"

#define B(text) bytes_of_string(text)
#define REASON "rpc error: code = "
#define DENIED REASON "PermissionDenied desc = etcdserver: permission denied"
#define NOBODY REASON "InvalidArgument desc = etcdserver: user name is empty"
#define BAD_TOKEN REASON "Unauthenticated desc = etcdserver: invalid auth token"

enum { LOGINS = 1000, WATCHES = 500 };

static struct client_call *begin(const char *path, const char *token)
{
	const char *const fields[] = {token != NULL ? "token" : NULL, token, NULL};
	return client_begin(&rpc_client, path, fields);
}

static void change(void **state, const char *path, const char *body)
{
	assert_allowed(state, users_login(state, "root"), path, body);
}

#define REVOKE_R "/v3/auth/user/revoke", "{\"name\":\"u\",\"role\":\"r\"}"

/* ---- Watch ---- */

static void watch(struct client_call *call, const char *key, const char *end)
{
	Etcdserverpb__WatchCreateRequest create = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
	create.key = proto_data(B(key));
	create.range_end = proto_data(B(end));
	request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	client_send(call, &request.base);
}

static const Etcdserverpb__WatchResponse *heard(struct client_call *call, size_t at)
{
	client_until_messages(call, at + 1);
	return client_message(call, at, &etcdserverpb__watch_response__descriptor);
}

static void assert_watch_refused(struct client_call *call, size_t at, const char *reason)
{
	const Etcdserverpb__WatchResponse *answer = heard(call, at);
	assert_true(answer->created && answer->canceled);
	assert_int_equal(answer->watch_id, -1);
	assert_string_equal(answer->cancel_reason, reason);
}

static void watches_are_refused_one_by_one(void **state)
{
	struct client_call *u = begin("/etcdserverpb.Watch/Watch", users_login(state, "u")),
	                   *nobody = begin("/etcdserverpb.Watch/Watch", NULL),
	                   *bad = begin("/etcdserverpb.Watch/Watch", "nonsense");
	watch(nobody, "foo", "");
	assert_watch_refused(nobody, 0, NOBODY);
	watch(bad, "foo", "");
	assert_watch_refused(bad, 0, BAD_TOKEN);
	watch(u, "foo", "");
	assert_true(heard(u, 0)->created && !heard(u, 0)->canceled);
	watch(u, "foo", "fop");
	assert_watch_refused(u, 1, DENIED);
	watch(u, "hoo", "ha");
	assert_watch_refused(u, 2, DENIED);
	fixture_put(fixture_of(state), "foo", "new");
	assert_int_equal(heard(u, 3)->n_events, 1);
}

/* A silent watch ends, too. */
static void a_watch_ends_with_its_right(void **state)
{
	struct client_call *u = begin("/etcdserverpb.Watch/Watch", users_login(state, "u")),
	                   *root = begin("/etcdserverpb.Watch/Watch", users_login(state, "root"));
	watch(u, "foo", "");
	watch(root, "foo", "");
	assert_true(heard(u, 0)->created && heard(root, 0)->created);
	change(state, REVOKE_R);
	const Etcdserverpb__WatchResponse *answer = heard(u, 1);
	assert_true(answer->canceled && !answer->created);
	assert_int_equal(answer->watch_id, heard(u, 0)->watch_id);
	assert_string_equal(answer->cancel_reason, DENIED);
	fixture_put(fixture_of(state), "foo", "new");
	assert_int_equal(heard(root, 1)->n_events, 1);
	assert_int_equal(u->message_count, 2);
}

/* More than one turn of the loop judges. */
static void all_watches_end_with_their_right(void **state)
{
	struct client_call *u = begin("/etcdserverpb.Watch/Watch", users_login(state, "u"));
	for (size_t at = 0; at < WATCHES; at++)
		watch(u, "foo", "");
	client_until_messages(u, WATCHES);
	change(state, REVOKE_R);
	for (size_t at = WATCHES; at < 2 * WATCHES; at++)
		assert_string_equal(heard(u, at)->cancel_reason, DENIED);
}

static void a_watch_ends_with_its_user(void **state)
{
	struct client_call *u = begin("/etcdserverpb.Watch/Watch", users_login(state, "u"));
	watch(u, "foo", "");
	assert_true(heard(u, 0)->created);
	change(state, "/v3/auth/role/add", "{\"name\":\"other\"}");
	change(state, "/v3/auth/user/delete", "{\"name\":\"u\"}");
	assert_string_equal(heard(u, 1)->cancel_reason, BAD_TOKEN);
}

static void a_watch_goes_on_after_a_new_password(void **state)
{
	struct client_call *u = begin("/etcdserverpb.Watch/Watch", users_login(state, "u"));
	watch(u, "foo", "");
	assert_true(heard(u, 0)->created);
	change(state, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"pw\"}");
	change(state, "/v3/kv/put", "{\"key\":\"Zm9v\"}");
	assert_int_equal(heard(u, 1)->n_events, 1);
	change(state, REVOKE_R);
	assert_string_equal(heard(u, 2)->cancel_reason, DENIED);
}

static void watches_of_nobody_end_when_users_are_enabled(void **state)
{
	change(state, "/v3/auth/disable", "{}");
	struct client_call *nobody = begin("/etcdserverpb.Watch/Watch", NULL);
	watch(nobody, "foo", "");
	assert_true(heard(nobody, 0)->created && !heard(nobody, 0)->canceled);
	assert_allowed(state, NULL, "/v3/auth/enable", "{}");
	assert_string_equal(heard(nobody, 1)->cancel_reason, NOBODY);
}

/* ---- leases ---- */

#define LEASE_OF(id) "{\"ID\":\"" id "\"}"
#define LEASE_KEYS(id) "{\"ID\":\"" id "\",\"keys\":true}"

static void keep_alive(struct client_call *call, int64_t id)
{
	Etcdserverpb__LeaseKeepAliveRequest request = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
	request.id = id;
	client_send(call, &request.base);
}

static void assert_ends(struct client_call *call, enum rpc_code code, const char *message)
{
	client_until_closed(call);
	assert_string_equal(call->message, message);
	assert_int_equal(call->code, code);
}

static void a_lease_has_the_rights_of_its_keys(void **state)
{
	const char *root = users_login(state, "root"), *u = users_login(state, "u");
	assert_allowed(state, root, "/v3/lease/grant", "{\"ID\":\"1\",\"TTL\":\"60\"}");
	assert_allowed(state, root, "/v3/lease/grant", "{\"ID\":\"2\",\"TTL\":\"60\"}");
	assert_allowed(state, root, "/v3/kv/put", users_put(state, "hoo", ",\"lease\":\"1\""));
	assert_denied(state, u, "/v3/lease/timetolive", LEASE_KEYS("1"), RPC_PERMISSION_DENIED,
	              "etcdserver: permission denied");
	assert_denied(state, u, "/v3/lease/leases", "{}", RPC_PERMISSION_DENIED, "etcdserver: permission denied");
	assert_denied(state, u, "/v3/lease/revoke", LEASE_OF("1"), RPC_PERMISSION_DENIED,
	              "etcdserver: permission denied");
	assert_denied(state, u, "/v3/kv/put", users_put(state, "foo", ",\"lease\":\"1\""), RPC_PERMISSION_DENIED,
	              "etcdserver: permission denied");
	assert_allowed(state, u, "/v3/lease/timetolive", LEASE_OF("1"));
	assert_allowed(state, u, "/v3/lease/timetolive", LEASE_KEYS("2"));
	struct client_call *call = begin("/etcdserverpb.Lease/LeaseKeepAlive", u);
	keep_alive(call, 2);
	client_until_messages(call, 1);
	keep_alive(call, 1);
	assert_ends(call, RPC_PERMISSION_DENIED, "etcdserver: permission denied");
	call = begin("/etcdserverpb.Lease/LeaseKeepAlive", NULL);
	keep_alive(call, 2);
	assert_ends(call, RPC_INVALID_ARGUMENT, "etcdserver: user name is empty");
	assert_allowed(state, root, "/v3/lease/revoke", LEASE_OF("1"));
	assert_allowed(state, u, "/v3/lease/leases", "{}");
	assert_allowed(state, u, "/v3/lease/revoke", LEASE_OF("2"));
}

static void a_keep_alive_ends_with_its_user(void **state)
{
	const char *u = users_login(state, "u");
	assert_allowed(state, u, "/v3/lease/grant", "{\"ID\":\"1\",\"TTL\":\"60\"}");
	assert_allowed(state, u, "/v3/kv/put", users_put(state, "foo", ",\"lease\":\"1\""));
	struct client_call *one = begin("/etcdserverpb.Lease/LeaseKeepAlive", u),
	                   *other = begin("/etcdserverpb.Lease/LeaseKeepAlive", u);
	keep_alive(one, 1);
	keep_alive(other, 1);
	client_until_messages(one, 1);
	client_until_messages(other, 1);
	change(state, REVOKE_R);
	keep_alive(one, 1);
	assert_ends(one, RPC_PERMISSION_DENIED, "etcdserver: permission denied");
	change(state, "/v3/auth/user/delete", "{\"name\":\"u\"}");
	keep_alive(other, 1);
	assert_ends(other, RPC_UNAUTHENTICATED, "etcdserver: invalid auth token");
}

/* ---- locks and elections: clients of etcd themselves, so the codes get lost ---- */

static void locks_and_elections_need_rights_below_their_names(void **state)
{
	static const char *const calls[] = {"/v3/lock/lock", "/v3/election/campaign", "/v3/election/leader",
	                                    "/v3/election/observe"};
	const char *u = users_login(state, "u");
	for (size_t at = 0; at < sizeof calls / sizeof *calls; at++) {
		assert_denied(state, u, calls[at], "{\"name\":\"aG9v\"}", RPC_UNKNOWN, "etcdserver: permission denied");
		assert_denied(state, NULL, calls[at], "{\"name\":\"aG9v\"}", RPC_UNKNOWN,
		              "etcdserver: user name is empty");
	}
	assert_denied(state, u, "/v3/lock/unlock", "{\"key\":\"aG9v\"}", RPC_UNKNOWN, "etcdserver: permission denied");
	/* "foo/" and all below it */
	change(
	    state, "/v3/auth/role/grant",
	    "{\"name\":\"r\",\"perm\":{\"permType\":\"READWRITE\",\"key\":\"Zm9vLw==\",\"range_end\":\"Zm9vMA==\"}}");
	assert_allowed(state, u, "/v3/lock/lock", "{\"name\":\"Zm9v\"}");
	V3electionpb__LeaderRequest request = V3ELECTIONPB__LEADER_REQUEST__INIT;
	request.name = proto_data(B("foo"));
	struct client_call *observer = begin("/v3electionpb.Election/Observe", u);
	client_send(observer, &request.base);
	client_end(observer);
	client_until_messages(observer, 1);
	change(state, REVOKE_R);
	assert_ends(observer, RPC_UNKNOWN, "etcdserver: permission denied");
}

/* ---- etcfs on the client port ---- */

static int command(void **state, const char *token, const char *method, const void *request)
{
	static const char upgrade[] = "GET /etcfs/control HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
	                              "Upgrade: etcfs-control\r\n\r\n";
	struct fixture *fixture = fixture_of(state);
	char head[1024] = "";
	int fd = fixture_connect_http(fixture);
	assert_int_equal(send(fd, upgrade, sizeof upgrade - 1, 0), sizeof upgrade - 1);
	for (size_t size = 0; size + 1 < sizeof head && strstr(head, "\r\n\r\n") == NULL; size++)
		assert_int_equal(recv(fd, head + size, 1, 0), 1);
	fixture->token = token;
	fixture_send(fixture, fd, method, false, request);
	return fd;
}

static void assert_no_user(void **state, const char *method, const void *request)
{
	int fd = command(state, NULL, method, request);
	assert_string_equal(fixture_answer(fixture_of(state), fd)->error, "NO_USER");
	close(fd);
}

static void leases_are_for_users(void **state)
{
	const Etcfs__Control__LeasesRequest all = ETCFS__CONTROL__LEASES_REQUEST__INIT;
	Etcfs__Control__LeaseKeepRequest keep = ETCFS__CONTROL__LEASE_KEEP_REQUEST__INIT;
	const char *u = users_login(state, "u");
	keep.id = (char *)"1";
	assert_allowed(state, u, "/v3/lease/grant", "{\"ID\":\"1\",\"TTL\":\"60\"}");
	assert_no_user(state, "leases", &all);
	assert_no_user(state, "lease_keep", &keep);
	int fd = command(state, u, "lease_keep", &keep);
	assert_string_equal(fixture_answer(fixture_of(state), fd)->error, "");
	close(fd);
}

static void a_watch_of_etcfs_ends_with_its_user(void **state)
{
	const Etcfs__Control__WatchRequest watch = ETCFS__CONTROL__WATCH_REQUEST__INIT;
	int fd = command(state, users_login(state, "u"), "watch", &watch);
	assert_string_equal(fixture_answer(fixture_of(state), fd)->error, ""); /* it has begun */
	change(state, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"new\"}");
	change(state, "/v3/kv/put", "{\"key\":\"Zm9v\"}");
	assert_string_equal(fixture_answer(fixture_of(state), fd)->error, "");
	change(state, "/v3/auth/user/delete", "{\"name\":\"u\"}");
	assert_string_equal(fixture_answer(fixture_of(state), fd)->error, "BAD_TOKEN");
	close(fd);
}

/* ---- many logins ---- */

/* Others are served meanwhile, and may log in, too. The metrics come from the same loop. */
static void many_logins_do_not_stop_others(void **state)
{
	static struct client_call *calls[LOGINS];
	Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	request.name = (char *)"u";
	request.password = (char *)"pw";
	const char *u = users_login(state, "u");
	for (size_t at = 0; at < LOGINS; at++) {
		calls[at] = client_begin(&rpc_client, "/etcdserverpb.Auth/Authenticate", NULL);
		client_send(calls[at], &request.base);
		client_end(calls[at]);
	}
	client_until_closed(calls[0]);
	assert_allowed(state, u, "/v3/kv/put", users_put(state, "foo", ""));
	users_login(state, "root");
	const char *metrics = users_http(state, "GET /metrics HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
	const char *line = strstr(metrics, "grpc_server_handled_total{grpc_code=\"OK\",grpc_method=\"Authenticate\"");
	assert_non_null(line);
	assert_true(strtoul(strstr(line, "} ") + 2, NULL, 10) < LOGINS);
	for (size_t at = 0; at < LOGINS; at++) {
		if (!calls[at]->closed)
			client_until_closed(calls[at]);
		assert_int_equal(calls[at]->code, RPC_OK);
	}
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, users_begin, users_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(watches_are_refused_one_by_one),
	    CASE(a_watch_ends_with_its_right),
	    CASE(all_watches_end_with_their_right),
	    CASE(a_watch_ends_with_its_user),
	    CASE(a_watch_goes_on_after_a_new_password),
	    CASE(watches_of_nobody_end_when_users_are_enabled),
	    CASE(a_lease_has_the_rights_of_its_keys),
	    CASE(a_keep_alive_ends_with_its_user),
	    CASE(locks_and_elections_need_rights_below_their_names),
	    CASE(leases_are_for_users),
	    CASE(a_watch_of_etcfs_ends_with_its_user),
	    CASE(many_logins_do_not_stop_others),
	};
	return UNIT_RUN(tests);
}
