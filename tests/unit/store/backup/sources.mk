# The tests of store/backup/.
check_LIBRARIES += tests/unit/store/backup/archive/libsaved.a
tests_unit_store_backup_archive_libsaved_a_SOURCES = \
	tests/unit/store/backup/archive/saved.c tests/unit/store/backup/archive/saved.h
check_LIBRARIES += tests/unit/store/backup/etcd/libsnapped.a
tests_unit_store_backup_etcd_libsnapped_a_SOURCES = \
	tests/unit/store/backup/etcd/small.c tests/unit/store/backup/etcd/small.h \
	tests/unit/store/backup/etcd/snapped.c tests/unit/store/backup/etcd/snapped.h
BACKUP_QUICK_TESTS = \
	tests/unit/store/backup/archive/test_archive \
	tests/unit/store/backup/archive/test_damage \
	tests/unit/store/backup/etcd/test_etcd \
	tests/unit/store/backup/etcd/test_foreign \
	tests/unit/store/backup/etcd/test_restore \
	tests/unit/store/backup/test_backup \
	tests/unit/store/backup/test_fetch \
	tests/unit/store/backup/test_passphrase
BACKUP_TESTS = tests/unit/store/backup/source/test_source
check_PROGRAMS += $(BACKUP_QUICK_TESTS) $(BACKUP_TESTS)
QUICK_TESTS += $(BACKUP_QUICK_TESTS)
EXHAUSTIVE_TESTS += $(BACKUP_TESTS)

BACKUP_ARCHIVE_TEST_LIBS = tests/unit/store/backup/archive/libsaved.a tests/unit/store/libfixture.a \
	$(BACKUP_ARCHIVE_LIBS) $(ROCKSDB_LIBS) $(UNIT_LIBS)
tests_unit_store_backup_archive_test_archive_LDADD = $(BACKUP_ARCHIVE_TEST_LIBS)
tests_unit_store_backup_archive_test_damage_LDADD = $(BACKUP_ARCHIVE_TEST_LIBS)
tests_unit_store_backup_source_test_source_LDADD = $(BACKUP_SOURCE_LIBS) $(UNIT_LIBS)
tests_unit_store_backup_test_backup_LDADD = tests/unit/store/libfixture.a $(BACKUP_LIBS) $(ROCKSDB_LIBS) $(UNIT_LIBS)
tests_unit_store_backup_test_fetch_LDADD = tests/unit/store/backup/etcd/libsnapped.a $(BACKUP_LIBS) $(UNIT_LIBS)
tests_unit_store_backup_test_passphrase_LDADD = libbackup.a $(BACKUP_SOURCE_LIBS) $(UNIT_LIBS)

BACKUP_ETCD_TEST_LIBS = tests/unit/store/backup/etcd/libsnapped.a tests/unit/store/libfixture.a \
	$(BACKUP_ETCD_LIBS) $(ROCKSDB_LIBS) $(UNIT_LIBS)
tests_unit_store_backup_etcd_test_etcd_LDADD = $(BACKUP_ETCD_TEST_LIBS)
tests_unit_store_backup_etcd_test_foreign_LDADD = $(BACKUP_ETCD_TEST_LIBS)
tests_unit_store_backup_etcd_test_restore_LDADD = $(BACKUP_ETCD_TEST_LIBS)
