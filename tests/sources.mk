# The tests: each folder of them lists its own.
UNIT_LIBS = libunit.a $(CMOCKA_LIBS)
check_LIBRARIES += libunit.a
libunit_a_SOURCES = tests/unit/unit.c tests/unit/unit.h tests/support/slow.h

# The tiers (docs/internals/testing.md). A test is added to one of these lists.
# check-quick, and check too: it needs neither root nor a cluster, and takes a few seconds at most.
QUICK_TESTS =
# check: a script that shows that a feature works. It may leave cases to check-exhaustive.
TESTS =
# check, first and next to quick tests only: it measures a documented timeout.
ALONE_TESTS =
# These tests of check-exhaustive run alone, because they need all processors.
EXHAUSTIVE_ALONE_TESTS =
# check-exhaustive, and check-sanitize too: edge cases, rare failures, matrices, many seeds, slow unit tests.
EXHAUSTIVE_TESTS =
# check-long: all others.
LONG_TESTS =

# Scripts learn from the environment what they need to know of the build.
AM_TESTS_ENVIRONMENT = \
	srcdir='$(srcdir)'; SRCDIR='$(abs_top_srcdir)'; BUILDDIR='$(abs_top_builddir)'; CC='$(CC)'; \
	HEADER_FLAGS='$(DEFS) $(AM_CPPFLAGS) $(CPPFLAGS) $(AM_CFLAGS) -U_FORTIFY_SOURCE'; \
	HARDEN_FLAGS='$(HARDEN_CPPFLAGS) $(HARDEN_CFLAGS) $(HARDEN_LDFLAGS)'; \
	TSAN_OPTIONS='suppressions="$(abs_top_srcdir)/tests/support/tsan.supp"'; PYTHONDONTWRITEBYTECODE=1; \
	PYTHONPATH='$(abs_top_srcdir)/tests'; \
	export srcdir SRCDIR BUILDDIR CC HEADER_FLAGS HARDEN_FLAGS TSAN_OPTIONS PYTHONDONTWRITEBYTECODE PYTHONPATH;

include tests/support/sources.mk
include tests/unit/base/sources.mk
include tests/unit/base/tls/sources.mk
include tests/unit/raft/sources.mk
include tests/unit/store/sources.mk
include tests/unit/store/object/sources.mk
include tests/unit/store/backup/sources.mk
include tests/unit/replica/sources.mk
include tests/unit/fs/sources.mk
include tests/unit/store/subtree/sources.mk
include tests/unit/mountd/audit/sources.mk
include tests/unit/mountd/backups/sources.mk
include tests/unit/mountd/copy/sources.mk
include tests/unit/api/sources.mk
include tests/unit/client/sources.mk
include tests/unit/sync/sources.mk
include tests/unit/cli/sources.mk
include tests/unit/mountd/sources.mk
include tests/checker/sources.mk
include tests/unit/checker/sources.mk
include tests/unit/support/sources.mk
include tests/scenario/sources.mk
include tests/feed/sources.mk
include tests/fuzz/sources.mk
include tests/sim/sources.mk
include tests/sim/sync/sources.mk
include tests/sim/rollout/sources.mk
include tests/sim/entries/sources.mk
include tests/lib/sources.mk
include tests/mount/sources.mk
include tests/sync/sources.mk
include tests/posix/sources.mk
include tests/kernel/sources.mk
include tests/limits/sources.mk
include tests/conformance/sources.mk
include tests/clients/sources.mk
include tests/samples/sources.mk
include tests/bench/sources.mk
include tests/package/sources.mk
include tests/lint/sources.mk
include tests/runner/sources.mk
