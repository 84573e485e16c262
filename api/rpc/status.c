/* SPDX-License-Identifier: Apache-2.0 */
/* Our errors as gRPC's codes, with etcd's messages where etcd has the same error: its clients match the text. Source:
 * etcd's api/v3rpc/rpctypes. */
#include "api/rpc/call.h"
#include "base/check.h"

static const struct rpc_status rpc_statuses[] = {
    [ERR_OK] = {RPC_OK, ""},
    [ERR_NOT_FOUND] = {RPC_INVALID_ARGUMENT, "etcdserver: key not found"},
    [ERR_TOO_LARGE] = {RPC_INVALID_ARGUMENT, "etcdserver: request is too large"},
    [ERR_LIMIT] = {RPC_INVALID_ARGUMENT, "etcdserver: too many operations in txn request"},
    [ERR_DUPLICATE_KEY] = {RPC_INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"},
    [ERR_COMPACTED] = {RPC_OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted"},
    [ERR_FUTURE] = {RPC_OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"},
    [ERR_QUOTA] = {RPC_RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"},
    [ERR_BUSY] = {RPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests"},
    [ERR_LEASE_NOT_FOUND] = {RPC_NOT_FOUND, "etcdserver: requested lease not found"},
    [ERR_LEASE_EXISTS] = {RPC_FAILED_PRECONDITION, "etcdserver: lease already exists"},
    [ERR_NOT_LEADER] = {RPC_FAILED_PRECONDITION, "etcdserver: not leader"},
    [ERR_NO_LEADER] = {RPC_UNAVAILABLE, "etcdserver: no leader"},
    [ERR_TIMEOUT] = {RPC_UNAVAILABLE, "etcdserver: request timed out"},
    [ERR_UNKNOWN_OUTCOME] = {RPC_UNAVAILABLE, "etcdserver: request timed out, possibly due to previous leader failure"},
    [ERR_STOPPED] = {RPC_UNAVAILABLE, "etcdserver: server stopped"},
    [ERR_CANCELED] = {RPC_CANCELED, "etcdserver: request canceled"},
    [ERR_DAMAGED] = {RPC_DATA_LOSS, "etcdserver: corrupt cluster"},
    [ERR_CORRUPT] = {RPC_DATA_LOSS, "etcdserver: corrupt cluster"},
    [ERR_IO] = {RPC_DATA_LOSS, "etcdserver: corrupt cluster"},
    [ERR_PERMISSION] = {RPC_PERMISSION_DENIED, "etcdserver: permission denied"},
    [ERR_READS_ONLY] = {RPC_PERMISSION_DENIED,
                        "etcdserver: permission denied: this member is read-only. Make the change on another member, "
                        "or run 'etcfs member read-write NAME' there to allow writes on this one"},
    [ERR_NO_USER] = {RPC_INVALID_ARGUMENT, "etcdserver: user name is empty"},
    [ERR_BAD_TOKEN] = {RPC_UNAUTHENTICATED, "etcdserver: invalid auth token"},
    [ERR_LOGIN] = {RPC_INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password"},
    [ERR_USERS_OFF] = {RPC_FAILED_PRECONDITION, "etcdserver: authentication is not enabled"},
    [ERR_USER_NOT_FOUND] = {RPC_FAILED_PRECONDITION, "etcdserver: user name not found"},
    [ERR_USER_EXISTS] = {RPC_FAILED_PRECONDITION, "etcdserver: user name already exists"},
    [ERR_ROLE_NOT_FOUND] = {RPC_FAILED_PRECONDITION, "etcdserver: role name not found"},
    [ERR_ROLE_EXISTS] = {RPC_FAILED_PRECONDITION, "etcdserver: role name already exists"},
    [ERR_ROLE_NOT_HELD] = {RPC_FAILED_PRECONDITION, "etcdserver: role is not granted to the user"},
    [ERR_GRANT_NOT_FOUND] = {RPC_FAILED_PRECONDITION, "etcdserver: permission is not granted to the role"},
    [ERR_NO_ROOT_USER] = {RPC_FAILED_PRECONDITION, "etcdserver: root user does not exist"},
    [ERR_NO_ROOT_ROLE] = {RPC_FAILED_PRECONDITION, "etcdserver: root user does not have root role"},
    [ERR_ROOT_IS_NEEDED] = {RPC_INVALID_ARGUMENT, "etcdserver: invalid auth management"},
    [ERR_UNSUPPORTED] = {RPC_UNIMPLEMENTED, NULL},
    [ERR_INVALID] = {RPC_INVALID_ARGUMENT, NULL},
    [ERR_EXISTS] = {RPC_FAILED_PRECONDITION, NULL},
    [ERR_CONFLICT] = {RPC_ABORTED, NULL},
    [ERR_STALE_SESSION] = {RPC_UNAVAILABLE, NULL},
    [ERR_NO_SPACE] = {RPC_UNAVAILABLE, NULL},
    [ERR_FORMAT_NEWER] = {RPC_UNAVAILABLE, NULL},
    [ERR_WRONG_CLUSTER] = {RPC_UNAVAILABLE, NULL},
    [ERR_WRONG_MEMBER] = {RPC_UNAVAILABLE, NULL},
    [ERR_REMOVED] = {RPC_UNAVAILABLE, NULL},
    [ERR_LOCKED] = {RPC_UNAVAILABLE, NULL},
    [ERR_ADDRESS_IN_USE] = {RPC_UNAVAILABLE, NULL},
    [ERR_ADDRESS_INVALID] = {RPC_UNAVAILABLE, NULL},
    [ERR_UNREACHABLE] = {RPC_UNAVAILABLE, NULL},
    [ERR_PROTOCOL] = {RPC_UNAVAILABLE, NULL},
    [ERR_CLOSED] = {RPC_UNAVAILABLE, NULL},
    [ERR_MOUNT] = {RPC_UNAVAILABLE, NULL},
};
_Static_assert(sizeof rpc_statuses / sizeof rpc_statuses[0] == ERR_COUNT, "a condition is missing");

struct rpc_status rpc_status_of(enum err err)
{
	check((unsigned)err < ERR_COUNT);
	struct rpc_status status = rpc_statuses[err];
	check(err == ERR_OK || status.code != RPC_OK); /* the table has each condition */
	if (status.message == NULL)
		status.message = err_text(err);
	return status;
}
