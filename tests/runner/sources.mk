# Runs the tiers. This file comes after all that add tests.
EXTRA_DIST += tests/runner/needs.py tests/runner/repeat.py tests/runner/report.py tests/runner/run.py
EXTRA_DIST += tests/runner/host.py tests/runner/test_changes.py tests/runner/test_run.py
EXTRA_DIST += tests/runner/shards.txt tests/runner/test_shards.py
QUICK_TESTS += tests/runner/test_changes.py tests/runner/test_run.py tests/runner/test_shards.py
RUNNER_TESTS = tests/runner/test_host.py tests/runner/test_install.py tests/runner/test_without_root.py
EXTRA_DIST += $(RUNNER_TESTS) tests/runner/find_python.sh tests/runner/install.sh tests/runner/no_services.sh
EXHAUSTIVE_TESTS += $(RUNNER_TESTS)
CLEANFILES += durations.tsv

# The quick tests are last: they fill the gaps while the others end.
TESTS += $(QUICK_TESTS) $(ALONE_TESTS)
if SANITIZE
TESTS += $(EXHAUSTIVE_TESTS)
endif
# The longest tests of their tier start first.
FIRST_TESTS = lint.py sim sim-quick.sh test_seeds.py test_accept.py test_access.py test_accidents.py \
	test_available.py test_behind.py test_checks.py test_cluster.py test_cluster_findings.py test_conformance.py \
	test_crash.py test_demo.py test_events.py test_files.py test_full_disk.py test_kubeadm.py \
	test_local_restore.py test_mend test_metrics.py test_mirror test_no_quorum.py test_notify.py \
	test_partition.py test_places.py test_posix.py test_random_faults.py test_read_leases.py test_readers.py \
	test_readiness.py test_recipes.py test_recover.py test_rollout.py test_samples.py test_setup.py \
	test_stages.py test_takeover.py test_templates.py test_verify.py test_who_can.py

# Most tests wait most of the time.
TESTS_PER_CORE = 4
RUNNER = $(PYTHON) $(srcdir)/tests/runner/run.py --source $(srcdir) --per-core $(TESTS_PER_CORE) \
	--alone '$(ALONE_TESTS) $(EXHAUSTIVE_ALONE_TESTS)' --quick '$(QUICK_TESTS)' --first '$(FIRST_TESTS)' \
	--downloading '$(LONG_TESTS)'
RUN_TESTS = $(AM_TESTS_ENVIRONMENT) $(RUNNER)
# A test that is named on the command line runs all its cases, and so does every test with sanitizers.
if !SANITIZE
TIER_FLAGS = $(if $(filter file,$(origin TESTS)),--without-exhaustive)
endif
EXHAUSTIVE_TIER = TIER_FLAGS='--exhaustive-of "$(TESTS)"'

.PHONY: check-changed check-quick check-exhaustive check-long check-sanitize check-sanitize-short sanitize-build
# automake's check-am builds every program and library in these two lists, so we narrow them to what the chosen tests
# need. `make check TESTS=` still builds all programs.
BUILDABLE := $(check_PROGRAMS)
NEEDED = $(shell $(PYTHON) $(srcdir)/tests/runner/needs.py --source $(srcdir) --programs '$(BUILDABLE)' $(TESTS))
check-am: check_PROGRAMS = $(if $(strip $(TESTS)),$(NEEDED),$(BUILDABLE))
check-am: check_LIBRARIES =

# Building a unit test usually takes longer than running it, so its own source file is not optimized. The code under
# test comes from the same libraries as the product's.
ALL_UNIT_TESTS = $(filter tests/unit/%,$(BUILDABLE))
if !SANITIZE
$(addsuffix .o,$(ALL_UNIT_TESTS)): private CFLAGS += -O0 -U_FORTIFY_SOURCE
$(ALL_UNIT_TESTS): private AM_LDFLAGS += $(UNIT_LINKER)
endif

.PHONY: test-programs
test-programs:
	@$(MAKE) $(AM_MAKEFLAGS) check TESTS=

# This replaces automake's rule.
check-TESTS: $(TESTS)
	@$(RUN_TESTS) $(TIER_FLAGS) $(TESTS)

check-quick:
	@$(MAKE) $(AM_MAKEFLAGS) check TESTS='$(QUICK_TESTS)' TIER_FLAGS=--without-exhaustive

check-exhaustive: test-programs
	@$(MAKE) $(AM_MAKEFLAGS) check TESTS='$(EXHAUSTIVE_TESTS)' $(EXHAUSTIVE_TIER) TESTS_PER_CORE=3

# Repeats the tests of check and check-exhaustive that have changed since a commit, under load.
SINCE = HEAD
TIMES = 10
check-changed: test-programs
	@$(AM_TESTS_ENVIRONMENT) $(PYTHON) $(srcdir)/tests/runner/repeat.py --source $(srcdir) --since '$(SINCE)' \
		--times $(TIMES) --tests '$(TESTS) $(EXHAUSTIVE_TESTS)' -- $(RUNNER)

# Long tests keep a processor busy. With SHARD=NAME, only that shard of tests/runner/shards.txt runs.
SHARD =
SHARDS_TABLE = $(srcdir)/tests/runner/shards.txt
shard_column = $(shell $(AWK) '$$1 == "$(SHARD)" {print $$$1}' $(SHARDS_TABLE))
SHARDS = $(shell $(AWK) '/^[a-z]/ && !seen[$$1]++ {print $$1}' $(SHARDS_TABLE))
SHARD_TESTS = $(or $(call shard_column,3),$(error There is no shard '$(SHARD)'. Choose one of: $(SHARDS)))
LONG_TIER = $(if $(SHARD),TESTS='$(SHARD_TESTS)',TESTS='$(LONG_TESTS) $(EXHAUSTIVE_TESTS)' $(EXHAUSTIVE_TIER))
check-long: test-programs
	@TEST_PART='$(if $(SHARD),$(strip $(call shard_column,4)))' $(MAKE) $(AM_MAKEFLAGS) check $(LONG_TIER) \
		TESTS_PER_CORE=1

# For a build directory inside this one. automake refuses a path with a space, so a relative path stays relative.
NESTED_CONFIGURE = $(if $(filter /%,$(srcdir)),,../)$(srcdir)/configure --quiet

# With sanitizers, gcc gives false warnings. -Og and -g1 save compile time; the reports still have line numbers.
sanitize-build:
	$(MKDIR_P) sanitize
	test -f sanitize/Makefile || (cd sanitize && $(NESTED_CONFIGURE) CC='$(CC)' PYTHON='$(PYTHON)' \
		CFLAGS='-Og -g1' --enable-sanitize=address,undefined --disable-werror)

CHECK_SANITIZED = ETCFS_TEST_SLOW=$${ETCFS_TEST_SLOW:-4} $(MAKE) -C sanitize $(AM_MAKEFLAGS) check TESTS_PER_CORE=2
check-sanitize: sanitize-build
	+$(CHECK_SANITIZED)

# A few minutes: the parsers, and both programs in everyday use. It builds only what these tests need.
SANITIZE_SHORT_TESTS = tests/posix/test_posix.py tests/conformance/test_hostile.py tests/sync/test_users.py \
	tests/sync/test_files.py tests/mount/commands/test_restore.py tests/mount/failures/test_crash.py \
	tests/mount/failures/test_stops_random.py $(FUZZ_TARGETS)
check-sanitize-short: sanitize-build
	+$(CHECK_SANITIZED) TESTS='$(SANITIZE_SHORT_TESTS)' check_LIBRARIES= \
		check_PROGRAMS='$(FUZZ_TARGETS) tests/support/watch'

# gcov writes its counters when a program exits, but the tests kill daemons, and daemons replace themselves. With %c,
# clang keeps the counters in a mapped file instead. The default ACL lets the tests' other users write to that file.
COVERAGE_CFLAGS = -O0 -fcoverage-mapping -fprofile-update=atomic -mllvm -runtime-counter-relocation \
	-fprofile-instr-generate=$(abs_top_builddir)/coverage/profiles/%m%c.profraw -Qunused-arguments -w
COVERAGE_TESTS = $(filter-out $(LINT_TESTS),$(TESTS) $(if $(filter file,$(origin TESTS)),$(EXHAUSTIVE_TESTS)))
EXTRA_DIST += tests/runner/coverage_report.py
.PHONY: coverage
coverage:
	@for tool in clang-22 llvm-cov-22 genhtml setfacl; do command -v $$tool >/dev/null || \
		{ echo "$$tool is missing: apt install clang-22 libclang-rt-22-dev llvm-22 lcov acl" >&2; exit 1; }; \
	done
	$(MKDIR_P) coverage/profiles
	test -f coverage/Makefile || (cd coverage && $(NESTED_CONFIGURE) CC=clang-22 PYTHON='$(PYTHON)' \
		CFLAGS='$(COVERAGE_CFLAGS)' --disable-werror)
	rm -f coverage/profiles/* && chmod 777 coverage/profiles && setfacl -d -m o::rw coverage/profiles
	-@ETCFS_TEST_SLOW=$${ETCFS_TEST_SLOW:-4} $(MAKE) -C coverage $(AM_MAKEFLAGS) check TESTS='$(COVERAGE_TESTS)' \
		TESTS_PER_CORE=2
	@$(PYTHON) $(srcdir)/tests/runner/coverage_report.py $(abs_top_srcdir) coverage etcfsd etcfs $(BUILDABLE)

mostlyclean-local:
	rm -f $(addsuffix .log,$(basename $(TESTS) $(EXHAUSTIVE_TESTS) $(LONG_TESTS)))
