/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds new accounts whose id or name belongs to somebody else in LDAP or another source in nsswitch.conf(5), as
 * useradd would refuse them.
 *
 * A child process does the lookups. It can be timed out, so an unreachable server does not block revocations. And it
 * can skip the source "files", which libc would scan once for each new account.
 */
#include "cli/sync/accounts_private.h"

#include <errno.h>
#include <grp.h>
#include <nss.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"

enum { DIRECTORY_LOOKUP_SECONDS_MAX = 2 };
enum directory_answer { DIRECTORY_SILENT, DIRECTORY_FREE, DIRECTORY_HAS_ID, DIRECTORY_HAS_NAME };

struct directory_query {
	struct name *name;
	const struct row *row;
	enum directory_answer answer;
};

/* "" if there are only the files. */
static const char *directory_sources(enum table_kind kind, struct arena *arena)
{
	const char *sources = "";
	for (char *rest = accounts_read_text("/etc/nsswitch.conf", arena); rest != NULL;) {
		char *line = strsep(&rest, "\n");
		line[strcspn(line, "#")] = '\0';
		if (strcmp(accounts_next_word(&line, ": \t"), table_name(kind)) != 0)
			continue;
		for (const char *word; *(word = accounts_next_word(&line, ": \t\r")) != '\0';)
			if (strcmp(word, "files") != 0 && strpbrk(word, "[=]") == NULL)
				sources = arena_format(arena, "%s %s", sources, word);
	}
	return sources;
}

static const char *directory_find_name(enum table_kind kind, uint32_t id)
{
	const struct passwd *user = kind == TABLE_PASSWD ? getpwuid(id) : NULL;
	const struct group *group = kind == TABLE_GROUP ? getgrgid(id) : NULL;
	return user != NULL ? user->pw_name : group != NULL ? group->gr_name : NULL;
}

/* Some sources repeat the local files, whose accounts have been checked already. */
static enum directory_answer directory_look_up(const struct accounts_table *table, const struct row *row)
{
	const char *account = row->fields[ROW_NAME], *holder = directory_find_name(row->kind, row_id(row, ROW_ID));
	if (holder != NULL && strcmp(holder, account) == 0)
		return DIRECTORY_FREE;
	if (holder != NULL && table_find(table, holder) == NULL)
		return DIRECTORY_HAS_ID;
	bool is_known = row->kind == TABLE_PASSWD ? getpwnam(account) != NULL : getgrnam(account) != NULL;
	return is_known && table_find(table, account) == NULL ? DIRECTORY_HAS_NAME : DIRECTORY_FREE;
}

static void directory_ask(const struct accounts_table *table, const char *sources, struct directory_query *queries,
                          size_t count)
{
	pid_t child = fork();
	if (child != 0) {
		while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
			continue;
		return;
	}
	signal(SIGALRM, SIG_DFL);
	__nss_configure_lookup(table_name(table->kind), sources);
	for (size_t at = 0; at < count; at++) {
		alarm(DIRECTORY_LOOKUP_SECONDS_MAX);
		queries[at].answer = directory_look_up(table, queries[at].row);
	}
	_exit(0);
}

void accounts_check_directory(const struct accounts *accounts, struct names *names, enum table_kind kind)
{
	static const char *const reasons[] = {
	    [DIRECTORY_SILENT] = "cannot check whether its ID is in use, because a name service listed in "
	                         "/etc/nsswitch.conf is not responding",
	    [DIRECTORY_HAS_ID] = "its ID is already used by an account from another name service (see "
	                         "/etc/nsswitch.conf); change the ID",
	    [DIRECTORY_HAS_NAME] = "its name is already used by an account from another name service (see "
	                           "/etc/nsswitch.conf); rename one of the accounts, or exclude this one with --except",
	};
	const char *sources = directory_sources(kind, accounts->arena);
	if (sources[0] == '\0')
		return;
	size_t count = 0, size = names->count * sizeof(struct directory_query);
	struct directory_query *queries = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	check(queries != MAP_FAILED);
	for (size_t at = 0; at < names->count; at++) {
		struct name *name = names->all[at];
		const struct row *new = name->step == STEP_TAKE ? accounts_row(accounts, name, SIDE_CLUSTER) : NULL;
		const struct row *old = new != NULL ? accounts_row(accounts, name, SIDE_LOCAL) : NULL;
		if (new != NULL &&new->kind == kind && (old == NULL || row_id(old, ROW_ID) != row_id(new, ROW_ID)))
			queries[count++] = (struct directory_query){.name = name, .row = new};
	}
	if (count != 0)
		directory_ask(&accounts->tables[kind], sources, queries, count);
	for (size_t at = 0; at < count; at++)
		if (queries[at].answer != DIRECTORY_FREE)
			accounts_hold(queries[at].name, reasons[queries[at].answer]);
	munmap(queries, size);
}
