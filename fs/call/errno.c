/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/call/errno.h"

#include <errno.h>

/* No default: a new error must get its errno here. */
int errno_of_write(enum err err)
{
	switch (err) {
	case ERR_OK:
		return 0;
	case ERR_NOT_FOUND:
	case ERR_LEASE_NOT_FOUND:
		return ENOENT;
	case ERR_EXISTS:
	case ERR_LEASE_EXISTS:
		return EEXIST;
	case ERR_INVALID:
	case ERR_DUPLICATE_KEY:
		return EINVAL;
	case ERR_TOO_LARGE:
		return EFBIG;
	case ERR_LIMIT: /* too many names of a file, or too many entries for one rename */
		return EMLINK;
	case ERR_QUOTA:
	case ERR_NO_SPACE:
		return ENOSPC;
	case ERR_UNSUPPORTED:
		return EOPNOTSUPP;
	case ERR_PERMISSION:
		return EACCES;
	case ERR_CANCELED:
		return EINTR;
	case ERR_CONFLICT:
	case ERR_COMPACTED:
	case ERR_FUTURE:
		return ESTALE;
	case ERR_LOCKED:
		return EBUSY;
	case ERR_TIMEOUT: /* certainly not applied, and never will be */
	case ERR_NO_LEADER:
	case ERR_NOT_LEADER:
	case ERR_STOPPED:
	case ERR_BUSY:
	case ERR_DAMAGED: /* until this member has the state of the others */
	case ERR_READS_ONLY:
		return EROFS;
	case ERR_UNKNOWN_OUTCOME:
	case ERR_STALE_SESSION:
	case ERR_IO:
	case ERR_CORRUPT:
	case ERR_FORMAT_NEWER:
	case ERR_WRONG_CLUSTER:
	case ERR_WRONG_MEMBER:
	case ERR_REMOVED:
	case ERR_ADDRESS_IN_USE:
	case ERR_ADDRESS_INVALID:
	case ERR_UNREACHABLE:
	case ERR_PROTOCOL:
	case ERR_CLOSED:
	case ERR_MOUNT:
	case ERR_NO_USER:
	case ERR_BAD_TOKEN:
	case ERR_LOGIN:
	case ERR_USERS_OFF:
	case ERR_USER_NOT_FOUND:
	case ERR_USER_EXISTS:
	case ERR_ROLE_NOT_FOUND:
	case ERR_ROLE_EXISTS:
	case ERR_ROLE_NOT_HELD:
	case ERR_GRANT_NOT_FOUND:
	case ERR_NO_ROOT_USER:
	case ERR_NO_ROOT_ROLE:
	case ERR_ROOT_IS_NEEDED:
		return EIO;
	}
	return EIO;
}

int errno_of_read(enum err err)
{
	int error = errno_of_write(err);
	return error == EROFS ? EIO : error;
}
