# The tests of client/.
CLIENT_UNIT_TESTS = \
	tests/unit/client/local/test_synced \
	tests/unit/client/local/test_template \
	tests/unit/client/reload/test_policy \
	tests/unit/client/terminal/test_table
check_PROGRAMS += $(CLIENT_UNIT_TESTS)
QUICK_TESTS += $(CLIENT_UNIT_TESTS)

tests_unit_client_local_test_synced_LDADD = $(CLIENT_LIBS) $(UNIT_LIBS)
tests_unit_client_local_test_template_LDADD = $(CLIENT_LIBS) $(UNIT_LIBS)
tests_unit_client_reload_test_policy_LDADD = $(CLIENT_LIBS) $(UNIT_LIBS)
tests_unit_client_terminal_test_table_LDADD = $(CLIENT_LIBS) $(UNIT_LIBS)
