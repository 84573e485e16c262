/* SPDX-License-Identifier: Apache-2.0 */
/* The service Auth in a cluster that has no users yet. */
#include "tests/unit/unit.h"

#include "tests/support/solo.h"
#include "tests/unit/api/rpc_fixture.h"

#define AUTH "/etcdserverpb.Auth/"

static void it_is_not_enabled(void **state)
{
	const Etcdserverpb__AuthStatusRequest request = ETCDSERVERPB__AUTH_STATUS_REQUEST__INIT;
	const Etcdserverpb__AuthStatusResponse *answer =
	    rpc_answer_of(AUTH "AuthStatus", &request, &etcdserverpb__auth_status_response__descriptor);
	assert_false(answer->enabled);
	assert_int_equal(answer->authrevision, 1);
	assert_int_equal(answer->header->revision, 1);
}

static void there_are_no_users_and_no_roles(void **state)
{
	const Etcdserverpb__AuthUserListRequest request = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
	const Etcdserverpb__AuthUserListResponse *users =
	    rpc_answer_of(AUTH "UserList", &request, &etcdserverpb__auth_user_list_response__descriptor);
	const Etcdserverpb__AuthRoleListResponse *roles =
	    rpc_answer_of(AUTH "RoleList", &request, &etcdserverpb__auth_role_list_response__descriptor);
	assert_int_equal(users->n_users, 0);
	assert_int_equal(roles->n_roles, 0);
	rpc_answer_of(AUTH "AuthDisable", &request, &etcdserverpb__auth_disable_response__descriptor);
}

static void there_is_nothing_to_change(void **state)
{
	static const struct {
		const char *path, *message;
	} rows[] = {
	    {AUTH "AuthEnable", "etcdserver: root user does not exist"},
	    {AUTH "Authenticate", "etcdserver: authentication is not enabled"},
	    {AUTH "UserGet", "etcdserver: user name not found"},
	    {AUTH "UserDelete", "etcdserver: user name not found"},
	    {AUTH "UserChangePassword", "etcdserver: user name not found"},
	    {AUTH "UserGrantRole", "etcdserver: user name not found"},
	    {AUTH "UserRevokeRole", "etcdserver: user name not found"},
	    {AUTH "RoleGet", "etcdserver: role name not found"},
	    {AUTH "RoleDelete", "etcdserver: role name not found"},
	    {AUTH "RoleRevokePermission", "etcdserver: role name not found"},
	};
	const Etcdserverpb__AuthEnableRequest empty = ETCDSERVERPB__AUTH_ENABLE_REQUEST__INIT;
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++)
		assert_refused(rows[at].path, &empty, RPC_FAILED_PRECONDITION, rows[at].message);
	assert_refused(AUTH "UserAdd", &empty, RPC_INVALID_ARGUMENT, "etcdserver: user name is empty");
	assert_refused(AUTH "RoleAdd", &empty, RPC_INVALID_ARGUMENT, "etcdserver: role name is empty");
}

static int setup(void **state)
{
	int result = rpc_fixture_begin(state);
	solo_raise(fixture_of(state)->replica, KV_CLUSTER_NEWEST);
	return result;
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, rpc_fixture_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(it_is_not_enabled),
	    CASE(there_are_no_users_and_no_roles),
	    CASE(there_is_nothing_to_change),
	};
	return UNIT_RUN(tests);
}
