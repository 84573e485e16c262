/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Filters the input before nghttp2 reads it. When gRPC's C core (Python's, Ruby's, C++'s) cancels a call whose headers
 * it has not sent yet, it still sends an RST_STREAM. RFC 9113 §6.4 makes that a connection error, and nghttp2 ends the
 * connection with all its other calls and watches. grpc-go, which etcd's clients are used to, ignores such a frame. So
 * these frames are removed here. nghttp2 judges all others.
 */
#pragma once

#include "base/buffer.h"

struct grpc_frames {
	size_t left; /* bytes left of the current item: at first the preface, then a frame */
	bool passed_over;
	uint32_t newest; /* the newest stream that has begun */
};

/* Removes these frames from the input, from the beginning of the connection on. Returns how many bytes nghttp2 may read
 * now. The bytes after them are an incomplete frame header, and stay until there is more. */
[[nodiscard]] size_t grpc_frames_sift(struct grpc_frames *frames, struct buffer *input);
