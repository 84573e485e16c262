# The tests of mountd/.
MOUNTD_TESTS = \
	tests/unit/mountd/config/test_config \
	tests/unit/mountd/config/test_option \
	tests/unit/mountd/supervisor/test_supervision \
	tests/unit/mountd/systemd/test_readiness
check_PROGRAMS += $(MOUNTD_TESTS)
QUICK_TESTS += $(MOUNTD_TESTS)

MOUNTD_TEST_LIBS = libmountd.a $(REPLICA_LIBS) $(TLS_LIBS) libbase.a $(HTTP_PARSER_LIBS) $(UNIT_LIBS)
tests_unit_mountd_config_test_config_LDADD = $(MOUNTD_TEST_LIBS)
tests_unit_mountd_config_test_option_LDADD = $(MOUNTD_TEST_LIBS)
tests_unit_mountd_supervisor_test_supervision_LDADD = libsupervisor.a libbase.a $(UNIT_LIBS)
tests_unit_mountd_systemd_test_readiness_LDADD = $(MOUNTD_TEST_LIBS)
