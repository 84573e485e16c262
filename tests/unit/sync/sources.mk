# The tests of sync/.
SYNC_UNIT_TESTS = \
	tests/unit/sync/policy/test_accident \
	tests/unit/sync/policy/test_accounts_table \
	tests/unit/sync/policy/test_cause \
	tests/unit/sync/policy/test_partial \
	tests/unit/sync/policy/test_policy \
	tests/unit/sync/policy/test_runs \
	tests/unit/sync/policy/test_trial \
	tests/unit/sync/round/test_tests \
	tests/unit/sync/source/test_hosts
check_PROGRAMS += $(SYNC_UNIT_TESTS)
QUICK_TESTS += $(SYNC_UNIT_TESTS)

tests_unit_sync_policy_test_accident_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_policy_test_accounts_table_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_policy_test_cause_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_policy_test_partial_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_policy_test_policy_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_policy_test_runs_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_policy_test_trial_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_round_test_tests_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
tests_unit_sync_source_test_hosts_LDADD = $(SYNC_LIBS) $(UNIT_LIBS)
