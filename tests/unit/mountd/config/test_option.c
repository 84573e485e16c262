/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "mountd/config/foreign.h"
#include "mountd/config/option_table.h"

static struct option_set set;
static struct problem problem;

static int set_begin(void **state)
{
	option_set_init(&set);
	problem.text[0] = '\0';
	return 0;
}

static int set_end(void **state)
{
	option_set_fini(&set);
	return 0;
}

static enum err read_all(const char *const *argv, const char *const *environment)
{
	static const char *nothing[] = {NULL};
	int argc = 0;
	while (argv[argc] != NULL)
		argc++;
	return option_set_read(&set, argc, argv, environment != NULL ? environment : nothing, &problem);
}

#define READ(...) read_all((const char *[]){"etcfsd", __VA_ARGS__, NULL}, NULL)

/* A file that is removed at the end of the test. */
static void file_with(const char *text, char path[32])
{
	snprintf(path, 32, "/tmp/test_option.XXXXXX");
	int fd = mkstemp(path);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
}

static enum err read_file(const char *text)
{
	char path[32];
	file_with(text, path);
	enum err err = READ("--config-file", path);
	unlink(path);
	return err;
}

static void a_flag_takes_its_value_after_a_space_or_an_equals_sign(void **state)
{
	assert_int_equal(READ("--name", "n1", "--data-dir=/d", "--allow-plain-peers"), ERR_OK);
	assert_string_equal(option_text(&set, OPTION_NAME), "n1");
	assert_string_equal(option_text(&set, OPTION_DATA_DIR), "/d");
	assert_true(option_is_true(&set, OPTION_ALLOW_PLAIN_PEERS));
	assert_string_equal(option_text(&set, OPTION_READS), "available");
	assert_false(option_is_given(&set, OPTION_READS));
}

static void a_switch_takes_yes_and_no_in_any_word(void **state)
{
	assert_int_equal(READ("--allow-plain-peers", "yes", "--share-lease=ON", "--client-cert-auth", "0",
	                      "--backup-history", "--allow-plain-peers=true"),
	                 ERR_OK);
	assert_true(option_is_true(&set, OPTION_ALLOW_PLAIN_PEERS) && option_is_true(&set, OPTION_SHARE_LEASE));
	assert_true(option_is_true(&set, OPTION_BACKUP_HISTORY) && !option_is_true(&set, OPTION_CLIENT_CERT_AUTH));
	const char *environment[] = {"ETCFS_KEEP_REVISIONS=on", NULL};
	assert_int_equal(read_all((const char *[]){"etcfsd", NULL}, environment), ERR_OK);
	assert_true(option_is_true(&set, OPTION_KEEP_REVISIONS));
}

static void one_dash_is_enough(void **state)
{
	assert_int_equal(READ("-name", "n1", "-data-dir=/d"), ERR_OK);
	assert_string_equal(option_text(&set, OPTION_NAME), "n1");
	assert_string_equal(option_text(&set, OPTION_DATA_DIR), "/d");
	assert_int_equal(READ("-h"), ERR_OK);
	assert_true(option_is_true(&set, OPTION_HELP));
}

static void a_file_may_be_saved_in_utf_16(void **state)
{
	static const char text[] = "\xff\xfe"
	                           "n\0a\0m\0e\0=\0n\0001\0\r\0\n\0r\0e\0e\0d\0s\0=\0x\0";
	char path[32];
	file_with("", path);
	FILE *file = fopen(path, "w");
	assert_int_equal(fwrite(text, 1, sizeof text - 1, file), sizeof text - 1);
	fclose(file);
	enum err err = READ("--config-file", path);
	assert_string_equal(option_text(&set, OPTION_NAME), "n1");
	assert_true(err == ERR_INVALID && strstr(problem.text, ":2: reeds: unknown option") != NULL);
	assert_int_equal(truncate(path, 5), 0);
	assert_int_equal(READ("--config-file", path), ERR_INVALID);
	assert_non_null(strstr(problem.text, "save it as UTF-8"));
	unlink(path);
}

static void a_flag_wins_over_the_environment_and_that_over_the_file(void **state)
{
	char path[32];
	file_with("name: file\nreads: local\nlog-level = warn\n", path);
	const char *environment[] = {"PATH=/bin", "ETCFS_NAME=environment", "ETCFS_READS=linearizable", NULL};
	const char *argv[] = {"etcfsd", "--name", "flag", "--config-file", path, NULL};
	enum err err = read_all(argv, environment);
	unlink(path);
	assert_int_equal(err, ERR_OK);
	assert_string_equal(option_text(&set, OPTION_NAME), "flag");
	assert_string_equal(option_text(&set, OPTION_READS), "linearizable");
	assert_string_equal(option_text(&set, OPTION_LOG_LEVEL), "warn");
	assert_string_equal(option_origin(&set, OPTION_NAME), "--name");
	assert_string_equal(option_origin(&set, OPTION_READS), "ETCFS_READS");
	assert_non_null(strstr(option_origin(&set, OPTION_LOG_LEVEL), "log-level in /tmp/"));
}

static void a_file_has_comments_quotes_and_both_separators(void **state)
{
	assert_int_equal(read_file("---\n# a node\n\n  name: \"n 1\"  \ninitial-cluster = a=tcp://h:1,b=tcp://h:2\n"
	                           "mount:/m\nroot-key=''\nallow-plain-peers: true"),
	                 ERR_OK);
	assert_string_equal(option_text(&set, OPTION_NAME), "n 1");
	assert_string_equal(option_text(&set, OPTION_INITIAL_CLUSTER), "a=tcp://h:1,b=tcp://h:2");
	assert_string_equal(option_text(&set, OPTION_MOUNT), "/m");
	assert_string_equal(option_text(&set, OPTION_ROOT_KEY), "");
	assert_true(option_is_true(&set, OPTION_ALLOW_PLAIN_PEERS));
}

static void a_comment_or_an_invisible_space_behind_a_value_is_no_part_of_it(void **state)
{
	assert_int_equal(read_file("\xef\xbb\xbf"
	                           "data-dir = /x/data # SSD\r\n"
	                           "\xc2\xa0name: \"n1\"\t# first\n"
	                           "mount = /m\xc2\xa0\n"
	                           "reads = 'local'\xe2\x80\x8b\n"
	                           "initial-cluster-token = a#1\xe2\x80\xaf# b\n"
	                           "root-key = '/a # b'\n"
	                           "quota-backend-bytes\xc2\xa0= 1\xe2\x80\x8bGiB\n"),
	                 ERR_OK);
	assert_string_equal(option_text(&set, OPTION_DATA_DIR), "/x/data");
	assert_string_equal(option_former_text(&set, OPTION_DATA_DIR), "/x/data # SSD");
	assert_string_equal(option_text(&set, OPTION_NAME), "n1");
	assert_string_equal(option_text(&set, OPTION_MOUNT), "/m");
	assert_string_equal(option_text(&set, OPTION_READS), "local");
	assert_string_equal(option_text(&set, OPTION_INITIAL_CLUSTER_TOKEN), "a#1");
	assert_string_equal(option_text(&set, OPTION_ROOT_KEY), "/a # b");
	assert_null(option_former_text(&set, OPTION_ROOT_KEY));
	assert_string_equal(option_text(&set, OPTION_QUOTA), "1GiB");
}

static void a_value_is_read_alike_wherever_it_was_pasted(void **state)
{
	const char *environment[] = {"ETCFS_DATA_DIR=\"/x/data\"", "ETCFS_NAME=n1 # first", NULL};
	assert_int_equal(read_all((const char *[]){"etcfsd", "--mount", "/m \xc2\xa0", NULL}, environment), ERR_OK);
	assert_string_equal(option_text(&set, OPTION_DATA_DIR), "/x/data");
	assert_string_equal(option_text(&set, OPTION_NAME), "n1");
	/* a shell has already read it, so the space is on purpose */
	assert_string_equal(option_text(&set, OPTION_MOUNT), "/m ");
}

static void a_line_that_cannot_be_read_is_named(void **state)
{
	static const char *const files[][2] = {
	    {"name: a\ndata-dir: \"/x\n", ":2: cannot parse \"/x; a quoted value needs a closing quote"},
	    {"name: a\ndata-dir: '/x' SSD\n", ":2: cannot parse '/x' SSD; a quoted value needs a closing quote"},
	    {"name\n", ":1: invalid line 'name'"},
	    {"name: a\nshare-lease = perhaps\n", ":2 must be true or false, not 'perhaps'"},
	    {"name: a\nshare-lease = perhaps\n", "share-lease in /tmp/"},
	};
	for (size_t at = 0; at < sizeof files / sizeof *files; at++) {
		set_end(state);
		set_begin(state);
		assert_int_equal(read_file(files[at][0]), ERR_INVALID);
		assert_non_null(strstr(problem.text, files[at][1]));
	}
}

static void an_unknown_flag_is_answered_with_the_nearest(void **state)
{
	assert_int_equal(READ("--intial-cluster", "x"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "--intial-cluster"));
	assert_non_null(strstr(problem.text, "did you mean --initial-cluster?"));
	assert_int_equal(READ("--frobnicate"), ERR_INVALID);
	assert_string_equal(problem.text, "--frobnicate: unknown option; see 'etcfsd --help-all'");
	assert_int_equal(READ("-x"), ERR_INVALID);
	assert_ptr_equal(strstr(problem.text, "-x: "), problem.text);
}

static void an_option_of_etcd_is_answered_with_ours(void **state)
{
	assert_int_equal(READ("--wal-dir", "/wal"), ERR_INVALID);
	assert_string_equal(problem.text,
	                    "--wal-dir is an etcd option that etcfsd does not support: the log is in --data-dir");
	assert_int_equal(READ("--discovery-srv=example"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "--initial-cluster"));
	assert_int_equal(read_file("name: a\nclient-transport-security:\n  cert-file: /c\n"), ERR_INVALID);
	assert_non_null(strstr(problem.text, ":2: client-transport-security is an etcd option"));
	assert_int_equal(READ("--log-levle", "info"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "did you mean --log-level"));
}

static void a_needless_option_of_etcd_is_noted_and_ignored(void **state)
{
	assert_int_equal(READ("--feature-gates", "InitialCorruptCheck=true", "--enable-pprof", "--name", "a",
	                      "--max-learners=2", "--experimental-watch-progress-notify-interval", "5s"),
	                 ERR_OK);
	assert_string_equal(set.ignored, "feature-gates enable-pprof max-learners");
	assert_string_equal(option_text(&set, OPTION_NAME), "a");
	assert_string_equal(option_text(&set, OPTION_WATCH_PROGRESS), "5s");
	assert_int_equal(read_file("experimental-initial-corrupt-check: true\n"), ERR_OK);
	assert_non_null(strstr(set.ignored, "experimental-initial-corrupt-check"));
	assert_int_equal(READ("--max-learners=2", "3"), ERR_INVALID);
}

static void variables_of_etcd_are_named_and_not_read(void **state)
{
	const char *environment[] = {"ETCD_NAME=x",
	                             "ETCD_VERSION=3.5.1",
	                             "ETCD_PORT_2379_TCP=tcp://10.0.0.1:2379",
	                             "ETCD_WAL_DIR=/wal",
	                             "ETCD_LISTEN_CLIENT_URLS=http://h:1",
	                             "ETCDCTL_API=3",
	                             NULL};
	assert_int_equal(read_all((const char *[]){"etcfsd", NULL}, environment), ERR_OK);
	assert_false(option_is_given(&set, OPTION_NAME));
	struct foreign_variables variables = foreign_find(environment, &set.arena);
	assert_string_equal(variables.found, "ETCD_NAME ETCD_WAL_DIR ETCD_LISTEN_CLIENT_URLS");
	assert_string_equal(variables.ours, "ETCFS_NAME ETCFS_LISTEN_CLIENT_URLS");
	assert_string_equal(foreign_find(environment + 5, &set.arena).found, "");
}

static void an_unknown_variable_or_key_is_named(void **state)
{
	const char *argv[] = {"etcfsd", NULL}, *environment[] = {"ETCFS_NMAE=x", NULL};
	assert_int_equal(read_all(argv, environment), ERR_INVALID);
	assert_non_null(strstr(problem.text, "ETCFS_NMAE"));
	assert_int_equal(read_file("name: a\nreed: local\n"), ERR_INVALID);
	assert_non_null(strstr(problem.text, ":2: reed"));
}

static void the_variables_of_a_kubernetes_service_are_ignored(void **state)
{
	const char *argv[] = {"etcfsd", NULL}, *mistake[] = {"ETCFS_PORT=2379", NULL};
	const char *links[] = {"ETCFS_SERVICE_HOST=10.0.0.1",
	                       "ETCFS_SERVICE_PORT=2379",
	                       "ETCFS_SERVICE_PORT_CLIENT=2379",
	                       "ETCFS_PORT=tcp://10.0.0.1:2379",
	                       "ETCFS_PORT_2379_TCP=tcp://10.0.0.1:2379",
	                       "ETCFS_PORT_2379_TCP_PROTO=tcp",
	                       "ETCFS_PORT_2379_TCP_PORT=2379",
	                       "ETCFS_PEERS_PORT=udp://10.0.0.2:2380",
	                       "ETCFS_PEERS_PORT_2380_UDP_ADDR=10.0.0.2",
	                       "ETCFS_PEERS_SERVICE_HOST=10.0.0.2",
	                       NULL};
	assert_int_equal(read_all(argv, links), ERR_OK);
	assert_int_equal(read_all(argv, mistake), ERR_INVALID);
}

static void a_key_in_the_form_of_a_variable_is_answered_with_the_option(void **state)
{
	assert_int_equal(read_file("LISTEN_PEER_URLS = x\n"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "did you mean listen-peer-urls?"));
}

static void what_is_said_twice_must_agree(void **state)
{
	assert_int_equal(READ("--name", "a", "--name", "a"), ERR_OK);
	assert_int_equal(READ("--name", "a", "--name", "b"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "twice"));
}

static void a_file_that_contradicts_itself_is_refused(void **state)
{
	assert_int_equal(read_file("name: a\nname: b\n"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "twice"));
}

static void half_a_flag_is_refused(void **state)
{
	assert_int_equal(READ("--name"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "--name NAME"));
	assert_int_equal(READ("n1"), ERR_INVALID);
	assert_int_equal(READ("-"), ERR_INVALID);
	assert_int_equal(READ("--"), ERR_INVALID);
	assert_int_equal(READ("--allow-plain-peers=maybe"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "--allow-plain-peers must be true or false, not 'maybe'"));
	assert_int_equal(READ("--allow-plain-peers", "maybe"), ERR_INVALID);
	assert_int_equal(READ("---name", "a"), ERR_INVALID);
	assert_int_equal(READ("-nmae", "a"), ERR_INVALID);
	assert_non_null(strstr(problem.text, "did you mean --name"));
}

static void a_file_that_is_not_one_is_refused(void **state)
{
	assert_int_equal(READ("--config-file", "/nonexistent/file"), ERR_NOT_FOUND);
	assert_non_null(strstr(problem.text, "/nonexistent/file"));
}

static void help_is_given_however_wrong_the_rest_is(void **state)
{
	assert_int_equal(READ("--help", "--frobnicate"), ERR_OK);
	assert_true(option_is_true(&set, OPTION_HELP));
}

static void the_whole_help_is_given_however_wrong_the_rest_is(void **state)
{
	assert_int_equal(READ("--help-all", "--frobnicate"), ERR_OK);
	assert_true(option_is_true(&set, OPTION_HELP_ALL));
	assert_true(option_runs_no_daemon(OPTION_HELP_ALL));
}

/* Freed with free(). */
static char *printed_by(void (*print)(FILE *file))
{
	char *text = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&text, &size);
	print(file);
	fclose(file);
	return text;
}

static void the_help_names_every_flag_but_the_former_ones(void **state)
{
	char *text = printed_by(option_print_help_all);
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		bool is_former = option == OPTION_SHARE_LEASE || option == OPTION_REUSE_DIRECTORY_ATTRIBUTES ||
		                 option == OPTION_ALLOW_EXPOSED_KEYS;
		assert_int_equal(strstr(text, option_flag(option)) == NULL, is_former);
	}
	free(text);
}

static void the_short_help_fits_a_screen(void **state)
{
	char *text = printed_by(option_print_help);
	size_t count = 0;
	for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1, count++)
		assert_in_range(strcspn(line, "\n"), 0, 80);
	assert_in_range(count, 15, 23);
	assert_non_null(strstr(text, "\n  --mount DIR "));
	assert_non_null(strstr(text, "--help-all"));
	assert_null(strstr(text, "--read-leases"));
	free(text);
}

/* --help and shells show only this line. */
static void the_first_line_of_each_help_is_a_sentence(void **state)
{
	for (enum option option = 0; option < OPTION_COUNT; option++) {
		const char *help = option_rows[option].help;
		if (help[strcspn(help, "\n") - 1] != '.')
			fail_msg("%s", option_flag(option));
	}
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_begin, set_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_flag_takes_its_value_after_a_space_or_an_equals_sign),
	    CASE(a_switch_takes_yes_and_no_in_any_word),
	    CASE(one_dash_is_enough),
	    CASE(a_file_may_be_saved_in_utf_16),
	    CASE(a_flag_wins_over_the_environment_and_that_over_the_file),
	    CASE(a_file_has_comments_quotes_and_both_separators),
	    CASE(a_comment_or_an_invisible_space_behind_a_value_is_no_part_of_it),
	    CASE(a_value_is_read_alike_wherever_it_was_pasted),
	    CASE(a_line_that_cannot_be_read_is_named),
	    CASE(an_unknown_flag_is_answered_with_the_nearest),
	    CASE(an_option_of_etcd_is_answered_with_ours),
	    CASE(a_needless_option_of_etcd_is_noted_and_ignored),
	    CASE(variables_of_etcd_are_named_and_not_read),
	    CASE(an_unknown_variable_or_key_is_named),
	    CASE(the_variables_of_a_kubernetes_service_are_ignored),
	    CASE(a_key_in_the_form_of_a_variable_is_answered_with_the_option),
	    CASE(what_is_said_twice_must_agree),
	    CASE(a_file_that_contradicts_itself_is_refused),
	    CASE(half_a_flag_is_refused),
	    CASE(a_file_that_is_not_one_is_refused),
	    CASE(help_is_given_however_wrong_the_rest_is),
	    CASE(the_whole_help_is_given_however_wrong_the_rest_is),
	    CASE(the_help_names_every_flag_but_the_former_ones),
	    CASE(the_short_help_fits_a_screen),
	    CASE(the_first_line_of_each_help_is_a_sentence),
	};
	return UNIT_RUN(tests);
}
