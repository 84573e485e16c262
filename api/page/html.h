/* SPDX-License-Identifier: Apache-2.0 */
/* Writes HTML into a buffer with a maximum, and turns texts and numbers into HTML. */
#pragma once

#include "base/arena.h"
#include "base/buffer.h"

enum { HTML_TEXT_BYTES_MAX = 1024 }; /* of a text that is shown; the rest becomes an ellipsis */

struct html {
	struct buffer *buffer;
	struct arena *arena; /* for the pieces */
	enum err err;        /* ERR_TOO_LARGE: a piece did not fit, and nothing was written after it */
};

/* Appends markup. Each string that is no constant of this folder must come from html_text(). */
void html_put(struct html *html, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Any bytes, as the text of an element or of an attribute in quotes. Control characters and bytes that are no UTF-8
 * are shown as on a terminal (base/visible.h). In the arena, as are the following ones. */
const char *html_text(struct html *html, const char *text);
const char *html_count(struct html *html, double count);      /* "9500", "12.3 k" */
const char *html_duration(struct html *html, double time_us); /* "950 µs", "12.3 ms" */
const char *html_size(struct html *html, double size_bytes);  /* "950 B", "12.3 KiB" */
const char *html_age(struct html *html, int64_t age_s);       /* "50 s", "12 min", "3 days" */
