/* SPDX-License-Identifier: Apache-2.0 */
#include "base/calendar.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"

/* The compiler checks the formats where the functions are called. */
#pragma GCC diagnostic ignored "-Wformat-nonliteral"

/* The text is empty if the year is too large for struct tm. */
static struct calendar_text calendar_format(const char *format, const struct tm *parts)
{
	struct calendar_text result = {""};
	check(parts == NULL || strftime(result.text, sizeof result.text, format, parts) != 0);
	return result;
}

struct calendar_text calendar_utc(const char *format, int64_t time_s)
{
	return calendar_format(format, gmtime_r(&(time_t){time_s}, &(struct tm){0}));
}

struct calendar_text calendar_local(const char *format, int64_t time_s)
{
	return calendar_format(format, localtime_r(&(time_t){time_s}, &(struct tm){0}));
}

struct calendar_text calendar_rfc3339(int64_t time_ns, int digits)
{
	struct timespec exact = calendar_timespec(time_ns);
	struct calendar_text result = calendar_utc("%Y-%m-%dT%H:%M:%S", exact.tv_sec);
	size_t size = strlen(result.text);
	check(digits >= 0 && digits <= 9);
	snprintf(result.text + size, sizeof result.text - size, ".%09ld", exact.tv_nsec);
	memcpy(result.text + size + (digits != 0 ? 1 + digits : 0), "Z", sizeof "Z");
	return result;
}

struct timespec calendar_timespec(int64_t time_ns)
{
	int64_t second_ns = (int64_t)CLOCK_NS_PER_S, rest_ns = time_ns % second_ns;
	return (struct timespec){.tv_sec = time_ns / second_ns - (rest_ns < 0),
	                         .tv_nsec = rest_ns + (rest_ns < 0 ? second_ns : 0)};
}

struct calendar_text calendar_span(int64_t span_s, enum calendar_units style)
{
	static const struct {
		int64_t length_s;
		const char *names[2];
	} units[] = {{86400, {"days", "day"}}, {3600, {"h", "hour"}}, {60, {"min", "minute"}}, {1, {"s", "second"}}};
	size_t at = 0;
	while (units[at].length_s != 1 && span_s < 2 * units[at].length_s)
		at++;
	int64_t count = span_s / units[at].length_s;
	struct calendar_text span;
	snprintf(span.text, sizeof span.text, "%" PRId64 " %s%s", count, units[at].names[style],
	         style == CALENDAR_WORDS && count != 1 ? "s" : "");
	return span;
}
