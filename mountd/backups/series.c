/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/backups/series.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/calendar.h"
#include "base/check.h"
#include "base/lineage.h"
#include "base/name.h"

#define SERIES_HEAD "etcfs-%Y-%m-%dT%H%M%SZ"

const char *series_name(const struct series *series, int64_t time_s, char name[SERIES_NAME_BYTES_MAX])
{
	char node[NAME_PLAIN_BYTES_MAX + 1];
	int size = snprintf(name, SERIES_NAME_BYTES_MAX, "%s-%s-%016" PRIx64 ".backup",
	                    calendar_utc(SERIES_HEAD, time_s).text, name_plain(series->node, node), series->cluster);
	check(size > 0 && size < SERIES_NAME_BYTES_MAX);
	return name;
}

/* The series has the name if it gives the same one to that time. */
enum err series_read_name(const struct series *series, const char *name, int64_t *ret_time_s, bool *ret_is_partial)
{
	char expected[SERIES_NAME_BYTES_MAX];
	struct tm utc = {0};
	if (strptime(name, SERIES_HEAD, &utc) == NULL)
		return ERR_NOT_FOUND;
	int64_t time_s = timegm(&utc);
	if (time_s < 0) /* a year with less than four digits */
		return ERR_NOT_FOUND;
	size_t size = strlen(series_name(series, time_s, expected));
	bool is_partial = strncmp(name, expected, size) == 0 && strcmp(name + size, SERIES_PARTIAL) == 0;
	if (!is_partial && strcmp(name, expected) != 0)
		return ERR_NOT_FOUND;
	*ret_time_s = time_s;
	*ret_is_partial = is_partial;
	return ERR_OK;
}

bool series_continues(const struct series *series, const char *name)
{
	const char *id = strrchr(name, '-');
	const struct series former = {series->node, id != NULL ? strtoull(id + 1, NULL, 16) : 0};
	return former.cluster != series->cluster && lineage_includes(series->cluster, former.cluster) &&
	       series_read_name(&former, name, &(int64_t){0}, &(bool){false}) == ERR_OK;
}

static int series_compare(const void *left, const void *right, void *argument)
{
	int64_t one = *(const int64_t *)left, other = *(const int64_t *)right, now = *(const int64_t *)argument;
	bool one_is_later = one > now, other_is_later = other > now;
	if (one_is_later != other_is_later)
		return one_is_later ? 1 : -1;
	return (one < other) - (one > other);
}

void series_sort(int64_t *times_s, size_t count, int64_t now_s)
{
	if (count > 1)
		qsort_r(times_s, count, sizeof *times_s, series_compare, &now_s);
}
