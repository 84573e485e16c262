# The tests of cli/.
CLI_TESTS = \
	tests/unit/cli/test_command \
	tests/unit/cli/diff/test_batch \
	tests/unit/cli/diff/test_lines \
	tests/unit/cli/local/test_local \
	tests/unit/cli/cluster/test_member_note \
	tests/unit/cli/common/test_moment \
	tests/unit/cli/notify/test_message \
	tests/unit/cli/notify/test_policy \
	tests/unit/cli/rollout/test_tally \
	tests/unit/cli/rollout/test_verdict \
	tests/unit/cli/service/test_rewrites \
	tests/unit/cli/test_usage
check_PROGRAMS += $(CLI_TESTS)
QUICK_TESTS += $(CLI_TESTS)

tests_unit_cli_test_command_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=locate_is_on_mount
tests_unit_cli_test_command_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_common_test_moment_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_diff_test_batch_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_diff_test_lines_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_local_test_local_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=file_write_all
tests_unit_cli_local_test_local_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_cluster_test_member_note_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_notify_test_message_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_notify_test_policy_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_service_test_rewrites_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_test_usage_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_rollout_test_tally_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_rollout_test_verdict_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
