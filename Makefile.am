# There is one makefile, without recursion. Each folder lists its files in FOLDER/sources.mk.
ACLOCAL_AMFLAGS = -I m4
AM_MAKEFLAGS = --no-print-directory
AM_CPPFLAGS = $(PROTOBUF_C_CFLAGS) -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 -I$(top_srcdir) -I$(builddir) \
	$(HARDEN_CPPFLAGS) -DETCFS_VERSION=\"$(PACKAGE_VERSION)\"
AM_CFLAGS = -std=gnu23 -g -pthread $(WARN_FLAGS) $(SANITIZE_FLAGS) $(HARDEN_CFLAGS)
AM_LDFLAGS = -pthread $(SANITIZE_FLAGS) $(HARDEN_LDFLAGS)

noinst_LIBRARIES =
bin_PROGRAMS =
sbin_PROGRAMS =
check_PROGRAMS =
check_LIBRARIES =
noinst_PROGRAMS =
EXTRA_PROGRAMS =
EXTRA_DIST = .clang-format .python-version bootstrap CONTRIBUTING.md demo.sh LICENSE m4/.gitkeep NEWS.md README.md \
	SECURITY.md
BUILT_SOURCES =
CLEANFILES =

include base/sources.mk
include base/tls/sources.mk
include base/http_client/sources.mk
include raft/sources.mk
include store/sources.mk
include store/object/sources.mk
include store/backup/sources.mk
include replica/sources.mk
include fs/sources.mk
include store/subtree/sources.mk
include mountd/audit/sources.mk
include mountd/backups/sources.mk
include mountd/copy/sources.mk
include mountd/old_mount/sources.mk
include mountd/supervisor/sources.mk
include api/sources.mk
include client/sources.mk
include sync/sources.mk
include cli/sources.mk
include mountd/sources.mk
include docs/sources.mk
include tests/sources.mk
include debian/sources.mk
include packaging/sources.mk

# Code that is generated from .proto files is only in the build tree. Its warnings are those of the generator.
SUFFIXES = .proto .pb-c.c .pb-c.h
.proto.pb-c.c:
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(PROTOC_C) --proto_path=$(top_srcdir) --c_out=$(builddir) $<
# Without a recipe, make would not notice that the header has changed too, and would link stale objects.
%.pb-c.h: %.pb-c.c
	@test -f $@
CLEANFILES += $(BUILT_SOURCES)
