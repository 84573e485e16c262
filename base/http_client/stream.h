/* SPDX-License-Identifier: Apache-2.0 */
/* The connection to a server: a socket, with or without TLS. */
#pragma once

#include <sys/types.h>

#include "base/buffer.h"
#include "base/tls/tls.h"

struct stream {
	int fd;          /* blocking; -1: none */
	struct tls *tls; /* NULL: without TLS */
};

void stream_close(struct stream *stream);
/* Sends all of it, after what TLS has to say. False: see errno. EPROTO: TLS has failed. */
[[nodiscard]] bool stream_write(struct stream *stream, struct bytes clear);
/* Waits until the server has sent something, or has ended. False: the time is over (< 0: no limit), or a signal came
 * first. */
[[nodiscard]] bool stream_wait(const struct stream *stream, int wait_ms);
/* Appends new data to the input, at most TLS_READ_BYTES_MAX. Returns its size; 0: there will be no more; -1: see errno.
 * EAGAIN: nothing for the caller yet, so wait again. EPROTO: TLS has failed. */
[[nodiscard]] ssize_t stream_read(struct stream *stream, struct buffer *input);
