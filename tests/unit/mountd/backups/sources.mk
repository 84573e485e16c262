# The tests of mountd/backups/.
SCHEDULE_QUICK_TESTS = \
	tests/unit/mountd/backups/test_room \
	tests/unit/mountd/backups/test_series \
	tests/unit/mountd/backups/test_shelf \
	tests/unit/mountd/backups/test_state \
	tests/unit/mountd/backups/test_timing \
	tests/unit/mountd/backups/test_worker
SCHEDULE_TESTS = tests/unit/mountd/backups/test_schedule
check_PROGRAMS += $(SCHEDULE_QUICK_TESTS) $(SCHEDULE_TESTS)
QUICK_TESTS += $(SCHEDULE_QUICK_TESTS)
EXHAUSTIVE_TESTS += $(SCHEDULE_TESTS)

SCHEDULE_TEST_LIBS = libschedule.a libbase.a $(UNIT_LIBS)
SCHEDULE_FAKE = tests/unit/mountd/backups/fake_backup.c tests/unit/mountd/backups/fake_backup.h
tests_unit_mountd_backups_test_room_LDADD = $(SCHEDULE_TEST_LIBS)
tests_unit_mountd_backups_test_schedule_SOURCES = tests/unit/mountd/backups/test_schedule.c $(SCHEDULE_FAKE)
tests_unit_mountd_backups_test_schedule_LDADD = libschedule.a libsolo.a libstore.a $(BACKUP_SOURCE_LIBS) $(UNIT_LIBS) \
	$(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
tests_unit_mountd_backups_test_schedule_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=cipher_new
tests_unit_mountd_backups_test_series_LDADD = $(SCHEDULE_TEST_LIBS)
tests_unit_mountd_backups_test_shelf_SOURCES = tests/unit/mountd/backups/test_shelf.c $(SCHEDULE_FAKE)
tests_unit_mountd_backups_test_shelf_LDADD = libschedule.a $(BACKUP_SOURCE_LIBS) $(UNIT_LIBS)
tests_unit_mountd_backups_test_state_LDADD = $(SCHEDULE_TEST_LIBS)
tests_unit_mountd_backups_test_timing_LDADD = $(SCHEDULE_TEST_LIBS)
tests_unit_mountd_backups_test_worker_LDADD = $(SCHEDULE_TEST_LIBS)
tests_unit_mountd_backups_test_worker_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_steady_ns
