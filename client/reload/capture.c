/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/capture.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "client/terminal/signals.h"

/* It may outlive its parent, so it keeps none of the parent's locks, sockets or output. */
static _Noreturn void capture_stand_by(int reader, int lifeline)
{
	struct pollfd output = {.fd = STDIN_FILENO}, parent = {.fd = STDOUT_FILENO};
	setsid();
	signals_reset();
	dup2(reader, output.fd);
	dup2(lifeline, parent.fd);
	closefrom(STDERR_FILENO);
	poll(&parent, 1, -1);
	bool has_writers = poll(&output, 1, 0) == 0;
	if (has_writers && fork() == 0 && chdir("/") == 0) {
		dup2(open("/dev/null", O_WRONLY), STDOUT_FILENO);
		execl("/bin/cat", "cat", (char *)NULL);
	}
	_exit(0);
}

bool capture_open(struct capture *capture)
{
	int output[2] = {-1, -1}, lifeline[2] = {-1, -1};
	pid_t standby = pipe2(output, O_CLOEXEC) == 0 && pipe2(lifeline, O_CLOEXEC) == 0 ? fork() : -1;
	int error = errno;
	if (standby == 0)
		capture_stand_by(output[0], lifeline[0]);
	close(lifeline[0]);
	if (standby < 0) {
		close(lifeline[1]);
		close(output[0]);
		close(output[1]);
	}
	*capture =
	    (struct capture){.reader = output[0], .writer = output[1], .lifeline = lifeline[1], .standby = standby};
	errno = error;
	return standby > 0;
}

static void capture_keep(struct capture *capture, struct bytes piece)
{
	size_t stays = MIN(capture->tail_bytes, CAPTURE_BYTES_MAX - piece.size);
	memmove(capture->tail, capture->tail + capture->tail_bytes - stays, stays);
	memcpy(capture->tail + stays, piece.data, piece.size);
	capture->tail_bytes = stays + piece.size;
	capture->total_bytes += piece.size;
	capture->checksum = crc32c(capture->checksum, piece);
}

void capture_read(struct capture *capture)
{
	char piece[CAPTURE_BYTES_MAX];
	int left = 0;
	ioctl(capture->reader, FIONREAD, &left);
	for (ssize_t size; left > 0 && (size = read(capture->reader, piece, sizeof piece)) > 0; left -= (int)size)
		capture_keep(capture, bytes_of(piece, (size_t)size));
}

/* sshd ends its lines with CR LF. Returns the new size. */
static int capture_end_lines(char *text, size_t size)
{
	int kept = 0;
	for (size_t at = 0; at < size; at++)
		if (text[at] != '\r' || at + 1 == size || text[at + 1] != '\n')
			text[kept++] = text[at];
	return kept;
}

const char *capture_close(struct capture *capture, struct arena *arena)
{
	capture_read(capture);
	close(capture->writer);
	close(capture->reader);
	close(capture->lifeline);
	TEMP_FAILURE_RETRY(waitpid(capture->standby, NULL, 0));
	int size = capture_end_lines(capture->tail, capture->tail_bytes);
	while (size > 0 && capture->tail[size - 1] == '\n')
		size--;
	if (capture->total_bytes > capture->tail_bytes)
		return arena_format(arena, "[the end of %" PRIu64 " bytes of output, checksum %08" PRIx32 "]\n%.*s",
		                    capture->total_bytes, capture->checksum, size, capture->tail);
	return size > 0 ? arena_format(arena, "%.*s", size, capture->tail) : NULL;
}
