/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lines of the audit log: one JSON object each, with its newline. They have names, and never the content of files.
 *
 * Each line begins with a revision: of the change, or for other lines, of the last change before them. Then comes the
 * id of the cluster, because a new cluster begins with revision 1 again. So the last line of a file says where to
 * continue. Bytes of names that are not UTF-8 become \udc80 to \udcff, as in Python's surrogateescape, so that no name
 * is lost.
 */
#pragma once

#include "base/buffer.h"
#include "base/caller.h"
#include "base/limits.h"
#include "store/kv.h"

enum {
	LINE_EVENTS_MAX = 100, /* of a change; the line has the number of all */
	/* An escaped byte has six, and a line has a few names and a message besides its paths. */
	LINE_BYTES_MAX = (LINE_EVENTS_MAX + 5) * (6 * LIMIT_KEY_BYTES + 64),
};

struct line_mark {
	int64_t revision;
	uint64_t cluster;
};

struct line_refusal {
	const char *deed;  /* a verb */
	struct bytes what; /* a key, or a method of the API */
	bool is_method;
};

/* A call that changed something without a revision. */
struct line_call {
	const char *method;
	struct bytes what;
};

/* See base/login_user.h. */
struct line_login {
	const char *name; /* NULL: none */
	uint32_t uid;
};

struct line {
	struct line_mark mark;
	int64_t time_ns;
	const char *node;
	const char *user; /* NULL: none, such as for the end of a lease */
	uint32_t uid;
	struct line_login login;
	/* One of the following: */
	const struct kv_change *change; /* with the number of its events, and the first LINE_EVENTS_MAX of them */
	const struct line_refusal *refusal;
	const struct line_call *call;
	int64_t compacted_from; /* the changes from here up to the line's revision were compacted too early */
	uint64_t refusals_lost; /* so many found no room in memory while nothing could be written */
};

/* The buffer needs room for LINE_BYTES_MAX. */
void line_write(const struct line *line, struct buffer *buffer);

enum { LINE_MARK_BYTES = 64 }; /* a line has its mark in these */
/* The mark at the beginning of a line. Its revision is 0 if this is no line of an audit log. */
struct line_mark line_mark(struct bytes line);
