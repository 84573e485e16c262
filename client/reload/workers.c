/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/workers.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/file.h"
#include "client/local/known.h"

/* The fields of proc_pid_stat(5), counted from the one after the program's name. */
constexpr unsigned WORKERS_PARENT_FIELD = 2;
constexpr unsigned WORKERS_START_FIELD = 20;
constexpr size_t WORKERS_STAT_BYTES = 1024;
constexpr size_t WORKERS_NAME_BYTES = 32;

/* 0: the process has gone. */
static uint64_t workers_field(const char *stat, unsigned number)
{
	const char *field = strrchr(stat, ')');
	for (; number != 0 && field != NULL; number--)
		field = strchr(field + 1, ' ');
	return field != NULL ? strtoull(field, NULL, 10) : 0;
}

/* The unit's name would not do, because a unit called nginx may only run a container. */
static bool workers_show_reloads(uint32_t main_pid, struct arena *arena)
{
	char program[WORKERS_NAME_BYTES] = "";
	file_peek(arena_format(arena, "/proc/%u/comm", main_pid), program, sizeof program);
	program[strcspn(program, "\n")] = '\0';
	const struct known_service *service = known_find_unit(program);
	return service != NULL && service->has_new_workers;
}

/* A service that runs as a single process has no workers to go by. The kernel counts start times in ticks of the clock
 * that clock_steady_ms() reads. */
bool workers_are_old(uint32_t main_pid, uint64_t since_ms)
{
	AUTO_ARENA struct arena arena = {0};
	DIR *processes = main_pid != 0 && workers_show_reloads(main_pid, &arena) ? opendir("/proc") : NULL;
	if (processes == NULL)
		return false;
	uint64_t since_ticks = since_ms * (uint64_t)sysconf(_SC_CLK_TCK) / CLOCK_MS_PER_S;
	bool has_worker = false, has_new_worker = false;
	for (const struct dirent *entry; !has_new_worker && (entry = readdir(processes)) != NULL;) {
		char stat[WORKERS_STAT_BYTES] = "";
		if (entry->d_name[0] < '1' || entry->d_name[0] > '9')
			continue;
		arena_reset(&arena);
		file_peek(arena_format(&arena, "/proc/%s/stat", entry->d_name), stat, sizeof stat);
		if (workers_field(stat, WORKERS_PARENT_FIELD) != main_pid)
			continue;
		has_worker = true;
		has_new_worker = workers_field(stat, WORKERS_START_FIELD) >= since_ticks;
	}
	closedir(processes);
	return has_worker && !has_new_worker;
}
