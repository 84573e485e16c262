/* SPDX-License-Identifier: Apache-2.0 */
/* Users and roles at etcd's API: the rights of each kind of caller, and the texts of the refusals. */
#include "tests/unit/unit.h"

#include <string.h>

#include "api/etcd/rows.h"
#include "base/proto.h"
#include "tests/unit/api/users_world.h"

#define DENIED RPC_PERMISSION_DENIED, "etcdserver: permission denied"
#define NOBODY RPC_INVALID_ARGUMENT, "etcdserver: user name is empty"
#define BAD_TOKEN RPC_UNAUTHENTICATED, "etcdserver: invalid auth token"
#define BAD_LOGIN RPC_INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password"

#define KEY(key) users_key(state, key, NULL)
#define RANGE(key, end) users_key(state, key, end)
#define PUT(key) users_put(state, key, "")

/* ---- the table ---- */

static const struct rpc_method *method_of(const struct rpc_method *rows, size_t count, const char *name)
{
	for (size_t at = 0; at < count; at++)
		if (strcmp(rows[at].name, name) == 0)
			return &rows[at];
	fail_msg("%s is missing", name);
	return NULL;
}

static void each_row_says_what_it_needs(void **state)
{
	static const struct {
		const struct rpc_method *rows;
		const size_t *count;
		enum rpc_need usual; /* of the rows that are not in the list below */
	} tables[] = {
	    {rpc_kv_methods, &rpc_kv_count, RPC_NEEDS_RIGHTS},
	    {rpc_watch_methods, &rpc_watch_count, RPC_NEEDS_RIGHTS},
	    {rpc_lease_methods, &rpc_lease_count, RPC_NEEDS_USER},
	    {rpc_lock_methods, &rpc_lock_count, RPC_NEEDS_RIGHTS},
	    {rpc_election_methods, &rpc_election_count, RPC_NEEDS_RIGHTS},
	    {rpc_cluster_methods, &rpc_cluster_count, RPC_NEEDS_OPERATOR},
	    {rpc_maintenance_methods, &rpc_maintenance_count, RPC_NEEDS_OPERATOR},
	    {rpc_auth_methods, &rpc_auth_count, RPC_NEEDS_ROOT},
	    {rpc_health_methods, &rpc_health_count, RPC_NEEDS_NOTHING},
	};
	static const struct {
		const char *name;
		enum rpc_need needs;
	} others[] = {
	    {"Compact", RPC_NEEDS_CERTIFICATE},  {"Snapshot", RPC_NEEDS_ROOT},    {"Lock", RPC_NEEDS_USER},
	    {"Campaign", RPC_NEEDS_USER},        {"MemberAdd", RPC_NEEDS_RIGHTS}, {"MemberList", RPC_NEEDS_NEIGHBOUR},
	    {"Alarm", RPC_NEEDS_USER},           {"Status", RPC_NEEDS_USER},      {"AuthStatus", RPC_NEEDS_RIGHTS},
	    {"Authenticate", RPC_NEEDS_NOTHING}, {"UserGet", RPC_NEEDS_RIGHTS},   {"RoleGet", RPC_NEEDS_RIGHTS}};
	for (size_t table = 0; table < sizeof tables / sizeof *tables; table++)
		for (size_t at = 0; at < *tables[table].count; at++) {
			const struct rpc_method *method = &tables[table].rows[at];
			enum rpc_need needs = tables[table].usual;
			for (size_t other = 0; other < sizeof others / sizeof *others; other++)
				needs = strcmp(others[other].name, method->name) == 0 ? others[other].needs : needs;
			if (method->needs != needs)
				fail_msg("%s needs something else", method->name);
		}
	assert_non_null(method_of(rpc_kv_methods, rpc_kv_count, "Compact"));
}

/* ---- callers ---- */

static void nobody_is_refused(void **state)
{
	static const char *const calls[] = {
	    "/v3/lease/grant",           "/v3/lease/revoke",           "/v3/lease/timetolive",
	    "/v3/lease/leases",          "/v3/maintenance/status",     "/v3/maintenance/alarm",
	    "/v3/kv/compaction",         "/v3/maintenance/defragment", "/v3/maintenance/hash",
	    "/v3/maintenance/hashkv",    "/v3/maintenance/downgrade",  "/v3/maintenance/transfer-leadership",
	    "/v3/cluster/member/remove", "/v3/cluster/member/update",  "/v3/cluster/member/promote",
	    "/v3/auth/user/list",        "/v3/auth/role/list",         "/v3/auth/enable",
	    "/v3/auth/disable",          "/v3/auth/user/get",          "/v3/auth/role/get",
	};
	for (size_t at = 0; at < sizeof calls / sizeof *calls; at++)
		assert_denied(state, NULL, calls[at], "{}", NOBODY);
	assert_denied(state, NULL, "/v3/kv/put", PUT("foo"), NOBODY);
	assert_denied(state, NULL, "/v3/kv/range", KEY("foo"), NOBODY);
	assert_denied(state, NULL, "/v3/kv/deleterange", KEY("foo"), NOBODY);
	assert_denied(state, NULL, "/v3/kv/txn", "{\"compare\":[{\"key\":\"Zm9v\"}]}", NOBODY);
	assert_denied(state, NULL, "/v3/cluster/member/add", "{\"peerURLs\":[\"http://127.0.0.1:1\"]}", NOBODY);
	assert_denied(state, NULL, "/v3/cluster/member/add", "{\"peerURLs\":[\"nonsense\"]}", RPC_INVALID_ARGUMENT,
	              "etcdserver: given member URLs are invalid");
	assert_allowed(state, NULL, "/v3/kv/txn", "{}");
	assert_allowed(state, NULL, "/v3/auth/status", "{}");
	assert_non_null(strstr(users_http(state, "GET /health HTTP/1.0\r\n\r\n"), "\"health\":\"true\""));
}

static void a_user_may_do_what_the_roles_say(void **state)
{
	const char *u = users_login(state, "u");
	assert_allowed(state, u, "/v3/kv/put", PUT("foo"));
	assert_allowed(state, u, "/v3/kv/range", KEY("foo"));
	assert_allowed(state, u, "/v3/kv/txn", "{\"compare\":[{\"key\":\"Zm9v\",\"version\":\"9\"}]}");
	assert_denied(state, u, "/v3/kv/put", PUT("hoo"), DENIED);
	assert_denied(state, u, "/v3/kv/range", KEY("hoo"), DENIED);
	assert_denied(state, u, "/v3/kv/range", RANGE("foo", "fop"), DENIED);
	assert_denied(state, u, "/v3/kv/deleterange", KEY("hoo"), DENIED);
	assert_denied(state, u, "/v3/kv/range", "{}", RPC_INVALID_ARGUMENT, "etcdserver: key is not provided");
	assert_denied(state, u, "/v3/kv/compaction", "{\"revision\":\"2\"}", DENIED);
	assert_denied(state, u, "/v3/maintenance/hash", "{}", DENIED);
	assert_denied(state, u, "/v3/cluster/member/remove", "{\"ID\":\"9\"}", DENIED);
	assert_denied(state, u, "/v3/maintenance/alarm", "{\"action\":\"DEACTIVATE\",\"alarm\":\"NOSPACE\"}", DENIED);
	assert_allowed(state, u, "/v3/maintenance/alarm", "{}");
	assert_allowed(state, u, "/v3/maintenance/status", "{}");
	assert_allowed(state, u, "/v3/cluster/member/list", "{}");
	const char *root = users_login(state, "root");
	assert_allowed(state, root, "/v3/kv/put", PUT("hoo"));
	assert_allowed(state, root, "/v3/kv/compaction", "{\"revision\":\"2\"}");
}

/* Debian's Patroni asks before it logs in. */
static void neighbours_may_see_the_members(void **state)
{
	assert_allowed(state, NULL, "/v3/cluster/member/list", "{}");
	users_caller = (struct caller){.kind = CALLER_STRANGER, .uid = CALLER_NOBODY, .obeys_roles = true};
	assert_denied(state, NULL, "/v3/cluster/member/list", "{}", NOBODY);
	users_caller.is_certified = true;
	assert_allowed(state, NULL, "/v3/cluster/member/list", "{}");
}

static void a_certificate_names_the_user(void **state)
{
	users_caller = (struct caller){.kind = CALLER_STRANGER, .obeys_roles = true, .is_certified = true};
	users_caller.name = BYTES_LITERAL("u");
	assert_allowed(state, NULL, "/v3/kv/put", PUT("foo"));
	assert_denied(state, NULL, "/v3/kv/put", PUT("hoo"), DENIED);
	assert_allowed(state, users_login(state, "root"), "/v3/kv/put", PUT("hoo")); /* a token counts first */
	assert_denied(state, "nonsense", "/v3/kv/put", PUT("foo"), BAD_TOKEN);
	users_caller.name = BYTES_LITERAL("stranger");
	assert_allowed(state, NULL, "/v3/maintenance/status", "{}");
	assert_denied(state, NULL, "/v3/kv/put", PUT("foo"), DENIED);
	assert_denied(state, NULL, "/v3/maintenance/hash", "{}", RPC_FAILED_PRECONDITION,
	              "etcdserver: user name not found");
	users_caller.name = BYTES_NONE;
	assert_allowed(state, NULL, "/v3/maintenance/status", "{}");
	assert_denied(state, NULL, "/v3/kv/put", PUT("foo"), DENIED);
	assert_denied(state, NULL, "/v3/maintenance/hash", "{}", NOBODY);
}

static void without_users_only_administrators_add_users(void **state)
{
	users_caller = (struct caller){.kind = CALLER_STRANGER, .uid = CALLER_NOBODY, .obeys_roles = true};
	assert_allowed(state, NULL, "/v3/kv/put", PUT("foo"));
	for (int is_certified = 0; is_certified < 2; is_certified++) {
		users_caller.is_certified = is_certified;
		assert_denied(
		    state, NULL, "/v3/auth/user/add", "{\"name\":\"root\",\"password\":\"pw\"}", RPC_PERMISSION_DENIED,
		    "etcdserver: permission denied: a client on another machine may not call UserAdd: only "
		    "administrators may do this; run the command as root on a node, or use a certificate from "
		    "`etcfs cert user NAME --admin`, which gives root access to all files");
	}
	users_caller = (struct caller){.kind = CALLER_CLIENT, .uid = 1000, .obeys_roles = true};
	assert_denied(state, NULL, "/v3/auth/user/list", "{}", RPC_PERMISSION_DENIED,
	              "etcdserver: permission denied: user 1000 may not call UserList: use sudo");
}

/* ---- tokens ---- */

static void tokens_come_in_several_headers(void **state)
{
	struct arena *arena = &fixture_of(state)->arena;
	const char *u = users_login(state, "u");
	const struct {
		const char *field;
		bool counts;
	} rows[] = {{arena_format(arena, "Authorization: %s", u), true},
	            {arena_format(arena, "Authorization: Bearer %s", u), true},
	            {arena_format(arena, "Grpc-Metadata-Token: %s", u), true},
	            {arena_format(arena, "Grpc-Metadata-Token: %s\r\nAuthorization: other", u), true},
	            {arena_format(arena, "Authorization: bearer %s", u), false},
	            {arena_format(arena, "Token: %s", u), false}};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		const char *answer = users_http(
		    state, arena_format(arena,
		                        "POST /v3/kv/range HTTP/1.1\r\nHost: h\r\nConnection: close\r\n%s\r\n"
		                        "Content-Length: 14\r\n\r\n{\"key\":\"Zm9v\"}",
		                        rows[at].field));
		assert_true((strstr(answer, "HTTP/1.1 200 ") != NULL) == rows[at].counts);
	}
}

/* A browser can send no other header. The message is "{}", masked with "aaaa". */
static void tokens_come_by_websocket(void **state)
{
	struct arena *arena = &fixture_of(state)->arena;
	const struct {
		const char *token, *answer;
	} rows[] = {{users_login(state, "u"), "key is not provided"}, {"nonsense", "invalid auth token"}};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		const char *answer = users_http(
		    state,
		    arena_format(arena,
		                 "GET /v3/kv/range HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
		                 "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
		                 "Sec-WebSocket-Protocol: Bearer, %s\r\n\r\n\x81\x82"
		                 "aaaa\x1a\x1c",
		                 rows[at].token));
		assert_non_null(strstr(answer, "Sec-WebSocket-Protocol: Bearer\r\n"));
		assert_non_null(strstr(answer, rows[at].answer));
	}
}

static void tokens_come_as_metadata(void **state)
{
	struct arena *arena = &fixture_of(state)->arena;
	const char *u = users_login(state, "u"), *bearer = arena_format(arena, "Bearer %s", u);
	const char *const good[][5] = {{"token", u},
	                               {"token", bearer},
	                               {"authorization", u},
	                               {"authorization", bearer},
	                               {"token", u, "authorization", "other"}};
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	request.key = proto_data(BYTES_LITERAL("foo"));
	for (size_t at = 0; at < sizeof good / sizeof *good; at++) {
		struct client_call *call = client_begin(&rpc_client, "/etcdserverpb.KV/Range", good[at]);
		client_send(call, &request.base);
		client_end(call);
		client_until_closed(call);
		assert_int_equal(call->code, RPC_OK);
	}
	struct client_call *call = client_begin(&rpc_client, "/etcdserverpb.KV/Range",
	                                        (const char *const[]){"token", "other", "authorization", u, NULL});
	client_send(call, &request.base);
	client_end(call);
	client_until_closed(call);
	assert_int_equal(call->code, RPC_UNAUTHENTICATED);
}

static void tokens_end_with_the_password_and_the_user(void **state)
{
	const char *root = users_login(state, "root"), *u = users_login(state, "u");
	assert_allowed(state, root, "/v3/auth/role/add", "{\"name\":\"other\"}");
	assert_allowed(state, u, "/v3/kv/put", PUT("foo")); /* other changes do not matter */
	assert_allowed(state, root, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"pw\"}");
	assert_denied(state, u, "/v3/kv/put", PUT("foo"), BAD_TOKEN);
	assert_denied(state, u, "/v3/auth/status", "{}", BAD_TOKEN);
	u = users_login(state, "u");
	assert_allowed(state, u, "/v3/kv/put", PUT("foo"));
	assert_allowed(state, root, "/v3/auth/user/delete", "{\"name\":\"u\"}");
	assert_denied(state, u, "/v3/kv/put", PUT("foo"), BAD_TOKEN);
	assert_allowed(state, root, "/v3/auth/user/add", "{\"name\":\"u\",\"password\":\"pw\"}");
	assert_denied(state, u, "/v3/kv/put", PUT("foo"), BAD_TOKEN);
}

static void tokens_end_when_users_are_disabled(void **state)
{
	const char *root = users_login(state, "root");
	assert_allowed(state, root, "/v3/auth/disable", "{}");
	assert_allowed(state, root, "/v3/kv/put", PUT("hoo"));
	assert_allowed(state, "nonsense", "/v3/kv/put", PUT("hoo"));
	assert_denied(state, NULL, "/v3/auth/authenticate", "{\"name\":\"root\",\"password\":\"pw\"}",
	              RPC_FAILED_PRECONDITION, "etcdserver: authentication is not enabled");
	assert_allowed(state, NULL, "/v3/auth/enable", "{}");
	assert_denied(state, root, "/v3/kv/put", PUT("hoo"), BAD_TOKEN);
	assert_allowed(state, users_login(state, "root"), "/v3/kv/put", PUT("hoo"));
}

/* ---- the service Auth ---- */

static void logins_are_refused_alike(void **state)
{
	static const char *const bad[] = {"{\"name\":\"u\",\"password\":\"other\"}", "{\"name\":\"u\"}",
	                                  "{\"name\":\"unknown\",\"password\":\"pw\"}", "{\"password\":\"pw\"}", "{}"};
	for (size_t at = 0; at < sizeof bad / sizeof *bad; at++)
		assert_denied(state, NULL, "/v3/auth/authenticate", bad[at], BAD_LOGIN);
	assert_allowed(state, "nonsense", "/v3/auth/authenticate", "{\"name\":\"u\",\"password\":\"pw\"}");
}

static void users_see_only_themselves(void **state)
{
	const char *u = users_login(state, "u");
	assert_non_null(strstr(users_ask(state, u, "/v3/auth/user/get", "{\"name\":\"u\"}"), "\"roles\":[\"r\"]"));
	assert_non_null(strstr(users_ask(state, u, "/v3/auth/role/get", "{\"role\":\"r\"}"),
	                       "\"perm\":[{\"permType\":\"READWRITE\",\"key\":\"Zm9v\"}]"));
	assert_denied(state, u, "/v3/auth/user/get", "{\"name\":\"root\"}", DENIED);
	assert_denied(state, u, "/v3/auth/user/get", "{\"name\":\"unknown\"}", DENIED);
	assert_denied(state, u, "/v3/auth/role/get", "{\"role\":\"root\"}", DENIED);
	assert_denied(state, u, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"new\"}", DENIED);
	assert_denied(state, u, "/v3/auth/user/list", "{}", DENIED);
	const char *root = users_login(state, "root");
	assert_non_null(strstr(users_ask(state, root, "/v3/auth/user/list", "{}"), "\"users\":[\"root\",\"u\"]"));
	assert_non_null(strstr(users_ask(state, root, "/v3/auth/role/list", "{}"), "\"roles\":[\"r\"]"));
	assert_denied(state, root, "/v3/auth/role/get", "{\"role\":\"root\"}", RPC_FAILED_PRECONDITION,
	              "etcdserver: role name not found");
	assert_allowed(state, root, "/v3/auth/role/add", "{\"name\":\"root\"}");
	assert_non_null(strstr(users_ask(state, root, "/v3/auth/role/get", "{\"role\":\"root\"}"),
	                       "\"perm\":[{\"permType\":\"READWRITE\",\"range_end\":\"AA==\"}]"));
}

static void bad_changes_get_the_texts_of_etcd(void **state)
{
	static const struct {
		const char *path, *body;
		enum rpc_code code;
		const char *message;
	} rows[] = {
	    {"user/add", "{}", RPC_INVALID_ARGUMENT, "etcdserver: user name is empty"},
	    {"user/add", "{\"name\":\"u\"}", RPC_FAILED_PRECONDITION, "etcdserver: user name already exists"},
	    {"user/delete", "{\"name\":\"x\"}", RPC_FAILED_PRECONDITION, "etcdserver: user name not found"},
	    {"user/delete", "{\"name\":\"root\"}", RPC_INVALID_ARGUMENT, "etcdserver: invalid auth management"},
	    {"user/changepw", "{\"name\":\"x\"}", RPC_FAILED_PRECONDITION, "etcdserver: user name not found"},
	    {"user/grant", "{\"user\":\"u\",\"role\":\"x\"}", RPC_FAILED_PRECONDITION,
	     "etcdserver: role name not found"},
	    {"user/revoke", "{\"name\":\"u\",\"role\":\"x\"}", RPC_FAILED_PRECONDITION,
	     "etcdserver: role is not granted to the user"},
	    {"user/revoke", "{\"name\":\"root\",\"role\":\"root\"}", RPC_INVALID_ARGUMENT,
	     "etcdserver: invalid auth management"},
	    {"role/add", "{}", RPC_INVALID_ARGUMENT, "etcdserver: role name is empty"},
	    {"role/add", "{\"name\":\"r\"}", RPC_FAILED_PRECONDITION, "etcdserver: role name already exists"},
	    {"role/delete", "{\"role\":\"root\"}", RPC_INVALID_ARGUMENT, "etcdserver: invalid auth management"},
	    {"role/grant", "{\"name\":\"r\"}", RPC_INVALID_ARGUMENT, "etcdserver: permission not given"},
	    {"role/grant", "{\"name\":\"r\",\"perm\":{}}", RPC_INVALID_ARGUMENT, "etcdserver: invalid auth management"},
	    {"role/grant", "{\"name\":\"r\",\"perm\":{\"permType\":7,\"key\":\"Zm9v\"}}", RPC_INVALID_ARGUMENT,
	     "etcdserver: invalid auth management"},
	    {"role/grant", "{\"name\":\"x\",\"perm\":{\"key\":\"Zm9v\"}}", RPC_FAILED_PRECONDITION,
	     "etcdserver: role name not found"},
	    {"role/revoke", "{\"role\":\"r\",\"key\":\"Zg==\"}", RPC_FAILED_PRECONDITION,
	     "etcdserver: permission is not granted to the role"},
	};
	const char *root = users_login(state, "root");
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++)
		assert_denied(state, root, arena_format(&fixture_of(state)->arena, "/v3/auth/%s", rows[at].path),
		              rows[at].body, rows[at].code, rows[at].message);
}

static void enabling_needs_root(void **state)
{
	assert_denied(state, NULL, "/v3/auth/enable", "{}", RPC_FAILED_PRECONDITION,
	              "etcdserver: root user does not exist");
	assert_allowed(state, NULL, "/v3/auth/user/add", "{\"name\":\"root\",\"password\":\"pw\"}");
	assert_denied(state, NULL, "/v3/auth/enable", "{}", RPC_FAILED_PRECONDITION,
	              "etcdserver: root user does not have root role");
	assert_allowed(state, NULL, "/v3/auth/disable", "{}");
	assert_allowed(state, NULL, "/v3/auth/user/grant", "{\"user\":\"root\",\"role\":\"root\"}");
	assert_non_null(strstr(users_ask(state, NULL, "/v3/auth/status", "{}"), "\"authRevision\":\"3\""));
	assert_allowed(state, NULL, "/v3/auth/enable", "{}");
	assert_non_null(
	    strstr(users_ask(state, NULL, "/v3/auth/status", "{}"), "\"enabled\":true,\"authRevision\":\"3\""));
}

/* ---- passwords ---- */

#define A72 "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

static void passwords_are_as_in_etcd(void **state)
{
	static const char no_password[] = "auth: authentication failed, password was given for no password user";
	const char *root = users_login(state, "root");
	assert_allowed(state, root, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"" A72 "\"}");
	assert_allowed(state, NULL, "/v3/auth/authenticate", "{\"name\":\"u\",\"password\":\"" A72 "abc\"}");
	assert_denied(state, root, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"" A72 "a\"}", RPC_UNKNOWN,
	              "bcrypt: password length exceeds 72 bytes");
	assert_allowed(state, root, "/v3/auth/user/add", "{\"name\":\"empty\",\"hashedPassword\":\"passed over\"}");
	assert_allowed(state, NULL, "/v3/auth/authenticate", "{\"name\":\"empty\"}");
	assert_allowed(state, root, "/v3/auth/user/changepw", "{\"name\":\"empty\"}");
	assert_denied(state, NULL, "/v3/auth/authenticate", "{\"name\":\"empty\"}", BAD_LOGIN);
	assert_allowed(state, root, "/v3/auth/user/add", "{\"name\":\"none\",\"options\":{\"no_password\":true}}");
	assert_allowed(state, root, "/v3/auth/user/changepw", "{\"name\":\"none\",\"password\":\"pw\"}");
	assert_denied(state, NULL, "/v3/auth/authenticate", "{\"name\":\"none\",\"password\":\"pw\"}", RPC_UNKNOWN,
	              no_password);
	assert_denied(state, root, "/v3/auth/user/changepw", "{\"name\":\"u\",\"hashedPassword\":\"!\"}", RPC_UNKNOWN,
	              no_password);
	/* "allmine", from the tests of Go's library */
	assert_allowed(
	    state, root, "/v3/auth/user/changepw",
	    "{\"name\":\"u\",\"hashedPassword\":\"JDJhJDEwJFhhampRdk5odnZSdDVHU2VGazF4RmV5cVJyc3hraEJrVWlRZWcw"
	    "ZHQud1UxcUQ0YUZEY2dh\"}");
	assert_allowed(state, NULL, "/v3/auth/authenticate", "{\"name\":\"u\",\"password\":\"allmine\"}");
}

/* protobuf-c would read the user root. */
static void names_have_no_zero_byte(void **state)
{
	const struct client_call *call;
	struct client_call *raw = client_begin(&rpc_client, "/etcdserverpb.Auth/UserDelete", NULL);
	client_send_raw(raw, BYTES_LITERAL("\0\0\0\0\x08\x0a\x06root\0x"));
	client_end(raw);
	client_until_closed(raw);
	call = raw;
	assert_int_equal(call->code, RPC_INTERNAL);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, users_begin, users_end)
#define CASE_DISABLED(name) cmocka_unit_test_setup_teardown(name, users_begin_disabled, users_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_row_says_what_it_needs),
	    CASE(nobody_is_refused),
	    CASE(a_user_may_do_what_the_roles_say),
	    CASE(neighbours_may_see_the_members),
	    CASE(a_certificate_names_the_user),
	    CASE_DISABLED(without_users_only_administrators_add_users),
	    CASE(tokens_come_in_several_headers),
	    CASE(tokens_come_by_websocket),
	    CASE(tokens_come_as_metadata),
	    CASE(tokens_end_with_the_password_and_the_user),
	    CASE(tokens_end_when_users_are_disabled),
	    CASE(logins_are_refused_alike),
	    CASE(users_see_only_themselves),
	    CASE(bad_changes_get_the_texts_of_etcd),
	    CASE_DISABLED(enabling_needs_root),
	    CASE(passwords_are_as_in_etcd),
	    CASE(names_have_no_zero_byte),
	};
	return UNIT_RUN(tests);
}
