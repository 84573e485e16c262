/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/service/units.h"

#include <errno.h>
#include <glob.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "client/reload/unit.h"

enum { UNITS_FILE_MODE = 0644, UNITS_DIRECTORY_MODE = 0755, UNITS_UMASK = 022 };

/* ---- asking ---- */

struct words {
	const char **all;
	size_t count;
};

static bool words_have(const struct words *words, const char *word)
{
	for (size_t at = 0; at < words->count; at++)
		if (strcmp(words->all[at], word) == 0)
			return true;
	return false;
}

static void words_add(struct words *words, const char *word, struct arena *arena)
{
	if (word[0] == '\0' || words_have(words, word))
		return;
	words->all = arena_more(arena, words->all, words->count, sizeof word);
	words->all[words->count++] = arena_dup_string(arena, bytes_of_string(word));
}

static struct words units_named(const char *name, struct arena *arena)
{
	struct words units = {0};
	words_add(&units, arena_format(arena, "%s.service", name), arena);
	return units;
}

/* Adds the values that a property has for these units. systemctl quotes a name that has escapes; those are skipped. */
static void units_show(struct words units, const char *property, struct words *values, struct arena *arena)
{
	const char *const command[] = {"systemctl", "show", "-P", property, "--"};
	const size_t count = sizeof command / sizeof *command;
	const char **words = arena_zero(arena, count + units.count + 1, sizeof *words);
	memcpy(words, command, sizeof command);
	for (size_t at = 0; at < units.count; at++)
		words[count + at] = units.all[at];
	const struct shell_result result =
	    shell_run(&(struct shell_job){.words = words, .is_attended = true, .has_answer = true}, arena);
	if (result.failure != NULL)
		return;
	char *rest = arena_dup_string(arena, bytes_of_string(result.answer));
	for (const char *word; (word = strsep(&rest, " \n")) != NULL;)
		if (word[0] != '"')
			words_add(values, word, arena);
}

static const char *units_property(const char *name, const char *property, struct arena *arena)
{
	struct words values = {0};
	units_show(units_named(name, arena), property, &values, arena);
	return values.count != 0 ? values.all[0] : "";
}

const char *units_real_name(const char *name, struct arena *arena)
{
	const char *id = units_property(name, "Id", arena), *suffix = strrchr(id, '.');
	return suffix != NULL ? arena_dup_string(arena, bytes_of(id, (size_t)(suffix - id))) : name;
}

/* Ordering such a unit after the daemon would create a cycle, and systemd would then skip some unit at boot. */
static bool units_start_before_daemon(const char *name, struct arena *arena)
{
	struct words later = units_named(name, arena);
	for (size_t asked = 0; asked < later.count;) {
		const struct words next = {later.all + asked, later.count - asked};
		asked = later.count;
		units_show(next, "Before", &later, arena);
	}
	return words_have(&later, "etcfsd.service") || words_have(&later, "network-online.target") ||
	       words_have(&later, "basic.target");
}

enum cli_exit units_check(const struct local_service *service, struct arena *arena)
{
	const char *name = service->name, *state = units_property(name, "LoadState", arena);
	if (state[0] == '\0')
		return command_fail(EXIT_FAILED,
		                    "cannot ask systemd about %s.service; without systemd, use 'etcfs watch --check "
		                    "COMMAND --exec COMMAND'",
		                    name);
	if (strcmp(state, "loaded") != 0)
		return command_fail(EXIT_FAILED,
		                    "%s.service cannot be used (%s); check its name, and install or unmask it first",
		                    name, state);
	if (units_start_before_daemon(name, arena))
		return command_fail(EXIT_FAILED,
		                    "%s.service starts before etcfsd can, so its files must stay on the local disk; "
		                    "use 'etcfs sync add' instead",
		                    name);
	if (!service->restarts && strcmp(units_property(name, "CanReload", arena), "yes") != 0)
		return command_fail(EXIT_FAILED,
		                    "%s.service cannot reload; pass --restart to restart it whenever its files change",
		                    name);
	return EXIT_OK;
}

static const char *units_watcher(const char *name, struct arena *arena)
{
	return arena_format(arena, "etcfs-reload@%s.service", name);
}

bool units_watcher_is(const char *question, const char *name, struct arena *arena)
{
	const struct shell_job job = {.words = SYSTEMCTL("--quiet", question, units_watcher(name, arena))};
	return shell_run(&job, arena).failure == NULL;
}

/* ---- changing ---- */

static enum cli_exit units_run(const char *const *words, struct arena *arena)
{
	const char *failure = shell_run(&(struct shell_job){.words = words, .is_attended = true}, arena).failure;
	if (failure == NULL)
		return EXIT_OK;
	const char *command = "";
	for (; *words != NULL; words++)
		command = arena_format(arena, "%s%s ", command, *words);
	return command_fail(EXIT_FAILED, "%s%s; correct that, and run this command again", command, failure);
}

static const char *units_order_path(const char *unit, const char *name, struct arena *arena)
{
	return arena_format(arena, SERVICES_UNITS "/%s.d/etcfs-service-%s.conf", unit, name);
}

static enum cli_exit units_write(const char *path, const char *text, bool *changed, struct arena *arena)
{
	struct bytes old;
	struct stat status;
	if (stat(path, &status) == 0 && status.st_uid == 0 && status.st_mode == (S_IFREG | UNITS_FILE_MODE) &&
	    file_read(path, SERVICES_FILE_BYTES_MAX, arena, &old) == ERR_OK && bytes_equal(old, bytes_of_string(text)))
		return EXIT_OK;
	*changed = true;
	enum err err = file_make_directory(dirname(arena_format(arena, "%s", path)), UNITS_DIRECTORY_MODE);
	if (err == ERR_OK)
		err = file_replace(path, bytes_of_string(text), UNITS_FILE_MODE);
	return err == ERR_OK ? EXIT_OK : command_fail(EXIT_FAILED, "cannot write %s: %s", path, err_text(err));
}

/* A wrapper such as postfix.service starts after the instances that do its work, so these need the order, too.
 * The drop-ins contain no command, because it would run with an environment that the service's account may control. */
static enum cli_exit units_write_order(const struct local_service *service, bool *changed, struct arena *arena)
{
	const char *order = arena_format(
	    arena, "# To undo this, run: etcfs service remove %s\n[Unit]\nWants=etcfsd.service\nAfter=etcfsd.service\n",
	    service->name);
	const char *recorder = arena_format(arena, "etcfs-starting@%s.service", service->name);
	const char *with_start = arena_format(arena, "%sWants=%s\nAfter=%s\n", order, recorder, recorder);
	struct words units = units_named(service->name, arena);
	units_show(units, "PropagatesReloadTo", &units, arena);
	/* Instances start before their wrapper, so its record may be newer than what they have read. A needless reload
	 * is better than a missed one. */
	bool records = service->restarts || units.count == 1;
	enum cli_exit status = EXIT_OK;
	for (size_t at = 0; at < units.count && status == EXIT_OK; at++)
		status = units_write(units_order_path(units.all[at], service->name, arena),
		                     at == 0 && records ? with_start : order, changed, arena);
	return status;
}

enum cli_exit units_install(const struct local_service *service, struct arena *arena, bool *ret_changed)
{
	const char *name = service->name;
	/* The second condition finishes an earlier attempt that was interrupted. */
	bool changed = !units_watcher_is("is-enabled", name, arena) ||
	               strcmp(units_property(arena_format(arena, "etcfs-reload@%s", name), "NeedDaemonReload", arena),
	                      "yes") == 0 ||
	               !units_watcher_is("is-active", name, arena);
	umask(UNITS_UMASK);
	enum cli_exit status =
	    units_write(services_path(name, arena), services_format(service, arena), &changed, arena);
	if (status == EXIT_OK)
		status = units_write_order(service, &changed, arena);
	if (status == EXIT_OK && changed) /* This also makes systemd read the drop-ins. */
		status = units_run(SYSTEMCTL("--quiet", "enable", units_watcher(name, arena)), arena);
	if (status == EXIT_OK && changed)
		status = units_run(SYSTEMCTL("--quiet", "restart", units_watcher(name, arena)), arena);
	*ret_changed = changed;
	return status;
}

static enum cli_exit units_delete(const char *path, struct arena *arena)
{
	if (unlink(path) != 0 && errno != ENOENT)
		return command_fail(EXIT_FAILED, "cannot remove %s: %s", path, strerror(errno));
	rmdir(dirname(arena_format(arena, "%s", path))); /* unless it has other drop-ins */
	return EXIT_OK;
}

enum cli_exit units_remove(const struct local_service *service, struct arena *arena)
{
	const char *name = service->name;
	glob_t files = {0};
	enum cli_exit status =
	    service->was_enabled
	        ? EXIT_OK
	        : units_run(SYSTEMCTL("--quiet", "disable", "--now", units_watcher(name, arena)), arena);
	glob(units_order_path("*", name, arena), 0, NULL, &files);
	for (size_t at = 0; at < files.gl_pathc && status == EXIT_OK; at++)
		status = units_delete(files.gl_pathv[at], arena);
	globfree(&files);
	if (status == EXIT_OK)
		status = units_delete(services_path(name, arena), arena);
	if (status == EXIT_OK)
		status = units_run(SYSTEMCTL("daemon-reload"), arena);
	if (status == EXIT_OK && service->was_enabled)
		status = units_run(SYSTEMCTL("--quiet", "try-restart", units_watcher(name, arena)), arena);
	services_forget_start(name);
	return status;
}
