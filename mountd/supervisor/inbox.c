/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/supervisor/inbox.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "mountd/restart/successor.h"
#include "mountd/supervisor/inherited.h"
#include "mountd/supervisor/unit.h"
#include "mountd/systemd/readiness.h"

enum { INBOX_UNSENT_MAX = 16 }; /* Enough for a few reloads. Beyond that, the oldest messages are dropped. */

static struct {
	struct inbox_message messages[INBOX_UNSENT_MAX];
	size_t first, end;
} unsent;

static int inbox_listen(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	AUTO_FREE char *path = unit_path(UNIT_SOCKET);
	snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
	unlink(path);
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	return fd >= 0 && fchmod(fd, 0600) == 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0 ? fd : -1;
}

void inbox_open(void)
{
	if (unit_is_supervised()) {
		inherited_put(INHERITED_RECEIVER, inbox_listen());
		return;
	}
	int ends[2] = {-1, -1};
	socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, ends);
	inherited_put(INHERITED_RECEIVER, ends[0]);
	inherited_put(INHERITED_SENDER, ends[1]);
}

void inbox_connect(void)
{
	if (inherited_is_open(INHERITED_SENDER)) {
		readiness_redirect(INHERITED_SENDER);
		return;
	}
	AUTO_FREE char *path = unit_path(UNIT_SOCKET);
	setenv("NOTIFY_SOCKET", path, 1);
}

bool inbox_message_is(const struct inbox_message *message, const char *prefix)
{
	return strncmp(message->text, prefix, strlen(prefix)) == 0;
}

static void inbox_update_store(const struct inbox_message *message, int fd)
{
	static const struct {
		const char *line;
		int number;
	} slots[] = {
	    {"\nFDNAME=" SUCCESSOR_STATE, INHERITED_STATE},
	    {"\nFDNAME=" SUCCESSOR_CONNECTION, INHERITED_CONNECTION},
	    {"\nFDNAME=" INHERITED_OPTIONS_NAME, INHERITED_OPTIONS},
	};
	for (size_t at = 0; at < sizeof slots / sizeof *slots; at++) {
		if (strstr(message->text, slots[at].line) == NULL)
			continue;
		if (fd >= 0)
			dup2(fd, slots[at].number);
		else
			close(slots[at].number);
	}
}

bool inbox_receive(struct inbox_message *ret_message)
{
	union {
		struct cmsghdr header;
		char room[CMSG_SPACE(sizeof(int))];
	} control;
	struct iovec text = {.iov_base = ret_message->text, .iov_len = sizeof ret_message->text - 1};
	struct msghdr header = {
	    .msg_iov = &text, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
	ssize_t size = recvmsg(INHERITED_RECEIVER, &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	if (size < 0)
		return false;
	ret_message->text[size] = '\0';
	AUTO_FD int fd = -1; /* Closing it is also the answer to BARRIER=1. */
	if (header.msg_controllen >= CMSG_LEN(sizeof fd))
		memcpy(&fd, CMSG_DATA(&control.header), sizeof fd);
	if (inbox_message_is(ret_message, "FDSTORE"))
		inbox_update_store(ret_message, fd);
	return true;
}

struct fs_takeover inbox_mount(void)
{
	struct fs_takeover mount = FS_TAKEOVER_NONE;
	if (inherited_is_open(INHERITED_STATE) && inherited_is_open(INHERITED_CONNECTION)) {
		mount.state = INHERITED_STATE;
		mount.connection = INHERITED_CONNECTION;
	}
	return mount;
}

void inbox_flush(void)
{
	while (unsent.first != unsent.end && readiness_offer(unsent.messages[unsent.first % INBOX_UNSENT_MAX].text))
		unsent.first++;
}

static void inbox_send(const struct inbox_message *message)
{
	if (unsent.end - unsent.first == INBOX_UNSENT_MAX)
		unsent.first++;
	unsent.messages[unsent.end++ % INBOX_UNSENT_MAX] = *message;
	inbox_flush();
}

void inbox_relay(const struct inbox_message *message)
{
	if (!inbox_message_is(message, "FDSTORE") && !inbox_message_is(message, "BARRIER="))
		inbox_send(message);
}

void inbox_release_manager(void)
{
	inbox_send(&(struct inbox_message){"FDSTOREREMOVE=1\nFDNAME=" SUCCESSOR_STATE});
	inbox_send(&(struct inbox_message){"FDSTOREREMOVE=1\nFDNAME=" SUCCESSOR_CONNECTION});
}
