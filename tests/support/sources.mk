# Support for tests: a replica with one member (solo.h), and the filesystem on it to try by hand.
check_LIBRARIES += libsolo.a
libsolo_a_SOURCES = tests/support/solo.c tests/support/solo.h replica/health/finding.c replica/health/health.c \
	replica/health/finding_kinds.c \
	replica/health/history_faults.c \
	tests/support/solo_history.c tests/support/solo_inquiry.c tests/support/solo_members.c \
	tests/support/solo_read_leases.c replica/census/record.c replica/census/revocations.c
nodist_libsolo_a_SOURCES = replica/census/census.pb-c.c

EXTRA_PROGRAMS += tests/support/solo_mount
tests_support_solo_mount_SOURCES = tests/support/solo_mount.c
tests_support_solo_mount_CFLAGS = $(AM_CFLAGS) $(FUSE3_CFLAGS)
tests_support_solo_mount_LDADD = $(FS_LIBS) libsolo.a libstore.a libbase.a \
	$(FUSE3_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
EXTRA_DIST += tests/support/tsan.supp

# Prints inotify events, for tests/mount and for use by hand.
check_PROGRAMS += tests/support/watch
tests_support_watch_SOURCES = tests/support/watch.c
tests_support_watch_LDADD = libbase.a

# Prints the key that each command of etcfs takes a word for.
check_PROGRAMS += tests/support/resolve
tests_support_resolve_SOURCES = tests/support/resolve.c
tests_support_resolve_LDADD = $(CLI_LIBS)

# An OpenSSL provider that refuses chosen algorithms. It stays loaded, so that a leak checker finds what it holds.
check_PROGRAMS += tests/support/provider.so
tests_support_provider_so_SOURCES = tests/support/provider.c
tests_support_provider_so_CFLAGS = $(AM_CFLAGS) -fPIC
tests_support_provider_so_LDFLAGS = -shared -Wl,-z,nodelete
tests_support_provider_so_LDADD = $(OPENSSL_LIBS)
