# Tests on Debian 12's own kernel, in a virtual machine: those whose results depend on the kernel.
KERNEL_TESTS = \
	tests/posix/test_posix.py \
	tests/mount/commands/test_copy.py \
	tests/mount/events/test_events.py \
	tests/mount/events/test_events_kept.py \
	tests/mount/events/test_events_masks.py \
	tests/mount/failures/test_survival.py \
	tests/mount/files/test_locks.py \
	tests/mount/files/test_own_changes.py \
	tests/mount/files/test_paged_reads.py \
	tests/mount/files/test_read_leases.py \
	tests/mount/files/test_read_leases_soak.py \
	tests/mount/files/test_walks.py \
	tests/mount/files/test_whole_files.py \
	tests/mount/commands/test_takeover.py \
	tests/mount/commands/test_together.py \
	tests/sync/test_checks.py
EXTRA_DIST += tests/kernel/check.py tests/kernel/guest.sh tests/kernel/image.py tests/kernel/init

LONG_TESTS += tests/kernel/test_arm64_long.py tests/kernel/test_selinux_long.py
EXTRA_DIST += tests/kernel/test_arm64_long.py tests/kernel/arm64_machine.py tests/kernel/guest.py
EXTRA_DIST += tests/kernel/test_selinux_long.py tests/kernel/selinux_machine.py
LONG_TESTS += tests/kernel/test_faults_long.py
EXTRA_DIST += tests/kernel/test_faults_long.py

# make check-kernel KERNEL_TESTS='tests/mount/failures/test_crash.py tests/unit/mountd/copy/test_crash' runs others.
.PHONY: check-kernel
check-kernel: all
	$(MAKE) $(AM_MAKEFLAGS) -s tests/support/watch tests/mount/faulty $(KERNEL_TESTS)
	BUILDDIR='$(abs_top_builddir)' $(PYTHON) $(srcdir)/tests/kernel/check.py $(KERNEL_TESTS)
