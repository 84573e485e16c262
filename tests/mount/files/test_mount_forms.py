#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The mount point shows a child of the FUSE root, or the root itself where that is refused (decision 0022)."""

import contextlib
import errno
import os
import signal

from lib import restarts
from lib.cluster import READY_SECONDS, STOP_SECONDS, Cluster, is_mounted
from lib.harness import BUILDDIR, enter_namespace, errno_of, expect, load, save, scaled, sh, until
from lib.looks import LIST, as_nobody, list_for_nobody
from lib.recorder import Recorder
from lib.runner import run

CHILD, ROOT = "/top", "/"


@contextlib.contextmanager
def _started(cluster, *variables, **options):
    """Starts n2 as a daemon of tests/mount/faulty.c. n1 and n3 keep the quorum."""
    node, usual = cluster[2], (cluster[2].prefix, cluster[2].options)
    node.ensure_stopped()
    node.program = BUILDDIR / "tests/mount/faulty"
    node.prefix = ["env", f"FAULTY_CRASH={node.folder}", f"RUNTIME_DIRECTORY={node.folder}", *variables, *node.prefix]
    node.options = node.options | options
    try:
        yield node
        node.ensure_stopped()
    finally:
        node.clean()
        node.prefix, node.options = usual


def _temporary_mounts():
    """A directory cannot be removed while something is mounted on it, so this also finds the mounts."""
    return [name for name in os.listdir("/run") if name.startswith("etcfs-mount.")]


def _expect_form(node, form):
    shown = sh(f"findmnt --noheadings --output FSROOT,VFS-OPTIONS '{node.mount}'").split()
    expect(len(shown) == 2 and shown[0] == form and "nosuid,nodev" in shown[1], f"one mount shows {form}: {shown}")
    expect(not _temporary_mounts(), f"nothing is left in /run: {_temporary_mounts()}")


def _expect_working_top(cluster, node, name):
    """The top directory is the only one whose id differs between the forms."""
    expect(not os.path.exists(node / name), "the kernel may now keep the missing name")
    recorder = Recorder({}, node.mount)
    recorder.wait_mark(cluster[1].mount, name)
    recorder.stop()
    os.mkdir(node / f"{name}.d")
    os.rename(node / name, node / f"{name}.d/moved")
    os.rename(node / f"{name}.d/moved", node / f"{name}.back")
    expect(load(cluster[1] / f"{name}.back") == "x", "a file can be renamed into the top directory")
    expect({f"{name}.d", f"{name}.back"} <= set(os.listdir(node.mount)), "the top directory lists its files")
    expect(os.path.exists(node / ".etcfs/health") and os.statvfs(node.mount).f_blocks, ".etcfs and statfs work")
    expect("kernel_cache_off" not in load(node.log), "the helper reaches the top directory")


def _expect_lasting_form(cluster, node, form, name):
    _expect_form(node.start().wait_ready(), form)
    directory = os.open(node.mount, os.O_RDONLY)
    for step, replace in enumerate([lambda _: None, restarts.restart, restarts.crash]):
        replace(node)
        _expect_working_top(cluster, node.wait_ready(), f"{name}{step}")
        expect(os.path.samestat(os.fstat(directory), os.stat(node.mount)), "the mount is kept")
    os.close(directory)


def the_child_is_shown_through_a_reload_and_a_crash(cluster):
    with _started(cluster, supervise=True) as node:
        _expect_lasting_form(cluster, node, CHILD, "child")


def the_root_is_shown_if_run_is_read_only(cluster):
    with _started(cluster, supervise=True) as node:
        sh("mount -o remount,bind,ro /run")
        try:
            _expect_lasting_form(cluster, node, ROOT, "root")
        finally:
            sh("mount -o remount,bind,rw /run")
        expect("cannot prepare the mount in /run: Read-only" in load(node.log), "the log has the reason")


def the_root_is_shown_if_the_last_step_is_refused(cluster):
    """By then, the first connection has been initialized, and the daemon needs another."""
    with _started(cluster, "FAULTY_ATTACH=refused", supervise=True) as node:
        _expect_lasting_form(cluster, node, ROOT, "refused")


def the_root_is_shown_if_the_mounting_process_dies(cluster):
    for moment in "staged", "attached":
        with _started(cluster) as node:
            (node.folder / f"crash-{moment}").touch()
            served = load(node.log).count(" serving ")
            restarts.wait_served(node.start(), served)
            _expect_form(node.wait_ready(), ROOT)


def a_crash_during_the_start_leaves_no_dead_mount(cluster):
    with _started(cluster) as node:
        (node.folder / "crash-attaching").touch()
        expect(node.start().process.wait(scaled(STOP_SECONDS)) == -signal.SIGKILL, "the daemon has crashed")
        until(lambda: not _temporary_mounts(), STOP_SECONDS, "the temporary mount is removed")
        expect(not is_mounted(node.mount), "nothing is mounted")
        _expect_form(node.start().wait_ready(), CHILD)


def a_program_that_finds_the_mount_at_once_waits_for_its_answer(cluster):
    save(cluster[1] / "early", "content")
    with _started(cluster, "FAULTY_ATTACH=slow") as node:
        node.start()
        until(lambda: is_mounted(node.mount), READY_SECONDS, "the mount has appeared")
        expect(load(node / "early") == "content", "the first call succeeds")


def a_new_acl_of_the_top_directory_applies_in_each_mode_and_after_a_crash(cluster):
    """The kernel caches the ACL of the child, unlike that of the root."""
    def service_errno(node):
        with as_nobody():
            return errno_of(load, node / "public")

    save(cluster[1] / "public", "content")
    cluster.folder.chmod(0o755)
    for reads in "available", "local":
        with _started(cluster, supervise=True, reads=reads) as node:
            node.start().wait_ready()
            for replace in lambda _: None, restarts.crash:
                os.setxattr(cluster[1].mount, LIST, list_for_nobody(5))
                until(lambda node=node: service_errno(node) == 0, READY_SECONDS, f"{reads}: the service may read")
                replace(node)
                os.setxattr(cluster[1].mount, LIST, list_for_nobody(0))
                until(lambda node=node: service_errno(node) == errno.EACCES, READY_SECONDS, f"{reads}: it may not")


def give_own_run():
    enter_namespace("--mount")
    sh("mount -t tmpfs -o mode=755 tmpfs /run")


if __name__ == "__main__":
    run(Cluster(3), the_child_is_shown_through_a_reload_and_a_crash, the_root_is_shown_if_run_is_read_only,
        the_root_is_shown_if_the_last_step_is_refused, the_root_is_shown_if_the_mounting_process_dies,
        a_crash_during_the_start_leaves_no_dead_mount, a_program_that_finds_the_mount_at_once_waits_for_its_answer,
        a_new_acl_of_the_top_directory_applies_in_each_mode_and_after_a_crash, needs=["unshare", "findmnt"],
        prepare=give_own_run)
