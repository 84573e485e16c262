#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The supervisor keeps the mount if the daemon that follows a reload or a crash does not get as far as serving."""

import contextlib
import errno
import fcntl
import os
import re
import shutil
import signal
import subprocess

from lib import crashes, restarts
from lib.cluster import Cluster
from lib.faults import findings, wait_ended, wait_finding
from lib.harness import BUILDDIR, errno_of, expect, load, save, scaled, sh, try_close, until
from lib.manager import Manager
from lib.recorder import Recorder
from lib.runner import Group, run_groups

SECONDS = 60
FAULTY = BUILDDIR / "tests/mount/faulty"


class Machine(contextlib.AbstractContextManager):
    def __init__(self, resends=True):
        self.resends, self.cluster = resends and restarts.KERNEL_RESENDS, None

    def __exit__(self, *_):
        pass

    def kill_all(self):
        self.cluster.kill_all()

    @contextlib.contextmanager
    def node(self, starts=True, **options):
        with Cluster(1, starts=False, supervise=True, **options) as self.cluster:
            node = self.cluster[1]
            node.program = node.folder / "etcfsd"
            node.prefix = ["env", f"FAULTY_CRASH={node.folder}", *["FAULTY_NO_RESEND=yes"] * (not self.resends),
                           f"LD_LIBRARY_PATH={node.folder}", *node.prefix]
            _install(node)
            if starts:
                restarts.wait_settled(node.start().wait_ready())
            yield node


def _install(node, at_start=None):
    """Installs a release whose checks pass. If there is a command, it runs that instead of the daemon."""
    node.program.unlink(missing_ok=True)
    if at_start is None:
        node.program.symlink_to(FAULTY)
        return
    save(node.program, f'#!/bin/sh\ncase "$*" in *--check | *--reload) exec {FAULTY} "$@" ;; esac\n{at_start}\n')
    node.program.chmod(0o755)


def _reload(node, status):
    return sh(" ".join(node.command(reload=True)), status=status, seconds=SECONDS)


@contextlib.contextmanager
def _mount_kept(node):
    """The mark comes through the API, so that its event has to be replayed."""
    os.makedirs(node / "marks", exist_ok=True)
    recorder = Recorder({}, node / "marks")
    yield
    mark = f"mark{restarts.serves(node)}"
    node.wait_ready().etcfs("put", f"/marks/{mark}", "x")
    recorder.wait_seen(mark)
    recorder.stop()
    expect(node.logged(" mounted ") == 1, "the filesystem was mounted only once")


def a_release_that_crashes_is_replaced_by_the_old_one(machine):
    with machine.node() as node:
        for command in "kill -KILL $$", "exit 127":
            _install(node, command)
            with _mount_kept(node):
                expect("the old one is running again" in _reload(node, 1), "the reload says what has happened")
            restarts.wait_settled(node)
            restarts.crash(node)
            expect("failed to reload" in wait_finding(node, "options", "n1"), "a later crash does not hide the failure")
            _install(node)
            _reload(node, 0)
            wait_ended(node, "options")


def a_release_that_hangs_is_replaced_by_the_old_one(machine):
    with machine.node(takeover_timeout=f"{scaled(10):.0f}s") as node, _mount_kept(node):
        crashes.excuse(node.process)  # SIGALRM ends the new release.
        _install(node, "exec sleep 600")
        _reload(node, 1)
        wait_finding(node, "options", "n1")


def writes_and_locks_outlast_a_crashed_reload_or_are_reported(machine):
    with machine.node() as node, _mount_kept(node):
        fd = os.open(node / "file", os.O_WRONLY | os.O_CREAT)
        fcntl.flock(fd, fcntl.LOCK_EX)
        os.write(fd, b"unsaved")
        (node.folder / "crash-opening").touch()
        _reload(node, 1)
        errors = errno_of(os.getxattr, fd, "user.etcfs.lock_token"), errno_of(os.fsync, fd)
        try_close(fd)
        said = wait_finding(node, "crashed", "n1")
        if machine.resends:
            expect(not any(errors) and load(node / "file") == "unsaved" and "restart" not in said, f"{errors}, {said}")
        else:
            expect(set(errors) == {errno.EIO} and "need a restart" in said, f"{errors}, {said}")


def a_crash_at_each_step_of_a_start_keeps_the_mount(machine):
    with machine.node() as node:
        for moment in "opening", "starting", "serving":
            for replace in restarts.restart, restarts.crash:
                restarts.wait_settled(node)
                with _mount_kept(node):
                    (node.folder / f"crash-{moment}").touch()
                    replace(node)
                    expect(not (node.folder / f"crash-{moment}").exists(), f"a daemon has crashed while {moment}")


def a_request_that_the_crashed_daemon_had_read_does_not_hang(machine):
    with machine.node() as node:
        save(node / "file", "text")
        for moment in "before-data", "starting":
            (node.folder / f"crash-{moment}").touch()
        said = sh(f"cat {node / 'file'}", status=None)
        expect(said == "text" or (not machine.resends and "abort" in said), said)


def a_state_that_crashes_every_daemon_is_given_up(machine):
    with machine.node() as node:
        (node.folder / "crash-recovering").mkdir()
        restarts.crash(node)
        expect("lost its mount" in wait_finding(node.wait_ready(), "crashed", "n1"), "the node has a new mount")


def a_node_without_a_mount_is_not_left_to_systemd(machine):
    """systemd would start the release that has just crashed."""
    with machine.node(starts=False, mount=None) as node:
        Manager(node.folder).start(node)
        node.wait_logged(" ready ")
        _install(node, "kill -KILL $$")
        _reload(node, 1)
        restarts.crash(node)
        wait_finding(node, "options", "n1")


def a_crash_does_not_bring_back_a_replaced_library(machine):
    library = re.search(r"=> (\S+/libssl\S+)", sh(f"ldd {FAULTY}"))[1]
    with machine.node(starts=False) as node:
        copy = shutil.copy(library, node.folder)
        node.start().wait_ready()
        os.unlink(copy)
        shutil.copy(library, copy)
        restarts.restart(node)
        restarts.crash(node)
        expect(f"{copy}\n" in load(f"/proc/{node.daemon_pid()}/maps"), "the daemon uses the installed library")


def the_daemon_is_killed_first_when_memory_runs_out(machine):
    def scores():
        return [int(load(f"/proc/{pid}/oom_score_adj")) for pid in (node.process.pid, node.daemon_pid())]
    with machine.node(starts=False) as node:
        node.prefix = ["choom", "-n", "300", "--", *node.prefix]
        node.start().wait_ready()
        supervisor, daemon = scores()
        expect(supervisor < daemon, f"the scores are {supervisor} and {daemon}")
        for replace in restarts.restart, restarts.crash:
            replace(node)
            expect(scores() == [supervisor, daemon], f"the scores stay after a {replace.__name__}: {scores()}")


def a_restart_that_replaces_the_mount_is_reported(machine):
    """If systemd skips ExecStop=, a restart differs from a stop and a start only by keeping the runtime directory."""
    with machine.node(starts=False) as node:
        node.prefix = ["env", "ETCFSD_SUPERVISE=1", f"RUNTIME_DIRECTORY={node.folder}", *node.prefix]
        node.start().wait_logged(" ready ")
        node.stop()
        expect("lost its mount in a restart" in wait_finding(node.start().wait_ready(), "crashed", "n1"), "the cause")
        node.stop()
        (node.folder / "supervisor.record").unlink()
        expect(not findings(node.start().wait_ready(), "crashed"), "a stop and a start are not reported")


def a_reload_that_waits_for_a_save_is_not_taken_for_frozen(_):
    """Without a quorum, the daemon waits for half of --takeover-timeout while further requests queue up."""
    with Cluster(2, supervise=True, takeover_timeout=f"{scaled(20):.0f}s", write_timeout="600s") as cluster:
        node, other = cluster
        with subprocess.Popen(["dd", f"of={node / 'file'}", "conv=fsync", "status=none"], stdin=subprocess.PIPE) as dd:
            until((node / "file").exists, SECONDS, "the file is open")
            other.signal(signal.SIGSTOP)
            dd.stdin.write(b"text")
            dd.stdin.close()
            caller = subprocess.Popen(["sh", "-c", f"while sleep 0.2; do stat -f {node.mount}; done >/dev/null 2>&1"])
            try:
                restarts.restart(node)
            finally:
                caller.kill()
                caller.wait()
                other.signal(signal.SIGCONT)
        expect(not node.logged("daemon_crashed"), "the daemon was not killed")


ON_ALL_KERNELS = (a_release_that_crashes_is_replaced_by_the_old_one, a_crash_at_each_step_of_a_start_keeps_the_mount,
                  writes_and_locks_outlast_a_crashed_reload_or_are_reported,
                  a_request_that_the_crashed_daemon_had_read_does_not_hang)

if __name__ == "__main__":
    run_groups(Group(Machine(), *ON_ALL_KERNELS, a_release_that_hangs_is_replaced_by_the_old_one,
                     a_state_that_crashes_every_daemon_is_given_up, a_node_without_a_mount_is_not_left_to_systemd,
                     a_crash_does_not_bring_back_a_replaced_library, the_daemon_is_killed_first_when_memory_runs_out,
                     a_restart_that_replaces_the_mount_is_reported,
                     a_reload_that_waits_for_a_save_is_not_taken_for_frozen),
               Group(Machine(resends=False), *ON_ALL_KERNELS, label="no-resend"), needs=["choom", "ldd"])
