/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/audit/line.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/calendar.h"
#include "base/check.h"
#include "base/visible.h"

#define LINE_BEGINNING "{\"revision\":"

static void line_put(struct buffer *buffer, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void line_put(struct buffer *buffer, const char *format, ...)
{
	char text[256];
	va_list arguments;
	va_start(arguments, format);
	int size = vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	check(size >= 0 && (size_t)size < sizeof text);
	buffer_put(buffer, bytes_of(text, (size_t)size));
}

static void line_put_string(struct buffer *buffer, struct bytes text)
{
	if (text.size > LIMIT_KEY_BYTES)
		text.size = LIMIT_KEY_BYTES; /* a refused key can be too long for the store */
	buffer_put_u8(buffer, '"');
	while (text.size > 0) {
		struct visible_character next = visible_character(text);
		if (next.kind == VISIBLE_INVALID)
			line_put(buffer, "\\udc%02" PRIx32, next.code);
		else if (next.kind == VISIBLE_CONTROL)
			line_put(buffer, "\\u%04" PRIx32, next.code);
		else if (next.code == '"' || next.code == '\\')
			line_put(buffer, "\\%c", text.data[0]);
		else
			buffer_put(buffer, bytes_of(text.data, next.size));
		text = bytes_from(text, next.size);
	}
	buffer_put_u8(buffer, '"');
}

static void line_write_head(const struct line *line, struct buffer *buffer)
{
	line_put(buffer, LINE_BEGINNING "%" PRId64 ",\"cluster\":\"%016" PRIx64 "\",\"time\":\"%s\",\"node\":",
	         line->mark.revision, line->mark.cluster, calendar_rfc3339(line->time_ns, 6).text);
	line_put_string(buffer, bytes_of_string(line->node));
	if (line->user == NULL)
		return;
	line_put(buffer, ",\"user\":");
	line_put_string(buffer, bytes_of_string(line->user));
	line_put(buffer, ",\"uid\":%" PRIu32, line->uid);
}

static void line_write_change(const struct line *line, struct buffer *buffer)
{
	const struct kv_change *change = line->change;
	if (change->note.size != 0 || line->user != NULL) /* only the filesystem adds notes */
		line_put(buffer, ",\"via\":\"%s\"", change->note.size != 0 ? "mount" : "api");
	line_put(buffer, ",\"event_count\":%zu,\"events\":[", change->event_count);
	for (size_t at = 0; at < change->event_count && at < LINE_EVENTS_MAX; at++) {
		const struct kv_event *event = &change->events[at];
		line_put(buffer, "%s{\"type\":\"%s\",\"path\":", at != 0 ? "," : "",
		         event->type == KV_EVENT_PUT ? "put" : "delete");
		line_put_string(buffer, event->record.key);
		buffer_put_u8(buffer, '}');
	}
	buffer_put_u8(buffer, ']');
}

static void line_write_refusal(const struct line_refusal *refusal, struct buffer *buffer)
{
	line_put(buffer, ",\"via\":\"api\",\"refused\":\"%s\",\"%s\":", refusal->deed,
	         refusal->is_method ? "method" : "path");
	line_put_string(buffer, refusal->what);
}

static void line_write_call(const struct line_call *call, struct buffer *buffer)
{
	line_put(buffer, ",\"via\":\"api\",\"called\":\"%s\",\"changed\":", call->method);
	line_put_string(buffer, call->what);
}

/* These come last, so that the other fields are where they are in lines without them. */
static void line_write_tail(const struct line *line, struct buffer *buffer)
{
	if (line->login.name != NULL) {
		line_put(buffer, ",\"login\":");
		line_put_string(buffer, bytes_of_string(line->login.name));
		line_put(buffer, ",\"login_uid\":%" PRIu32, line->login.uid);
	}
	if (line->change != NULL && line->change->message.size != 0) {
		line_put(buffer, ",\"message\":");
		line_put_string(buffer, line->change->message);
	}
}

void line_write(const struct line *line, struct buffer *buffer)
{
	line_write_head(line, buffer);
	if (line->change != NULL)
		line_write_change(line, buffer);
	else if (line->refusal != NULL)
		line_write_refusal(line->refusal, buffer);
	else if (line->call != NULL)
		line_write_call(line->call, buffer);
	else if (line->compacted_from != 0)
		line_put(buffer, ",\"compacted_from\":%" PRId64, line->compacted_from);
	else
		line_put(buffer, ",\"refusals_lost\":%" PRIu64, line->refusals_lost);
	line_write_tail(line, buffer);
	line_put(buffer, "}\n");
}

struct line_mark line_mark(struct bytes line)
{
	struct line_mark mark = {0};
	char text[LINE_MARK_BYTES + 1] = "";
	if (line.size != 0)
		memcpy(text, line.data, line.size < LINE_MARK_BYTES ? line.size : LINE_MARK_BYTES);
	if (sscanf(text, LINE_BEGINNING "%19" SCNd64 ",\"cluster\":\"%16" SCNx64, &mark.revision, &mark.cluster) < 1 ||
	    mark.revision < 0)
		return (struct line_mark){0};
	return mark;
}
