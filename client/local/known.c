/* SPDX-License-Identifier: Apache-2.0 */
#include "client/local/known.h"

#include <fnmatch.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/local/sudoers.h"

/* A name from a path becomes part of a command that root runs, so a path with any other character gets no command. */
#define KNOWN_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* Debian passes its drop-in directory on the command line, and its start script runs this file with a shell. RHEL has
 * no such file, and names the directory in dnsmasq.conf. */
#define KNOWN_DNSMASQ                                                                                                  \
	"CONFIG_DIR= DNSMASQ_OPTS=; test ! -f /etc/default/dnsmasq || . /etc/default/dnsmasq\n"                        \
	"dnsmasq --test ${CONFIG_DIR:+-7 $CONFIG_DIR} $DNSMASQ_OPTS"

/* A shell function that reads an EnvironmentFile= as systemd does: a value needs no quotes, and is never expanded. */
#define KNOWN_LOAD                                                                                                     \
	"load() {\n"                                                                                                   \
	"  test ! -f $1 || while read line || test -n \"$line\"; do\n"                                                 \
	"    name=${line%%=*} value=${line#*=}\n"                                                                      \
	"    case $name in \"$line\" | '' | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac\n"                              \
	"    while case $value in \\\"*\\\" | \\'*\\') false ;; [\\\"\\']*) read line ;; *) false ;; esac; do\n"       \
	"      value=\"$value $line\"\n"                                                                               \
	"    done\n"                                                                                                   \
	"    case $value in \\\"*\\\" | \\'*\\') value=${value#?}; value=${value%?} ;; esac\n"                         \
	"    export \"$name=$value\"\n"                                                                                \
	"  done <$1\n"                                                                                                 \
	"}\n"

/* HAProxy has no include directive, so only its command line says which files it loads. This takes the arguments and
 * the environment from the unit, with its drop-ins. Without systemd, it assumes the unit of Debian or RHEL. */
#define KNOWN_HAPROXY                                                                                                  \
	"unit() { test ! -d /run/systemd/system || systemctl show --value -p $1 haproxy.service 2>/dev/null; }\n"      \
	"CONFIG=/etc/haproxy/haproxy.cfg CFGDIR= EXTRAOPTS= OPTIONS=\n"                                                \
	"test -f /etc/sysconfig/haproxy && test -d /etc/haproxy/conf.d && CFGDIR=/etc/haproxy/conf.d\n"                \
	"eval \"export CONFIG $(unit Environment)\"\n"                                                                 \
	"load /etc/default/haproxy; load /etc/sysconfig/haproxy\n"                                                     \
	"words=$(unit ExecStart | sed -n 's/.* argv\\[]=[^ ]*haproxy \\([^;]*\\) ;.*/\\1/p')\n"                        \
	"test -n \"$words\" || words='-W -f $CONFIG ${CFGDIR:+-f $CFGDIR} $EXTRAOPTS $OPTIONS'\n"                      \
	"eval \"haproxy -c $words\"\n"

/* Where a service has two rows, the first is for Debian and Ubuntu, and the second for RHEL. */
static const struct known_service known_services[] = {
    /* Without -f, visudo also demands the mode 0440, which neither sudo needs nor `visudo -f` gives a new file. */
    {{"/etc/sudoers*"},
     "visudo",
     "visudo -c",
     .script = "visudo -c -f /etc/sudoers >/dev/null",
     .check_permissions = sudoers_check_permissions,
     .is_mandatory = true},
    {{"/etc/ssh/sshd_config*"},
     "sshd",
     "sshd -t",
     .script = "mkdir -p -m 755 /run/sshd && \"$(command -v sshd)\" -t",
     .is_mandatory = true},
    {{"/etc/apache2"}, "apache2ctl", .check = "apache2ctl -t"},
    {{"/etc/httpd"}, "httpd", .check = "httpd -t"},
    {{"/etc/chrony", "/etc/chrony.conf"}, "chronyd", .check = "chronyd -p"},
    {{"/etc/dnsmasq.conf", "/etc/dnsmasq.d"}, "dnsmasq", "dnsmasq --test", .script = KNOWN_DNSMASQ},
    {{"/etc/dovecot"}, "doveconf", .check = "doveconf -n"},
    {{"/etc/haproxy"}, "haproxy", "haproxy -c", .script = KNOWN_LOAD KNOWN_HAPROXY, .has_new_workers = true},
    {{"/etc/nginx"}, "nginx", "nginx -t", .check_chowns = true, .has_new_workers = true},
    {{"/etc/php/*/fpm"}, "php-fpm{3}", .check = "php-fpm{3} -t"},
    {{"/etc/php-fpm.conf", "/etc/php-fpm.d"}, "php-fpm", .check = "php-fpm -t"},
    /* PostgreSQL ignores a broken file at a reload, and then cannot start. Only a running server can parse it. */
    {{"/etc/postgresql/*/*/pg_hba.conf"},
     "/usr/lib/postgresql/{3}/bin/postgres",
     .test = "runuser -u postgres -- psql --cluster {3}/{4} -XwAtc 'select count(error) from pg_hba_file_rules' | "
             "grep -x 0"},
    {{"/etc/rsyslog.conf", "/etc/rsyslog.d"}, "rsyslogd", .check = "rsyslogd -N1"},
    {{"/etc/squid"}, "squid", .check = "squid -k parse"},
    {{"/etc/unbound"}, "unbound-checkconf", .check = "unbound-checkconf"},
    {},
};

#define FOR_EACH_SERVICE(service)                                                                                      \
	for (const struct known_service *(service) = known_services; (service)->program != NULL; (service)++)
#define FOR_EACH_PATTERN(pattern, service)                                                                             \
	for (const char *const *(pattern) = (service)->patterns; *(pattern) != NULL; (pattern)++)

/* ---- paths ---- */

static bool pattern_covers(const char *pattern, const char *path)
{
	return fnmatch(pattern, path, FNM_PATHNAME | FNM_LEADING_DIR) == 0;
}

static bool pattern_is_below(const char *pattern, const char *directory)
{
	AUTO_ARENA struct arena arena = {0};
	char *above = arena_format(&arena, "%s", pattern);
	for (char *slash; (slash = strrchr(above, '/')) != above;) {
		*slash = '\0';
		if (fnmatch(above, directory, FNM_PATHNAME) == 0)
			return true;
	}
	return false;
}

const struct known_service *known_find(const char *path)
{
	FOR_EACH_SERVICE(service)
		FOR_EACH_PATTERN(pattern, service)
			if (pattern_covers(*pattern, path))
				return service;
	return NULL;
}

const struct known_service *known_find_unit(const char *unit)
{
	FOR_EACH_SERVICE(service) {
		size_t size = strlen(service->program);
		if (strncmp(unit, service->program, size) == 0 &&
		    (unit[size] == '\0' || strcmp(unit + size, ".service") == 0))
			return service;
	}
	return NULL;
}

bool known_is_optional(const char *path)
{
	FOR_EACH_SERVICE(service)
		FOR_EACH_PATTERN(pattern, service)
			if (!service->is_mandatory &&
			    (pattern_covers(*pattern, path) || pattern_is_below(*pattern, path)))
				return true;
	return false;
}

/* ---- commands ---- */

bool known_check_chowns(const char *command)
{
	FOR_EACH_SERVICE(service)
		if (service->check_chowns && strcmp(command, service->check) == 0)
			return true;
	return false;
}

/* Returns NULL if the text is NULL, or if a name is not safe in a command. */
static const char *known_fill(const char *text, const char *path, struct arena *arena)
{
	const char *mark = text != NULL ? strchr(text, '{') : NULL;
	if (mark == NULL)
		return text;
	const char *name = path;
	for (int number = mark[1] - '0'; number > 0; number--)
		name = strchr(name, '/') + 1;
	size_t size = strspn(name, KNOWN_NAME_CHARACTERS);
	const char *rest = name[size] == '/' ? known_fill(mark + strlen("{N}"), path, arena) : NULL;
	return rest != NULL ? arena_format(arena, "%.*s%.*s%s", (int)(mark - text), text, (int)size, name, rest) : NULL;
}

const char *known_search_path(struct arena *arena)
{
	return arena_format(arena, "%s:/usr/sbin:/sbin",
	                    getenv("PATH") ?: "/usr/local/sbin:/usr/local/bin:/usr/bin:/bin");
}

static bool known_is_installed(const char *program)
{
	AUTO_ARENA struct arena arena = {0};
	if (program[0] == '/')
		return access(program, X_OK) == 0;
	char *rest = arena_format(&arena, "%s", known_search_path(&arena));
	for (const char *directory; (directory = strsep(&rest, ":")) != NULL;)
		if (access(arena_format(&arena, "%s/%s", directory, program), X_OK) == 0)
			return true;
	return false;
}

/* ---- the rows of an entry ---- */

struct search {
	const struct synced *synced;
	const struct known_service *service;
	const char *pattern;
	struct known_matches *matches;
	struct arena *arena;
};

static bool known_is_wanted(const struct known_service *service, const struct synced *synced)
{
	return !synced->skips_built_in_checks &&
	       (service->is_mandatory || (synced->checks.count == 0 && !synced->has_no_check));
}

static bool match_equal(const struct known_match *left, const struct known_match *right)
{
	return left->service == right->service && strcmp(left->check ?: "", right->check ?: "") == 0 &&
	       strcmp(left->test ?: "", right->test ?: "") == 0;
}

/* Whether the file is synced, and so are the directories that lead to it. */
static bool search_reaches(const struct search *search, const char *path)
{
	AUTO_ARENA struct arena arena = {0};
	for (char *above = arena_format(&arena, "%s", path); synced_rest(search->synced->path, above) != NULL;
	     *strrchr(above, '/') = '\0')
		if (synced_skips(search->synced, above))
			return false;
	return synced_rest(search->synced->path, path) != NULL;
}

static void search_try(const struct search *search, const char *path)
{
	struct known_matches *matches = search->matches;
	struct known_match match = {.service = search->service};
	if (!pattern_covers(search->pattern, path) || !search_reaches(search, path))
		return;
	const char *program = known_fill(match.service->program, path, search->arena);
	if (program != NULL && known_is_installed(program)) {
		match.check = known_fill(match.service->check, path, search->arena);
		match.test = known_fill(match.service->test, path, search->arena);
	}
	for (size_t at = 0; at < matches->count; at++)
		if (match_equal(&matches->all[at], &match))
			return;
	matches->all = arena_more(search->arena, matches->all, matches->count, sizeof match);
	matches->all[matches->count++] = match;
}

/* A test runs after the change, which may have deleted the tested file. So for a test, its directory is enough. */
static void search_disk(const struct search *search)
{
	const char *name = search->service->test != NULL ? strrchr(search->pattern, '/') : "";
	int size = (int)(strlen(search->pattern) - strlen(name));
	glob_t found = {0};
	glob(arena_format(search->arena, "%.*s", size, search->pattern), 0, NULL, &found);
	for (size_t at = 0; at < found.gl_pathc; at++)
		search_try(search, arena_format(search->arena, "%s%s", found.gl_pathv[at], name));
	globfree(&found);
}

static void search_run(const struct search *search, const struct preview *previews, size_t preview_count)
{
	search_try(search, search->synced->path);
	if (!pattern_is_below(search->pattern, search->synced->path))
		return;
	search_disk(search);
	for (const struct preview *preview = previews; preview_count-- > 0; preview++)
		for (size_t at = 0; at < preview->count; at++)
			search_try(search, preview->files[at].path);
}

struct known_matches known_match(const struct synced *synced, const struct preview *previews, size_t preview_count,
                                 struct arena *arena)
{
	struct known_matches matches = {0};
	FOR_EACH_SERVICE(service)
		FOR_EACH_PATTERN(pattern, service)
			if (known_is_wanted(service, synced))
				search_run(&(struct search){synced, service, *pattern, &matches, arena}, previews,
				           preview_count);
	return matches;
}

bool known_may_gain_check(const struct synced *synced)
{
	FOR_EACH_SERVICE(service)
		FOR_EACH_PATTERN(pattern, service)
			if (service->check != NULL && known_is_wanted(service, synced) &&
			    pattern_is_below(*pattern, synced->path))
				return true;
	return false;
}

void known_set_tests(struct synced *synced, struct arena *arena)
{
	if (synced->tests.count != 0)
		return;
	const struct known_matches matches = known_match(synced, NULL, 0, arena);
	synced->tests.words = arena_zero(arena, matches.count + 1, sizeof *synced->tests.words);
	for (size_t at = 0; at < matches.count; at++)
		if (matches.all[at].test != NULL)
			synced->tests.words[synced->tests.count++] = matches.all[at].test;
	synced->has_default_test = synced->tests.count != 0;
}
