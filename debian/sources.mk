# The Debian package.
EXTRA_DIST += \
	debian/build-in-clean-root \
	debian/changelog \
	debian/control \
	debian/copyright \
	debian/docs \
	debian/etcfs.lintian-overrides \
	debian/etcfs.postinst \
	debian/etcfs.postrm \
	debian/etcfs.prerm \
	debian/rules \
	debian/source/format

# make deb SUITE='bookworm trixie' builds for both releases. DEB_REVISION=+1 makes the version higher.
SUITE = bookworm
DEB_REVISION =
.PHONY: deb
deb: dist
	CC='$(CC)' $(srcdir)/debian/build-in-clean-root $(distdir).tar.xz '$(PACKAGE_VERSION)$(DEB_REVISION)' $(SUITE)
