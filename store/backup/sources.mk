# The files of store/backup/. `etcfs` reads backups without RocksDB. So writing and restoring are in files of their own,
# which the linker leaves out there, and no variable here has $(ROCKSDB_LIBS).
noinst_LIBRARIES += libbackup-source.a libbackup-archive.a libbackup-etcd.a libbackup.a

# Plain and encrypted files.
libbackup_source_a_SOURCES = store/backup/types.h store/backup/source/head.c \
	store/backup/source/cipher.c store/backup/source/cipher.h \
	store/backup/source/seal.c store/backup/source/seal.h \
	store/backup/source/source.c store/backup/source/source.h \
	store/backup/source/spool.c store/backup/source/spool.h
BACKUP_SOURCE_LIBS = libbackup-source.a libtls.a libbase.a $(OPENSSL_LIBS)

# The files of etcfs.
libbackup_archive_a_SOURCES = \
	store/backup/archive/archive.c store/backup/archive/archive.h store/backup/archive/private.h \
	store/backup/archive/block.c store/backup/archive/block.h \
	store/backup/archive/facts.c store/backup/archive/facts.h \
	store/backup/archive/restore.c \
	store/backup/archive/rows.c store/backup/archive/rows.h \
	store/backup/archive/verify.c \
	store/backup/archive/writer.c
BACKUP_ARCHIVE_LIBS = libbackup-archive.a $(STORE_LIBS) $(BACKUP_SOURCE_LIBS) $(ZSTD_LIBS) $(PROTOBUF_C_LIBS)

# The snapshots of etcd.
libbackup_etcd_a_SOURCES = \
	store/backup/etcd/attributes.c store/backup/etcd/attributes.h \
	store/backup/etcd/bolt.c store/backup/etcd/bolt.h \
	store/backup/etcd/bucket.c store/backup/etcd/bucket.h \
	store/backup/etcd/check.c \
	store/backup/etcd/etcd.c store/backup/etcd/etcd.h store/backup/etcd/private.h \
	store/backup/etcd/gather.c store/backup/etcd/gather.h \
	store/backup/etcd/heap.c store/backup/etcd/heap.h \
	store/backup/etcd/index.c store/backup/etcd/index.h \
	store/backup/etcd/layout.c store/backup/etcd/layout.h \
	store/backup/etcd/page.c store/backup/etcd/page.h \
	store/backup/etcd/record.c \
	store/backup/etcd/restore.c \
	store/backup/etcd/scan.c \
	store/backup/etcd/writer.c
nodist_libbackup_etcd_a_SOURCES = store/backup/etcd/snapshot.pb-c.c store/backup/etcd/snapshot.pb-c.h
BUILT_SOURCES += store/backup/etcd/snapshot.pb-c.c store/backup/etcd/snapshot.pb-c.h
EXTRA_DIST += store/backup/etcd/snapshot.proto
store/backup/etcd/snapshot.pb-c.h: store/backup/etcd/snapshot.pb-c.c
BACKUP_ETCD_LIBS = libbackup-etcd.a libobject.a $(BACKUP_ARCHIVE_LIBS)

libbackup_a_SOURCES = \
	store/backup/backup.c store/backup/backup.h store/backup/private.h \
	store/backup/fetch.c \
	store/backup/passphrase.c \
	store/backup/restore.c \
	store/backup/writer.c
nodist_libbackup_a_SOURCES = store/backup/fetch.pb-c.c store/backup/fetch.pb-c.h
BUILT_SOURCES += store/backup/fetch.pb-c.c store/backup/fetch.pb-c.h
EXTRA_DIST += store/backup/fetch.proto
store/backup/fetch.pb-c.h: store/backup/fetch.pb-c.c
store/backup/fetch.$(OBJEXT): store/backup/fetch.pb-c.h
BACKUP_LIBS = libbackup.a $(BACKUP_ETCD_LIBS) $(REMOTE_LIBS) $(JANSSON_LIBS)
