# The tests of cli/.
CLI_TESTS = \
	tests/unit/cli/test_command \
	tests/unit/cli/files/test_lines \
	tests/unit/cli/local/test_local \
	tests/unit/cli/local/test_synced \
	tests/unit/cli/local/test_template \
	tests/unit/cli/cluster/test_member_note \
	tests/unit/cli/common/test_moment \
	tests/unit/cli/common/test_table \
	tests/unit/cli/sync/test_accounts_table \
	tests/unit/cli/sync/test_hosts \
	tests/unit/cli/sync/test_accident \
	tests/unit/cli/sync/test_rule \
	tests/unit/cli/rollout/test_tally \
	tests/unit/cli/rollout/test_verdict \
	tests/unit/cli/test_usage
check_PROGRAMS += $(CLI_TESTS)
QUICK_TESTS += $(CLI_TESTS)

tests_unit_cli_test_command_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_common_test_moment_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_files_test_lines_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_local_test_synced_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_local_test_local_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=file_write_all
tests_unit_cli_local_test_local_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_cluster_test_member_note_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_common_test_table_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_test_usage_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_sync_test_accounts_table_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_sync_test_hosts_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_rollout_test_tally_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_rollout_test_verdict_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_sync_test_accident_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_local_test_template_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
tests_unit_cli_sync_test_rule_LDADD = $(CLI_LIBS) $(UNIT_LIBS)
