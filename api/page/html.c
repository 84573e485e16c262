/* SPDX-License-Identifier: Apache-2.0 */
#include "api/page/html.h"

#include <inttypes.h>
#include <string.h>

#include "base/calendar.h"
#include "base/visible.h"

enum { HTML_ENTITY_BYTES_MAX = 5, HTML_EXACT_BELOW = 10000 };

void html_put(struct html *html, const char *format, ...)
{
	if (html->err != ERR_OK)
		return;
	va_list arguments;
	va_start(arguments, format);
	html->err = buffer_append(html->buffer, bytes_of_string(arena_format_list(html->arena, format, arguments)));
	va_end(arguments);
}

const char *html_text(struct html *html, const char *text)
{
	/* There is room for one more character, even an escaped one, so the size tells a text that is too long. */
	char line[HTML_TEXT_BYTES_MAX + 4 * VISIBLE_ESCAPE_BYTES_MAX + 1];
	size_t size = visible_write(bytes_of_string(text), line, sizeof line);
	char *escaped = arena_take(html->arena, size * HTML_ENTITY_BYTES_MAX + sizeof "…"), *end = escaped;
	for (size_t at = 0; at < size; at++) {
		if (strchr("<>&\"'", line[at]) != NULL)
			end += snprintf(end, HTML_ENTITY_BYTES_MAX + 1, "&#%d;", line[at]);
		else
			*end++ = line[at];
	}
	snprintf(end, sizeof "…", "%s", size > HTML_TEXT_BYTES_MAX ? "…" : "");
	return escaped;
}

/* Three digits, in the largest unit that leaves one before the point. The units end with NULL. */
static const char *html_scaled(struct html *html, double value, double step, const char *const *units)
{
	for (; value >= step - 0.5 && units[1] != NULL; units++)
		value /= step;
	return arena_format(html->arena, value < 999.5 ? "%.3g%s" : "%.0f%s", value, units[0]);
}

const char *html_count(struct html *html, double count)
{
	if (count < HTML_EXACT_BELOW)
		return arena_format(html->arena, "%.0f", count);
	return html_scaled(html, count, 1000, (const char *const[]){"", " k", " M", " G", NULL});
}

const char *html_duration(struct html *html, double time_us)
{
	return html_scaled(html, time_us, 1000, (const char *const[]){" µs", " ms", " s", NULL});
}

const char *html_size(struct html *html, double size_bytes)
{
	return html_scaled(html, size_bytes, 1024, (const char *const[]){" B", " KiB", " MiB", " GiB", " TiB", NULL});
}

const char *html_age(struct html *html, int64_t age_s)
{
	return arena_format(html->arena, "%s", calendar_span(age_s > 0 ? age_s : 0, CALENDAR_SYMBOLS).text);
}
