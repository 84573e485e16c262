/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sync/world.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/sync/node.h"
#include "tests/sim/sync/process.h"

enum { WORLD_LINE_BYTES = 4096 };

struct world world;

void world_begin(uint64_t seed)
{
	arena_reset(&world.arena);
	random_init(&world.random, seed);
	world.now_ns = world.changed_ns = 0;
	world.digest = world.serial = 0;
	world.flushes_at_once = seed % 5 == 1;
	memset(machines, 0, machine_count * sizeof *machines);
	processes_reset();
	node_reset();
}

unsigned world_below(unsigned bound)
{
	return (unsigned)random_below(&world.random, bound);
}

bool world_one_in(unsigned count)
{
	return world_below(count) == 0;
}

int64_t world_between_ms(unsigned low_ms, unsigned high_ms)
{
	return (low_ms + world_below(high_ms - low_ms + 1)) * MS;
}

/* The odd nanosecond keeps timestamps from looking like those of a filesystem that has only seconds. */
int64_t world_wall_ns(void)
{
	return 1796119200 * SECONDS + 1 + world.now_ns;
}

uint64_t hash_text(uint64_t hash, const char *text)
{
	do
		hash = (hash ^ (uint8_t)*text) * UINT64_C(0x100000001b3);
	while (*text++ != '\0');
	return hash ^ hash >> 29;
}

static void world_print(const char *who, const char *line)
{
	fprintf(world.trace, "%4" PRId64 ".%04" PRId64 " %-7s ", world.now_ns / SECONDS,
	        world.now_ns % SECONDS / (MS / 10), who);
	for (; *line != '\0'; line++)
		fputc(*line == '\n' ? '|' : *line, world.trace);
	fputc('\n', world.trace);
	fflush(world.trace);
}

void world_trace(const char *who, const char *format, ...)
{
	char line[WORLD_LINE_BYTES];
	va_list arguments;
	if (world.trace == NULL)
		return;
	va_start(arguments, format);
	vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
	world_print(who, line);
}

void world_show(const char *who, const char *format, ...)
{
	char line[WORLD_LINE_BYTES];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
	world.digest = hash_text(hash_text(world.digest + (uint64_t)world.now_ns, who), line);
	if (world.trace != NULL)
		world_print(who, line);
}

void outcome_count(struct outcome *outcome, const char *text, uint64_t count)
{
	size_t at = 0;
	while (at < outcome->row_count && strcmp(outcome->rows[at].text, text) != 0)
		at++;
	if (at == TALLY_ROWS_MAX)
		return;
	if (at == outcome->row_count)
		snprintf(outcome->rows[outcome->row_count++].text, TALLY_TEXT_BYTES, "%s", text);
	outcome->rows[at].count += count;
}

void world_count(const char *group, const char *text)
{
	char row[TALLY_TEXT_BYTES], *end = stpcpy(stpcpy(row, group), ":");
	for (size_t size; (size = strcspn(text += strspn(text, " "), " ")) != 0; text += size) {
		bool varies = strcspn(text, "/0123456789") < size;
		if (end + size + sizeof " *" > row + sizeof row)
			break;
		*end++ = ' ';
		end = varies ? mempcpy(end, "*", 1) : mempcpy(end, text, size);
	}
	*end = '\0';
	outcome_count(world.outcome, row, 1);
}

void world_fail(enum promise promise, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(world.outcome->verdict, sizeof world.outcome->verdict, format, arguments);
	va_end(arguments);
	world.outcome->broken = promise;
	_Exit(EXIT_FAILURE);
}

WRAP(void, check_failed, const char *file, int line, const char *function, const char *condition)
{
	world_fail(PROMISE_NO_CRASH, "%s:%d: %s() expects %s", file, line, function, condition);
}
