/* SPDX-License-Identifier: Apache-2.0 */
/* Converts times since 1970 to text and to struct timespec. It reads no clock. */
#pragma once

#include <stdint.h>
#include <time.h>

/* Returned by value: `calendar_utc(...).text` is valid until the end of the statement. */
struct calendar_text {
	char text[64];
};

/* `format` is that of strftime(3). Its result must fit, and must not be empty. */
struct calendar_text calendar_utc(const char *format, int64_t time_s) __attribute__((format(strftime, 1, 0)));
struct calendar_text calendar_local(const char *format, int64_t time_s) __attribute__((format(strftime, 1, 0)));
/* "2026-12-01T13:00:05.250Z", with 0 to 9 digits of the second. The other digits are cut off. */
struct calendar_text calendar_rfc3339(int64_t time_ns, int digits);
/* tv_nsec is never negative, not even before 1970. */
struct timespec calendar_timespec(int64_t time_ns);

/* A length of time in the largest unit that it has at least two of: "45 s", "12 min", "30 h", "9 days", or with
 * CALENDAR_WORDS "1 second", "12 minutes", "30 hours". */
enum calendar_units { CALENDAR_SYMBOLS, CALENDAR_WORDS };
struct calendar_text calendar_span(int64_t span_s, enum calendar_units style);
