/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/systemd/readiness.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

enum {
	READINESS_BARRIER_MS = 5000,
	READINESS_REPEAT_MS = 2000,
	READINESS_EXTENSION_S = 60, /* many times the pause between two messages, for a busy machine */
	READINESS_TEXT_BYTES = 256,
};

static int readiness_socket = -1;

void readiness_redirect(int socket)
{
	readiness_socket = socket;
}

bool readiness_is_awaited(void)
{
	const char *path = getenv("NOTIFY_SOCKET");
	return path != NULL && path[0] != '\0';
}

/* Returns the size of the address, or 0 if there is no service manager. */
static socklen_t readiness_address(const char *path, struct sockaddr_un *ret_address)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t size = path != NULL ? strlen(path) : 0;
	if (size == 0)
		return 0;
	if (size >= sizeof address.sun_path || (path[0] != '/' && path[0] != '@')) {
		log_warn("readiness_unsent", "socket=%s reason=\"not a path or an abstract name\"", path);
		return 0;
	}
	memcpy(address.sun_path, path, size);
	if (path[0] == '@') /* sd_notify(3): an abstract name */
		address.sun_path[0] = '\0';
	*ret_address = address;
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
}

/* Sends a message, with a descriptor unless `passed` is -1. */
static bool readiness_tell(const char *assignments, int passed)
{
	const char *path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un address;
	bool is_redirected = readiness_socket >= 0;
	socklen_t address_size = is_redirected ? 0 : readiness_address(path, &address);
	if (address_size == 0 && !is_redirected)
		return false;
	struct iovec text = {.iov_base = (char *)assignments, .iov_len = strlen(assignments)};
	union {
		struct cmsghdr header;
		char room[CMSG_SPACE(sizeof(int))];
	} control = {.header = {.cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
	memcpy(CMSG_DATA(&control.header), &passed, sizeof passed);
	struct msghdr message = {
	    .msg_name = is_redirected ? NULL : &address,
	    .msg_namelen = address_size,
	    .msg_iov = &text,
	    .msg_iovlen = 1,
	    .msg_control = passed >= 0 ? &control : NULL,
	    .msg_controllen = passed >= 0 ? sizeof control.room : 0,
	};
	int fd = is_redirected ? readiness_socket : socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool sent = fd >= 0 && sendmsg(fd, &message, MSG_NOSIGNAL) >= 0;
	if (!sent)
		log_warn("readiness_unsent", "socket=%s reason=\"%s\"", is_redirected ? "supervisor" : path,
		         strerror(errno));
	if (fd >= 0 && !is_redirected)
		close(fd);
	return sent;
}

void readiness_send(const char *assignments)
{
	(void)readiness_tell(assignments, -1);
}

bool readiness_offer(const char *assignments)
{
	struct sockaddr_un address;
	socklen_t size = readiness_address(getenv("NOTIFY_SOCKET"), &address);
	if (size == 0)
		return true;
	AUTO_FD int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	return sendto(fd, assignments, strlen(assignments), MSG_NOSIGNAL, (struct sockaddr *)&address, size) >= 0;
}

void readiness_extend(uint64_t more_ms)
{
	char assignment[64];
	snprintf(assignment, sizeof assignment, "EXTEND_TIMEOUT_USEC=%" PRIu64 "000", more_ms);
	readiness_send(assignment);
}

/* ---- the start ---- */

static struct {
	bool reached;
	uint64_t delayed_ns; /* the time of the last message; 0: none */
	char why[READINESS_TEXT_BYTES];
} start;

void readiness_delay(const char *why)
{
	char assignments[READINESS_TEXT_BYTES + 64];
	uint64_t now_ns = clock_steady_ns();
	bool is_news = strncmp(start.why, why, sizeof start.why - 1) != 0;
	if (start.reached ||
	    (!is_news && start.delayed_ns != 0 && now_ns - start.delayed_ns < READINESS_REPEAT_MS * CLOCK_NS_PER_MS))
		return;
	start.delayed_ns = now_ns;
	snprintf(start.why, sizeof start.why, "%s", why);
	snprintf(assignments, sizeof assignments, "STATUS=%s\nEXTEND_TIMEOUT_USEC=%d000000", start.why,
	         READINESS_EXTENSION_S);
	readiness_send(assignments);
}

void readiness_reached(void)
{
	start.reached = true;
	readiness_send("READY=1\nSTATUS=serving");
}

bool readiness_is_reached(void)
{
	const char *before = getenv(READINESS_VARIABLE);
	return start.reached || (before != NULL && strcmp(before, "1") == 0);
}

void readiness_inherit(void)
{
	start.reached = getenv(READINESS_VARIABLE) == NULL || readiness_is_reached();
}

void readiness_pass_on(void)
{
	setenv(READINESS_VARIABLE, readiness_is_reached() ? "1" : "0", 1);
}

/* ---- descriptors ---- */

bool readiness_store(const char *name, int fd)
{
	char assignments[64];
	snprintf(assignments, sizeof assignments, "FDSTORE=1\nFDNAME=%s", name);
	return readiness_tell(assignments, fd);
}

void readiness_unstore(const char *name)
{
	char assignments[64];
	snprintf(assignments, sizeof assignments, "FDSTOREREMOVE=1\nFDNAME=%s", name);
	readiness_send(assignments);
}

/* sd_notify_barrier(3): the manager closes the descriptor after it has read all earlier messages. */
bool readiness_wait(void)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) != 0)
		return false;
	bool sent = readiness_tell("BARRIER=1", ends[1]);
	close(ends[1]);
	struct pollfd closed = {.fd = ends[0]};
	bool heard = sent && poll(&closed, 1, READINESS_BARRIER_MS) == 1;
	close(ends[0]);
	return heard;
}
