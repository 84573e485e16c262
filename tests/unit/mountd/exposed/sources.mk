# The tests of mountd/exposed/.
check_PROGRAMS += tests/unit/mountd/exposed/test_exposed
QUICK_TESTS += tests/unit/mountd/exposed/test_exposed
tests_unit_mountd_exposed_test_exposed_LDADD = \
	libexposed.a libobject.a libsolo.a libstore.a libbase.a $(UNIT_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
