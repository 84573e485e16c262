/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/audit/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/lineage.h"

enum {
	JOURNAL_PLACE_BYTES = 160,
	JOURNAL_PLACE_MODE = 0600,
	JOURNAL_PRIORITY = 6,         /* syslog's "info" */
	JOURNAL_PRIORITY_REFUSAL = 5, /* "notice" */
};

#define JOURNAL_BOOT_FILE "/proc/sys/kernel/random/boot_id"
/* Spaces at the end keep the size, so a new place overwrites the old one as a whole. */
#define JOURNAL_PLACE_FORMAT "cluster=%016" PRIx64 " revision=%" PRId64 " settled=%" PRId64 " boot=%s"

/* ---- the place ---- */

static void journal_ask_boot(struct journal *journal)
{
	AUTO_ARENA struct arena arena = {0};
	struct bytes text;
	size_t size = sizeof journal->boot - 1;
	if (file_read(JOURNAL_BOOT_FILE, 2 * size, &arena, &text) == ERR_OK && text.size >= size)
		snprintf(journal->boot, sizeof journal->boot, "%.*s", (int)size, (const char *)text.data);
	else
		snprintf(journal->boot, sizeof journal->boot, "-");
}

static enum err journal_find_place(struct journal *journal, int64_t *ret_revision)
{
	char text[JOURNAL_PLACE_BYTES + 1] = "", boot[sizeof journal->boot];
	uint64_t cluster;
	int64_t revision, settled;
	if (pread(journal->place, text, JOURNAL_PLACE_BYTES, 0) < 0)
		return err_from_errno(errno);
	journal_ask_boot(journal);
	int fields = sscanf(text, "cluster=%16" SCNx64 " revision=%19" SCNd64 " settled=%19" SCNd64 " boot=%36s",
	                    &cluster, &revision, &settled, boot);
	bool is_ours =
	    fields == 4 && lineage_includes(journal->cluster, cluster) && revision >= settled && settled >= 0;
	journal->settled = is_ours ? settled : 0;
	bool has_booted = journal->boot[0] == '-' || !is_ours || strcmp(journal->boot, boot) != 0;
	*ret_revision = has_booted ? journal->settled : revision;
	journal->settling = (struct journal_mark){*ret_revision, clock_steady_ns()};
	return ERR_OK;
}

static enum err journal_note_place(struct journal *journal, int64_t revision)
{
	char text[JOURNAL_PLACE_BYTES + 1];
	uint64_t now_ns = clock_steady_ns();
	if (now_ns - journal->settling.time_ns > JOURNAL_SETTLE_S * CLOCK_NS_PER_S) {
		journal->settled = journal->settling.revision;
		journal->settling = (struct journal_mark){revision, now_ns};
	}
	int size = snprintf(text, sizeof text, JOURNAL_PLACE_FORMAT, journal->cluster, revision, journal->settled,
	                    journal->boot);
	check(size > 0 && size < JOURNAL_PLACE_BYTES);
	memset(text + size, ' ', (size_t)(JOURNAL_PLACE_BYTES - size));
	text[JOURNAL_PLACE_BYTES - 1] = '\n';
	ssize_t written = pwrite(journal->place, text, JOURNAL_PLACE_BYTES, 0);
	return written == JOURNAL_PLACE_BYTES ? ERR_OK : written < 0 ? err_from_errno(errno) : ERR_NO_SPACE;
}

/* ---- the socket ---- */

static enum err journal_connect(const char *path, int *ret_fd)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const struct timeval patience = {.tv_sec = JOURNAL_SEND_S};
	if (strlen(path) >= sizeof address.sun_path)
		return ERR_INVALID;
	memcpy(address.sun_path, path, strlen(path));
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return err_from_errno(errno);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
	if (connect(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
		enum err err = err_from_errno(errno);
		close(fd);
		return err;
	}
	*ret_fd = fd;
	return ERR_OK;
}

enum err journal_open(struct journal *journal, int64_t *ret_revision)
{
	journal->place = open(journal->place_path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, JOURNAL_PLACE_MODE);
	if (journal->place < 0)
		return err_from_errno(errno);
	enum err err = journal_find_place(journal, ret_revision);
	if (err == ERR_OK)
		err = journal_connect(journal->socket_path, &journal->fd);
	if (err != ERR_OK)
		journal_close(journal);
	return err;
}

void journal_close(struct journal *journal)
{
	if (journal->place >= 0)
		close(journal->place);
	if (journal->fd >= 0)
		close(journal->fd);
	journal->place = journal->fd = -1;
}

static enum err journal_err(int error)
{
	return error == EAGAIN || error == EINTR ? ERR_TIMEOUT : err_from_errno(error);
}

/* An entry that is too large for a datagram goes as a sealed file in memory. */
static enum err journal_send_file(int fd, struct bytes entry)
{
	char room[CMSG_SPACE(sizeof(int))] __attribute__((aligned(sizeof(size_t)))) = {0};
	struct msghdr message = {.msg_control = room, .msg_controllen = sizeof room};
	struct cmsghdr *head = CMSG_FIRSTHDR(&message);
	int file = memfd_create("etcfs-audit", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (file < 0)
		return err_from_errno(errno);
	*head = (struct cmsghdr){.cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof file)};
	memcpy(CMSG_DATA(head), &file, sizeof file);
	enum err err = file_write_all(file, entry);
	if (err == ERR_OK && fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL) != 0)
		err = err_from_errno(errno);
	if (err == ERR_OK && sendmsg(fd, &message, MSG_NOSIGNAL) < 0)
		err = journal_err(errno);
	close(file);
	return err;
}

enum err journal_send(struct journal *journal, struct bytes entry, int64_t revision)
{
	enum err err = ERR_OK;
	if (send(journal->fd, entry.data, entry.size, MSG_NOSIGNAL) < 0)
		err =
		    errno == EMSGSIZE || errno == ENOBUFS ? journal_send_file(journal->fd, entry) : journal_err(errno);
	return err == ERR_OK ? journal_note_place(journal, revision) : err;
}

/* ---- entries ---- */

static void journal_put(struct buffer *buffer, const char *name, struct bytes value)
{
	bool has_newline = value.size > 0 && memchr(value.data, '\n', value.size) != NULL;
	buffer_put(buffer, bytes_of_string(name));
	buffer_put_u8(buffer, has_newline ? '\n' : '=');
	if (has_newline)
		buffer_put_u64(buffer, value.size);
	buffer_put(buffer, value);
	buffer_put_u8(buffer, '\n');
}

static void journal_put_text(struct buffer *buffer, const char *name, const char *text)
{
	journal_put(buffer, name, bytes_of_string(text));
}

static void journal_put_number(struct buffer *buffer, const char *name, int64_t number)
{
	char text[32];
	snprintf(text, sizeof text, "%" PRId64, number);
	journal_put_text(buffer, name, text);
}

/* Names that are too long for the store are cut, as in the line. */
static void journal_put_path(struct buffer *buffer, const char *name, struct bytes path)
{
	journal_put(buffer, name, bytes_of(path.data, path.size < LIMIT_KEY_BYTES ? path.size : LIMIT_KEY_BYTES));
}

static void journal_put_message(struct buffer *buffer, const struct line *line)
{
	AUTO_BUFFER struct buffer message;
	buffer_init(&message, LINE_BYTES_MAX);
	line_write(line, &message);
	journal_put(buffer, "MESSAGE", bytes_of(message.data, message.size - 1)); /* without the newline */
}

void journal_write(const struct line *line, struct buffer *buffer)
{
	char cluster[32];
	const struct line_refusal *refusal = line->refusal;
	snprintf(cluster, sizeof cluster, "%016" PRIx64, line->mark.cluster);
	journal_put_message(buffer, line);
	journal_put_text(buffer, "SYSLOG_IDENTIFIER", "etcfs-audit");
	journal_put_number(buffer, "PRIORITY", refusal != NULL ? JOURNAL_PRIORITY_REFUSAL : JOURNAL_PRIORITY);
	journal_put_number(buffer, "ETCFS_REVISION", line->mark.revision);
	journal_put_text(buffer, "ETCFS_CLUSTER", cluster);
	journal_put_text(buffer, "ETCFS_NODE", line->node);
	if (line->user != NULL) {
		journal_put_text(buffer, "ETCFS_USER", line->user);
		journal_put_number(buffer, "ETCFS_UID", line->uid);
	}
	if (line->login.name != NULL) {
		journal_put_text(buffer, "ETCFS_LOGIN", line->login.name);
		journal_put_number(buffer, "ETCFS_LOGIN_UID", line->login.uid);
	}
	if (line->change != NULL && line->change->message.size != 0)
		journal_put(buffer, "ETCFS_MESSAGE", line->change->message);
	if (line->call != NULL) {
		journal_put_text(buffer, "ETCFS_CALLED", line->call->method);
		journal_put_path(buffer, "ETCFS_CHANGED", line->call->what);
	}
	if (refusal != NULL) {
		journal_put_text(buffer, "ETCFS_REFUSED", refusal->deed);
		journal_put_path(buffer, refusal->is_method ? "ETCFS_METHOD" : "ETCFS_PATH", refusal->what);
	}
	for (size_t at = 0; line->change != NULL && at < line->change->event_count && at < LINE_EVENTS_MAX; at++)
		journal_put_path(buffer, "ETCFS_PATH", line->change->events[at].record.key);
}
