# The tests of mountd/copy/.
COPY_TESTS = \
	tests/unit/mountd/copy/test_crash \
	tests/unit/mountd/copy/test_flush \
	tests/unit/mountd/copy/test_follower \
	tests/unit/mountd/copy/test_selection
check_PROGRAMS += $(COPY_TESTS)
EXHAUSTIVE_TESTS += $(COPY_TESTS)

check_LIBRARIES += tests/unit/mountd/copy/libfixture.a
tests_unit_mountd_copy_libfixture_a_SOURCES = tests/unit/mountd/copy/fixture.c tests/unit/mountd/copy/fixture.h
COPY_TEST_LIBS = tests/unit/mountd/copy/libfixture.a libcopy.a libobject.a libsolo.a libstore.a libbase.a $(UNIT_LIBS) \
	$(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
tests_unit_mountd_copy_test_follower_LDADD = $(COPY_TEST_LIBS)
tests_unit_mountd_copy_test_crash_LDADD = $(COPY_TEST_LIBS)
tests_unit_mountd_copy_test_flush_LDADD = $(COPY_TEST_LIBS)
tests_unit_mountd_copy_test_selection_LDADD = $(COPY_TEST_LIBS)
