/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/services.h"

#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/setting.h"
#include "client/terminal/invocation.h"

#define SERVICES_BEFORE_NAME SERVICES_UNITS "/etcfs-reload@"
#define SERVICES_AFTER_NAME ".service.d/service.conf" /* It sorts after override.conf, so its KEY applies. */
#define SERVICES_SECTION "\n[X-Etcfs]\n"
enum { SERVICES_RECORD_BYTES_MAX = 64 };

const char *services_path(const char *name, struct arena *arena)
{
	return arena_format(arena, SERVICES_BEFORE_NAME "%s" SERVICES_AFTER_NAME, name);
}

/* For a value in double quotes: systemd.syntax(7), and the specifiers of systemd.unit(5). */
static const char *services_escape(const char *text, struct arena *arena)
{
	char *escaped = arena_zero(arena, 2 * strlen(text) + 1, 1), *end = escaped;
	for (; *text != '\0'; text++) {
		if (strchr("\"\\%", *text) != NULL)
			*end++ = *text == '%' ? '%' : '\\';
		*end++ = *text;
	}
	return escaped;
}

const char *services_format(const struct local_service *service, struct arena *arena)
{
	const char *text = arena_format(arena,
	                                "# Written by 'etcfs service add'. To change it, run that command again.\n"
	                                "[Service]\nEnvironment=\"KEY=%s\" " SERVICES_VARIABLE "=%%i\n" SERVICES_SECTION
	                                "Key=%s\nRestarts=%s\nWasEnabled=%s\n",
	                                services_escape(service->key, arena), service->key,
	                                service->restarts ? "yes" : "no", service->was_enabled ? "yes" : "no");
	for (const char *const *check = service->checks; *check != NULL; check++)
		text = arena_format(arena, "%sCheck=%s\n", text, *check);
	return text;
}

/* Later releases may add settings, so unknown ones are skipped. */
static bool services_parse(char *text, struct local_service *service)
{
	char *lines = strstr(text, SERVICES_SECTION);
	size_t checks = 0;
	bool is_valid = true;
	for (char *value; is_valid && (value = strsep(&lines, "\n")) != NULL;) {
		const char *name = strsep(&value, "=");
		if (value == NULL)
			continue;
		if (strcmp(name, "Key") == 0)
			service->key = value;
		else if (strcmp(name, "Restarts") == 0)
			is_valid = setting_bool(value, &service->restarts) == ERR_OK;
		else if (strcmp(name, "WasEnabled") == 0)
			is_valid = setting_bool(value, &service->was_enabled) == ERR_OK;
		else if (strcmp(name, "Check") == 0)
			service->checks[checks++] = value;
		is_valid = is_valid && checks <= SERVICES_CHECKS_MAX;
	}
	return is_valid && service->key != NULL;
}

enum err services_read(const char *name, struct arena *arena, struct local_service *ret_service,
                       struct problem *ret_problem)
{
	const char *path = services_path(name, arena);
	struct local_service service = {.name = name};
	struct stat status;
	struct bytes text;
	if (stat(path, &status) != 0)
		return problem_of(ERR_NOT_FOUND, ret_problem, "%s is not set up on this machine; see 'etcfs service'",
		                  name);
	if (status.st_uid != 0 || (status.st_mode & (S_IWGRP | S_IWOTH)) != 0)
		return problem_set(ret_problem,
		                   "%s is writable by other users than root; run 'etcfs service add' again", path);
	if (file_read(path, SERVICES_FILE_BYTES_MAX, arena, &text) != ERR_OK ||
	    !services_parse(arena_dup_string(arena, text), &service))
		return problem_set(ret_problem, "%s is damaged; run 'etcfs service add' again", path);
	*ret_service = service;
	return ERR_OK;
}

struct local_services services_list(struct arena *arena)
{
	struct local_services list = {0};
	glob_t files = {0};
	if (glob(services_path("*", arena), 0, NULL, &files) != 0)
		return list;
	list.all = arena_zero(arena, files.gl_pathc, sizeof *list.all);
	for (size_t at = 0; at < files.gl_pathc; at++) {
		const char *rest = files.gl_pathv[at] + strlen(SERVICES_BEFORE_NAME);
		const char *name = arena_dup_string(arena, bytes_of(rest, strlen(rest) - strlen(SERVICES_AFTER_NAME)));
		struct problem problem;
		if (services_read(name, arena, &list.all[list.count], &problem) == ERR_OK)
			list.count++;
		else
			command_fail(EXIT_OK, "warning: %s", problem.text);
	}
	globfree(&files);
	return list;
}

struct shell_result services_check(const char *const *checks, const struct preview *preview, struct arena *arena)
{
	struct shell_result result = {0};
	struct shell_job job = {.preview_count = preview != NULL};
	if (preview != NULL)
		job.previews = preview_extend_to_mounts(preview, &job.preview_count, arena);
	for (; *checks != NULL; checks++) {
		job.command = *checks;
		job.name = arena_format(arena, "the check '%s'", job.command);
		shell_run_next(&job, &result, arena);
	}
	return result;
}

/* ---- the files at a service's start ---- */

enum err services_note_start(const char *name, uint32_t digest)
{
	AUTO_ARENA struct arena arena = {0};
	TRY(file_make_directory(SERVICES_STARTS, S_IRWXU));
	return file_replace(arena_format(&arena, SERVICES_STARTS "/%s", name),
	                    bytes_of_string(arena_format(&arena, " %08x\n", digest)), S_IRUSR | S_IWUSR);
}

void services_forget_start(const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	unlink(arena_format(&arena, SERVICES_STARTS "/%s", name));
}

bool services_started_with(const char *name, uint32_t digest)
{
	AUTO_ARENA struct arena arena = {0};
	char record[SERVICES_RECORD_BYTES_MAX] = "";
	file_peek(arena_format(&arena, SERVICES_STARTS "/%s", name), record, sizeof record);
	return strstr(record, arena_format(&arena, " %08x", digest)) != NULL;
}
