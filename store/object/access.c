/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/access.h"

bool access_owns_or_may(const struct attr *attr, unsigned want, const struct caller *caller)
{
	return caller_is_user(caller, attr->uid) || acl_permits(attr, want, caller);
}

bool access_may_unlink(const struct attr *directory, const struct attr *file, const struct caller *caller)
{
	bool sticks = (directory->mode & S_ISVTX) && !caller_is_user(caller, directory->uid) &&
	              !caller_is_user(caller, file->uid);
	return !sticks && acl_permits(directory, ACCESS_ADD, caller);
}

bool access_may_recall(const struct attr *then, unsigned want, const struct caller *caller)
{
	return caller_is_user(caller, then->uid) && acl_permits(then, want, caller);
}
