/* SPDX-License-Identifier: Apache-2.0 */
#include "base/owner.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool owner_is_trusted(uid_t uid)
{
	return uid == 0 || uid == geteuid();
}

static bool owner_is_foreign_to(const char *path, uid_t also_trusted)
{
	struct stat status;
	return lstat(path, &status) == 0 && !owner_is_trusted(status.st_uid) && status.st_uid != also_trusted;
}

bool owner_is_foreign(const char *path)
{
	return owner_is_foreign_to(path, 0);
}

bool owner_is_foreign_to_sudo(const char *path)
{
	return owner_is_foreign_to(path, (uid_t)strtoul(getenv("SUDO_UID") ?: "0", NULL, 10));
}
