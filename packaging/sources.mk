# The portable programs, and the files of a release (docs/internals/packaging.md).
include packaging/ansible/sources.mk
EXTRA_DIST += \
	packaging/check-symbols \
	packaging/compiler.sh \
	packaging/deb.control \
	packaging/etcfs.spec \
	packaging/image \
	packaging/maintainer.sh \
	packaging/notices.txt \
	packaging/pack \
	packaging/release

# These libraries are linked statically, in this order. Their licenses and sources are collected from this list, too.
STATIC_LIBS = rocksdb snappy z bz2 lz4 zstd nng mbedtls mbedx509 mbedcrypto fuse3 protobuf-c http_parser \
	nghttp2 jansson crypt
# The C++ library is Debian's too, and not the compiler's, because RocksDB was built for it.
TRIPLET = $(or $(host_alias),$(shell uname -m)-linux-gnu)
STATIC_FILES = $(STATIC_LIBS:%=/usr/lib/$(TRIPLET)/lib%.a) \
	/usr/lib/gcc$(if $(host_alias),-cross)/$(TRIPLET)/12/libstdc++.a
# glibc stays dynamic because NSS modules crash in a static program, and OpenSSL so that the system keeps updating it.
PORTABLE_LIBS = $(STATIC_FILES) $(OPENSSL_LIBS) -lm
PORTABLE_FLAGS = $(AM_LDFLAGS) -Wl,--as-needed,--gc-sections

# The same object files as in the native programs.
EXTRA_PROGRAMS += portable/etcfsd portable/etcfs
CLEANFILES += portable/etcfsd portable/etcfs
portable_etcfsd_SOURCES = $(etcfsd_SOURCES) packaging/compat.c
portable_etcfsd_DEPENDENCIES = $(filter %.a,$(etcfsd_LDADD))
portable_etcfsd_LDFLAGS = $(PORTABLE_FLAGS)
portable_etcfsd_LDADD = $(portable_etcfsd_DEPENDENCIES) $(PORTABLE_LIBS)
portable_etcfs_SOURCES = $(etcfs_SOURCES) packaging/compat.c
portable_etcfs_DEPENDENCIES = $(filter %.a,$(etcfs_LDADD))
portable_etcfs_LDFLAGS = $(PORTABLE_FLAGS)
portable_etcfs_LDADD = $(portable_etcfs_DEPENDENCIES) $(PORTABLE_LIBS)

.PHONY: portable pack release
portable: all
	@$(MAKE) $(AM_MAKEFLAGS) portable/etcfsd portable/etcfs
	$(AM_V_at)$(srcdir)/packaging/check-symbols portable/etcfsd portable/etcfs

# Packs this build into release/. It must be configured with --prefix=/usr --sysconfdir=/etc.
FORMATS = deb rpm tarball image
pack:
	@test '$(prefix) $(sysconfdir)' = '/usr /etc' || \
		{ echo 'make pack: configure this build with --prefix=/usr --sysconfdir=/etc' >&2; exit 1; }
	@$(MAKE) $(AM_MAKEFLAGS) portable $(if $(filter sources,$(FORMATS)),dist)
	MAKE='$(MAKE)' TRIPLET='$(TRIPLET)' STRIP='$(or $(STRIP),strip)' STATIC_FILES='$(STATIC_FILES)' \
		$(srcdir)/packaging/pack '$(PACKAGE_VERSION)$(DEB_REVISION)' $(FORMATS)

# Builds and packs everything in a clean root of Debian 12. With ARCHITECTURE=arm64, it cross-compiles with
# CROSS_CC.
release: dist
	CC='$(CC)' $(srcdir)/packaging/release $(distdir).tar.xz '$(DEB_REVISION)' '$(ARCHITECTURE)'
