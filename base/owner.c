/* SPDX-License-Identifier: Apache-2.0 */
#include "base/owner.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool owner_is_trusted(uid_t uid)
{
	return uid == 0 || uid == geteuid();
}

bool owner_is_trusted_with_sudo(uid_t uid)
{
	return owner_is_trusted(uid) || uid == (uid_t)strtoul(getenv("SUDO_UID") ?: "0", NULL, 10);
}

static bool owner_is_foreign_to(const char *path, bool (*is_trusted)(uid_t))
{
	struct stat status;
	return lstat(path, &status) == 0 && !is_trusted(status.st_uid);
}

bool owner_is_foreign(const char *path)
{
	return owner_is_foreign_to(path, owner_is_trusted);
}

bool owner_is_foreign_to_sudo(const char *path)
{
	return owner_is_foreign_to(path, owner_is_trusted_with_sudo);
}
