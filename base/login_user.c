/* SPDX-License-Identifier: Apache-2.0 */
#include "base/login_user.h"

#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/on_disk.h"

enum {
	LOGIN_USER_KNOWN_MS = 1000,        /* so that a series of saves reads /etc/passwd once */
	LOGIN_USER_ENTRY_BYTES = 16 << 10, /* for a line of it */
};

/* The kernel shows -1 if there is none, or if our user namespace has no id for it. */
static uint32_t login_user_read_uid(int32_t thread)
{
	char path[32], text[16] = "";
	snprintf(path, sizeof path, "/proc/%d/loginuid", (int)thread);
	int fd = thread > 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd < 0)
		return 0;
	unsigned long uid = read(fd, text, sizeof text - 1) > 0 ? strtoul(text, NULL, 10) : 0;
	close(fd);
	return uid < UINT32_MAX ? (uint32_t)uid : 0;
}

/* getpwuid(3) could wait for a network or the mount. The users that it would add are the same on all machines, so those
 * who show a change can look them up. */
static struct login_user login_user_look_up(uint32_t uid)
{
	bool is_local = path_is_on_disk("/etc") && path_is_on_disk("/etc/passwd");
	FILE *file = is_local ? fopen("/etc/passwd", "re") : NULL;
	char memory[LOGIN_USER_ENTRY_BYTES];
	struct passwd entry, *found = NULL;
	if (file == NULL)
		return (struct login_user){.uid = uid};
	while (fgetpwent_r(file, &entry, memory, sizeof memory, &found) == 0 && found->pw_uid != uid)
		;
	fclose(file);
	return login_user_named(uid, found != NULL ? bytes_of_string(found->pw_name) : BYTES_NONE);
}

struct login_user login_user_of(int32_t thread)
{
	static _Thread_local struct login_user last;
	static _Thread_local uint64_t last_until_ms;
	uint32_t uid = login_user_read_uid(thread);
	if (uid == 0)
		return (struct login_user){0};
	uint64_t now_ms = clock_steady_ms();
	if (last.uid != uid || now_ms >= last_until_ms) {
		last = login_user_look_up(uid);
		last_until_ms = now_ms + LOGIN_USER_KNOWN_MS;
	}
	return last;
}
