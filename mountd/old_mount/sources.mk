# The files of mountd/old_mount/.
noinst_LIBRARIES += libold-mount.a
libold_mount_a_SOURCES = \
	mountd/old_mount/old_mount.c mountd/old_mount/old_mount.h \
	mountd/old_mount/own_mounts.c mountd/old_mount/own_mounts.h \
	mountd/old_mount/scan.c mountd/old_mount/scan.h
nodist_libold_mount_a_SOURCES = mountd/old_mount/own_mounts.pb-c.c mountd/old_mount/own_mounts.pb-c.h
BUILT_SOURCES += mountd/old_mount/own_mounts.pb-c.c mountd/old_mount/own_mounts.pb-c.h
EXTRA_DIST += mountd/old_mount/own_mounts.proto
mountd/old_mount/own_mounts.pb-c.h: mountd/old_mount/own_mounts.pb-c.c
mountd/old_mount/own_mounts.$(OBJEXT): mountd/old_mount/own_mounts.pb-c.h
