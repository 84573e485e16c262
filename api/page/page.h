/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The page at / of the metrics port: the verdict, the findings, the last hour, the quota, the last backup, the next
 * certificate to expire and the members, as this node knows them. It is one answer with HTML and inline SVG, without a
 * script, and needs no quorum.
 *
 * Everybody who reaches the port can read it. So it shows no name of a file, a key or a directory, and thus none of the
 * warnings of the status.
 */
#pragma once

#include "api/page/hour.h"
#include "api/service/service.h"
#include "base/buffer.h"

enum {
	PAGE_FINDINGS_MAX = 20,   /* the worst ones; of the others it shows the number */
	PAGE_BYTES_MAX = 4 << 20, /* enough for LIMIT_MEMBERS, each with the longest texts */
};

/* ---- page.c: a pure function ---- */

/* Appends the page. ERR_TOO_LARGE. */
enum err page_write(const struct replica_status *status, const struct findings *findings, const struct hour *hour,
                    struct buffer *buffer);
/* Its header lines, each with CR LF. Browsers may apply its style sheet, and neither run nor load anything. */
const char *page_headers(struct arena *arena);

/* ---- sampler.c: on the api role, or while it has no thread ---- */

/* Keeps the last hour of a node, with a sample each second. */
struct sampler *sampler_new(struct replica *replica, struct ticks *ticks);
void sampler_free(struct sampler *sampler); /* may be NULL */
/* Takes one more sample, and appends the page. ERR_TOO_LARGE. */
enum err sampler_write_page(struct sampler *sampler, struct buffer *buffer);
