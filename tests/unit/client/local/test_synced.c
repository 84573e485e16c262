/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "client/local/except.h"
#include "client/local/suspect.h"

#define TOP "/etc/a"

static bool skips(const char *pattern, const char *name)
{
	AUTO_ARENA struct arena arena = {0};
	struct synced synced = {.path = TOP, .except = &pattern, .except_count = 1};
	struct problem problem;
	return synced_complete(&synced, &arena, &problem) == ERR_OK &&
	       synced_skips(&synced, arena_format(&arena, TOP "/%s", name));
}

static void patterns_work_as_in_gitignore_and_rsync(void **state)
{
	static const struct {
		const char *pattern, *excluded, *synced;
	} rows[] = {
	    {"/x", "x", "d/x"},
	    {"'*.k'", "x.k", "x"},
	    {"x  # ours", "x", "y"},
	    {"#x", "#x", "x"},
	    {"./x", "x", "d/x"},
	    {"x/", "d/x", "xy"},
	    {"/d/x/", "d/x", "e/d/x"},
	    {"**/x", "x", "yx"},
	    {"**/d/x", "d/d/d/x", "d/e/x"},
	    {"d/**/x", "d/x", "x"},
	    {"d/**/*.k", "d/e/f/x.k", "e/x.k"},
	    {"d/**", "d/e/x", "d"},
	    {"d/***", "d", "dd"},
	    {"d/**.k", "d/e/x.k", "x.k"},
	    {"d/*.k", "d/x.k", "d/e/x.k"},
	    {"/etc/a/**/x", "x", "y"},
	    {"/etc/*/x", "x", "d/x"},
	    {"/**/a/**", "a/x", "d/x"},
	    {"\\!x", "!x", "x"},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++)
		if (!skips(rows[at].pattern, rows[at].excluded) || skips(rows[at].pattern, rows[at].synced))
			fail_msg("%s", rows[at].pattern);
}

/* The rule of release 0.3.0. */
static bool released_skips(char *pattern, const char *name, struct arena *arena)
{
	const char *path = arena_format(arena, TOP "/%s", name);
	if (pattern[strlen(pattern) - 1] == '/')
		pattern[strlen(pattern) - 1] = '\0';
	if (strncmp(pattern, "./", 2) == 0)
		pattern = arena_format(arena, TOP "%s", pattern + 1);
	const char *subject = pattern[0] == '/' ? path : strchr(pattern, '/') != NULL ? name : strrchr(path, '/') + 1;
	return fnmatch(pattern, subject, FNM_PATHNAME) == 0;
}

static void every_pattern_still_excludes_what_it_did(void **state)
{
	static const char *const parts[] = {"a",    "b",    "/",  "/", "*",  "**",    "?",
	                                    "[!a]", "[a/]", "\\", "!", "./", "/etc/", "/etc/a/"};
	static const char *const names[] = {"a", "ab", "!a", "*", "a/b", "b/a/b", "etc/a/b"};
	size_t excluded = 0;
	for (unsigned seed = 1, count = 0; count < 50000; count++) {
		AUTO_ARENA struct arena arena = {0};
		char pattern[64], *end = pattern;
		for (unsigned part = 0; part <= count % 6; part++)
			end = stpcpy(end, parts[(size_t)rand_r(&seed) % (sizeof parts / sizeof *parts)]);
		for (size_t at = 0; at < sizeof names / sizeof *names; at++) {
			bool was_excluded = released_skips(arena_format(&arena, "%s", pattern), names[at], &arena);
			excluded += was_excluded;
			if (was_excluded && !skips(pattern, names[at]))
				fail_msg("%s no longer excludes %s", pattern, names[at]);
		}
	}
	assert_true(excluded > 10000);
}

static void unsupported_syntax_is_refused(void **state)
{
	static const char *const pairs[][2] = {{"!x", "\\!x"},  {"- x", "-x"},     {"*.{a,b}", "\\{a,b\\}"},
	                                       {"../x", "..x"}, {"a/./b", "a/.b"}, {"a//b", "*,v"}};
	struct problem problem;
	for (size_t at = 0; at < sizeof pairs / sizeof *pairs; at++) {
		assert_int_not_equal(except_check(pairs[at][0], &problem), ERR_OK);
		assert_int_equal(except_check(pairs[at][1], &problem), ERR_OK);
	}
}

static void similar_names_are_not_the_machines_own(void **state)
{
	static const char *const pairs[][2] = {{"/etc/passwd", "/etc/passwdqc.conf"},
	                                       {"/etc/passwd-", "/etc/passwd-s3fs"},
	                                       {"/etc/shadow.bak", "/etc/shadowsocks/config.json"},
	                                       {"/etc/group+", "/etc/groupoffice"},
	                                       {"/etc/ssl/certs", "/etc/ssl/certs/shop.pem"},
	                                       {"/etc/ssl/certs/ca-certificates.crt", "/etc/ssl"},
	                                       {"/etc/pki/entitlement/1-key.pem", "/etc/pki/ca-trust/source/anchors"},
	                                       {"/etc/sysconfig/network-scripts", "/etc/sysconfig/nftables.conf"},
	                                       {"/etc/selinux/targeted/policy", "/etc/selinux/config"},
	                                       {"/etc/app/a;65a1b2c3", "/etc/app/a;b"},
	                                       {"/etc/ssl/private/ssl-cert-snakeoil.key", "/etc/ssl/private/shop.key"}};
	for (size_t at = 0; at < sizeof pairs / sizeof *pairs; at++) {
		assert_non_null(synced_never(pairs[at][0]));
		assert_null(synced_never(pairs[at][1]));
	}
}

static void what_add_refuses_now_still_loads(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	struct synced all[] = {{.path = "/etc/ssl/private/ssl-cert-snakeoil.key"},
	                       {.path = "/etc/sysconfig/network-scripts/route-eth0"},
	                       {.path = TOP, .except = (const char *[]){"!x"}, .except_count = 1}};
	struct problem problem;
	for (size_t at = 0; at < sizeof all / sizeof *all; at++) {
		assert_int_equal(synced_complete(&all[at], &arena, &problem), ERR_OK);
		assert_int_not_equal(synced_check_new(&all[at], &problem), ERR_OK);
	}
}

static bool can_add(const char *path, bool is_system_file)
{
	AUTO_ARENA struct arena arena = {0};
	struct synced synced = {.path = path, .key = "/key", .is_system_file = is_system_file};
	struct problem problem;
	return synced_complete(&synced, &arena, &problem) == ERR_OK && synced_check_new(&synced, &problem) == ERR_OK;
}

static void the_flag_allows_system_files_but_no_secret_or_identity(void **state)
{
	static const char *const system[] = {"/etc/pam.d/sshd", "/etc/resolv.conf", "/etc/kernel/cmdline"};
	static const char *const never[] = {"/etc/shadow",
	                                    "/etc/hostname",
	                                    "/etc/machine-id",
	                                    "/etc/ssh/ssh_host_rsa_key",
	                                    "/etc/etcfs-ca/x/ca.key",
	                                    "/etc/pki/consumer/key.pem",
	                                    "/etc/ssl/certs/ssl-cert-snakeoil.pem",
	                                    "/etc/pam.d/sshd.rpmnew",
	                                    "/etc/NetworkManager/system-connections/wifi",
	                                    "/root/.ssh/id_rsa",
	                                    "/usr/local/etc/etcfsd.conf",
	                                    "/opt/ssh/ssh_host_ed25519_key",
	                                    "/var/lib/dbus/machine-id",
	                                    "/var/lib/etcfs/db",
	                                    "/etc.d/x",
	                                    "/"};
	for (size_t at = 0; at < sizeof system / sizeof *system; at++)
		if (can_add(system[at], false) || !can_add(system[at], true))
			fail_msg("%s", system[at]);
	for (size_t at = 0; at < sizeof never / sizeof *never; at++)
		if (can_add(never[at], true))
			fail_msg("%s", never[at]);
}

static void the_rules_for_etc_do_not_apply_elsewhere(void **state)
{
	static const char *const paths[] = {"/opt/hostname",
	                                    "/srv/passwd",
	                                    "/a",
	                                    "/users",
	                                    "/etcetera/fstab",
	                                    "/usr/local/etc",
	                                    "/opt/keys/id_rsa_anna.pub",
	                                    "/etc/cron.d/etcfs-ca"};
	for (size_t at = 0; at < sizeof paths / sizeof *paths; at++)
		if (!can_add(paths[at], false))
			fail_msg("%s", paths[at]);
}

static void a_pattern_that_looks_like_a_list_is_split(void **state)
{
	static const char *const rows[][2] = {
	    {"*.key, *.pem", "*.key|*.pem|"},
	    {"a b;c|d", "a|b|c|d|"},
	    {"*.key,", "*.key|"},
	    {"*.key\u00a0*.pem", "*.key|*.pem|"},
	    {"\"*.key\", '*.pem'", "*.key|*.pem|"},
	    {"\u201c*.key\u201d", "*.key|"},
	    {"['*.key']", "*.key|"},
	    {"[*.key, *.pem]", "*.key|*.pem|"},
	    {"*.{key,pem}", "*.key|*.pem|"},
	    {"private/, ./own", "private|" TOP "/own|"},
	    {TOP "/a," TOP "/b", TOP "/a|" TOP "/b|"},
	    {"*.key", ""},
	    {"*,v", ""},
	    {"Copy of *", ""},
	    {"x[a,b]", ""},
	    {"[a,b]", ""},
	    {"it's", ""},
	    {"a\\,\\ b", ""},
	    {"\\{a\\,b\\}", ""},
	    {TOP "/**/main,x", ""},
	    {"x  # our own", ""},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		AUTO_ARENA struct arena arena = {0};
		const struct setting_list parts = except_split(rows[at][0], TOP, &arena);
		const char *joined = "";
		for (size_t part = 0; part < parts.count; part++)
			joined = arena_format(&arena, "%s%s|", joined, parts.words[part]);
		assert_string_equal(joined, rows[at][1]);
	}
}

static void a_new_value_is_refused_only_if_it_could_never_work(void **state)
{
	enum verdict { FINE, WARNING, REFUSED };
	static const struct {
		const char *list;
		enum verdict verdict;
	} rows[] = {
	    {TOP "\nexcept = *.key, *.pem", REFUSED},
	    {TOP "\nexcept = \"*.key *.pem\" # keys", REFUSED},
	    {TOP "\nexcept = ['own']", REFUSED},
	    {TOP "\nexcept = --receive-only", REFUSED},
	    {TOP "\ntest = --except=*.key", REFUSED},
	    {TOP "\ncheck = \"nginx -t\"", REFUSED},
	    {TOP "\nreload = '/usr/sbin/nginx -s reload'", REFUSED},
	    {TOP "\nreload = nginx.service # the unit", REFUSED},
	    {TOP "\ncheck = nginx\u00a0-t", REFUSED},
	    {TOP " /etc/b", REFUSED},
	    {TOP ",/etc/b", REFUSED},
	    {"--users\nexcept = debian admin", REFUSED},
	    {"--users\ngroups = sudo adm", REFUSED},
	    {TOP "\nexcept = Smith, John.conf", WARNING},
	    {TOP "\nreload = newaliases # a program", WARNING},
	    {TOP "\nreload = \"nginx\"", WARNING},
	    {TOP "\nexcept = \"*.key\" # our own keys", FINE},
	    {TOP "\ncheck = \"/opt/my app/check\"", FINE},
	    {TOP "\ncheck = \"nginx\" -t \"a b\" # c", FINE},
	    {TOP "\nreload = /usr/bin/newaliases # a program", FINE},
	    {"--users\nexcept = debian, admin* # local ones", FINE},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct synced_list list;
		struct problem problem;
		const char *text = arena_format(&arena, "path = %s", rows[at].list);
		assert_int_equal(synced_parse_export(bytes_of_string(text), &arena, &list, &problem), ERR_OK);
		list.all->file = "no such entry";
		if ((suspect_warnings(list.all, &arena).count != 0) != (rows[at].verdict != FINE) ||
		    (suspect_check(list.all, &problem) != ERR_OK) != (rows[at].verdict == REFUSED))
			fail_msg("%s", text);
	}
}

static void lists_are_read_as_people_write_them(void **state)
{
	static const char *const rows[][2] = {
	    {"\ufeffpath = /etc/a/ # ours\r\nas = \"/b/\"\r\nstaged = 'no' # c\r\non-conflict: hold # c\r\n",
	     "path = /etc/a\nas = /b\nstaged = false\non-conflict = hold\n"},
	    {"path = /etc/a\nstaged = true\n", "path = /etc/a\n"},
	    {"path = '--users'\ngroups = \"sudo,adm\" # c", "path = --users\ngroups = sudo,adm\n"},
	    {"path = /etc/a\ncheck = \"a\" # b\nreload = a # b", "path = /etc/a\ncheck = \"a\" # b\nreload = a # b\n"},
	    {"path = /etc/my app#1", "path = /etc/my app#1\n"},
	    {"path = '/etc/a #1'\nas = '/a b'", "path = \"/etc/a #1\"\nas = /a b\n"},
	    {"path = \"/etc/a\" \"/etc/b\"", NULL},
	    {"path = /etc/", NULL},
	};
	for (size_t at = 0; at < sizeof rows / sizeof *rows; at++) {
		AUTO_ARENA struct arena arena = {0};
		struct synced_list list;
		struct problem problem;
		enum err err = synced_parse_export(bytes_of_string(rows[at][0]), &arena, &list, &problem);
		assert_int_equal(err, rows[at][1] != NULL ? ERR_OK : ERR_INVALID);
		if (err == ERR_OK)
			assert_string_equal(strstr(synced_export(&list, &arena), "path = "), rows[at][1]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(patterns_work_as_in_gitignore_and_rsync),
	    cmocka_unit_test(every_pattern_still_excludes_what_it_did),
	    cmocka_unit_test(unsupported_syntax_is_refused),
	    cmocka_unit_test(similar_names_are_not_the_machines_own),
	    cmocka_unit_test(what_add_refuses_now_still_loads),
	    cmocka_unit_test(the_flag_allows_system_files_but_no_secret_or_identity),
	    cmocka_unit_test(the_rules_for_etc_do_not_apply_elsewhere),
	    cmocka_unit_test(a_pattern_that_looks_like_a_list_is_split),
	    cmocka_unit_test(a_new_value_is_refused_only_if_it_could_never_work),
	    cmocka_unit_test(lists_are_read_as_people_write_them),
	};
	return UNIT_RUN(tests);
}
