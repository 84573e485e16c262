#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfsd --supervise, without systemd. tests/package/test_supervisor_long.py covers the unit."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from lib.cluster import Cluster, is_mounted
from lib.disk import Disk
from lib.faults import findings, give_clock, set_clock, wait_ended, wait_finding
from lib.harness import BUILDDIR, children, enter_namespace, expect, has_exited, load, save, scaled, sh, until
from lib.metrics import Metrics
from lib.restarts import crash, restart
from lib.runner import run

SECONDS = 30
TIMEOUT_SECONDS = scaled(9)
FROZEN_SECONDS = TIMEOUT_SECONDS / 3
CALLERS = 12  # more than the daemon has threads for requests


@contextlib.contextmanager
def _supervised(prepare=lambda node: None):
    with Cluster(1, starts=False, supervise=True, takeover_timeout=f"{TIMEOUT_SECONDS:.0f}s") as cluster:
        node = cluster[1]
        prepare(node)
        node.start().wait_ready().wait_logged(" serving ")
        save(node / "file", "text")
        yield node


def _allow_hangs(node):
    node.program = BUILDDIR / "tests/mount/faulty"
    node.prefix = ["env", f"FAULTY_HANG={node.folder}", *node.prefix]


def _occupy_all_threads(node):
    return [subprocess.Popen(["stat", "-f", node.mount], stdout=subprocess.DEVNULL) for _ in range(CALLERS)]


def health_reports_a_crash_for_an_hour(_):
    with _supervised(give_clock) as node:
        restart(node)
        expect(not findings(node, "crashed"), "a reload is no crash")
        with open(node / "file", encoding="ascii") as file:
            crash(node)
            expect(file.read() == "text", "the file is still open")
        restart(node)
        expect("recovered from a crash" in wait_finding(node, "crashed", "n1"), "the mount was kept")
        set_clock(node, 3600)
        wait_ended(node, "crashed")
        expect(Metrics(node).value("etcfs_crashes_total") == 1, "the metric still counts it")


def other_members_report_a_lost_mount(_):
    with Cluster(2, supervise=True) as cluster:
        node = cluster[2]
        node.wait_logged(" serving ")
        directory = os.open(node.mount, os.O_PATH)  # so that the daemon does not notice the unmount
        sh(f"umount --lazy {node.mount}")
        crash(node)
        os.close(directory)
        expect("need a restart" in wait_finding(cluster[1], "crashed", "n2"), "health says what to do")
        crash(node)
        expect("need a restart" in wait_finding(node, "crashed", "n2"), "a later recovery does not hide that")


def a_recovery_uses_the_last_program_and_configuration_that_worked(_):
    def prepare(node):
        node.program = shutil.copy(BUILDDIR / "etcfsd", node.folder)
        node.options["config_file"] = node.folder / "conf"
        save(node.folder / "conf", "max-file-size = 1KiB\n")
    with _supervised(prepare) as node:
        os.unlink(node.program)
        shutil.copy(BUILDDIR / "etcfsd", node.program)
        save(node.folder / "conf", "max-file-size = 8KiB\n")
        subprocess.run(node.command(reload=True), check=True, timeout=scaled(SECONDS))
        expect(os.path.samefile(f"/proc/{node.process.pid}/exe", node.program), "the supervisor was upgraded, too")
        save(node.folder / "conf", "nonsense\n")
        os.unlink(node.program)
        node.signal(signal.SIGURG)
        wait_finding(node, "options", "n1")
        crash(node)
        save(node.wait_ready() / "file", "x" * 4096)
        expect(findings(node, "options"), "health still warns of the refused reload")


def a_stopped_daemon_is_replaced(_):
    with _supervised() as node:
        crash(node, signal.SIGSTOP)
        expect(node.logged("daemon_frozen") and load(node.wait_ready() / "file") == "text", "the next daemon serves")


def a_deadlocked_daemon_is_replaced(_):
    with _supervised(_allow_hangs) as node:
        save(node.folder / str(node.daemon_pid()), "")
        for caller in _occupy_all_threads(node):
            caller.wait(scaled(SECONDS))
        expect(node.logged("daemon_frozen") and load(node / "file") == "text", "the next daemon serves")


def a_daemon_that_waits_for_its_disk_is_kept(_):
    with _supervised(_allow_hangs) as node:
        disk = node.folder / str(node.daemon_pid())
        os.mkfifo(disk)
        callers = _occupy_all_threads(node)
        time.sleep(2 * FROZEN_SECONDS)
        expect(all(caller.poll() is None for caller in callers), "the mount has not answered")
        with open(disk, "r+b", buffering=0):
            expect(all(caller.wait(scaled(SECONDS)) == 0 for caller in callers), "no call has failed")
        expect(not node.logged("daemon_frozen"), "the daemon was not killed")


def a_daemon_whose_filesystem_is_frozen_is_kept(_):
    def prepare(node):
        node.data = node.options["data_dir"] = disk.top / "data"
    with tempfile.TemporaryDirectory() as folder, Disk(Path(folder, "disk"), 256) as disk, _supervised(prepare) as node:
        try:
            sh(f"fsfreeze --freeze {disk.top}")
            callers = [subprocess.Popen(["mkdir", node / "new"]), *_occupy_all_threads(node)]
            time.sleep(2 * FROZEN_SECONDS)
            expect(callers[0].poll() != 0, "the daemon cannot save")
        finally:
            sh(f"fsfreeze --unfreeze {disk.top}")
        for caller in callers:
            caller.wait(scaled(SECONDS))
        save(node.wait_ready() / "file", "later")
        expect(Metrics(node).value("etcfs_crashes_total") == 0, "the daemon was not killed")


def a_pause_of_all_processes_kills_nobody_and_ends_at_the_timeout(_):
    with _supervised() as node:
        daemon = node.daemon_pid()
        os.killpg(node.process.pid, signal.SIGSTOP)
        sh(f"stat -f {node.mount}", seconds=SECONDS)
        restart(node)
        expect(node.daemon_pid() == daemon, "the daemon was not killed")


def a_hangup_does_not_stop_the_node(_):
    """The second signal goes to the whole process group, as when a terminal closes."""
    with _supervised() as node:
        daemon = node.daemon_pid()
        for send in os.kill, os.killpg:
            before = node.logged("hangup_ignored")
            send(node.process.pid, signal.SIGHUP)
            until(lambda before=before: node.logged("hangup_ignored") > before, SECONDS, "the daemon has ignored it")
            save(node / "file", "after the signal")
            expect(node.daemon_pid() == daemon, "the same daemon serves")


def no_process_outlasts_the_supervisor(_):
    with _supervised() as node:
        for end, status in ((lambda: os.killpg(node.process.pid, signal.SIGINT), 0),
                            (lambda: sh(f"umount --lazy {node.mount}"), 0),
                            (lambda: node.process.kill(), -signal.SIGKILL)):
            daemon = node.ensure_running().daemon_pid()
            processes = [daemon, *children(daemon)]
            end()
            expect(node.process.wait(scaled(SECONDS)) == status, f"the exit status is {status}")
            until(lambda processes=processes: all(map(has_exited, processes)), SECONDS, "all processes have exited")
            expect(not is_mounted(node.mount) and node.mount.stat().st_mode & 0o700, "the directory is back")
        node.start().wait_ready().kill()
        expect(load(node.start().wait_ready() / "file") == "text", "the node starts again after both were killed")


def a_failed_start_keeps_its_exit_status(_):
    with _supervised() as node:
        save(node.folder / "conf", "supervise = true\n")
        sh(" ".join(node.command(mount=None)), status=3)
        said = sh(" ".join(node.command(config_file=node.folder / "conf")), status=2)
        expect(said.count("pass it on the command line") == 1, said)


if __name__ == "__main__":
    SLOW = [a_deadlocked_daemon_is_replaced, a_daemon_that_waits_for_its_disk_is_kept,
            a_daemon_whose_filesystem_is_frozen_is_kept, a_pause_of_all_processes_kills_nobody_and_ends_at_the_timeout]
    run(contextlib.nullcontext(), health_reports_a_crash_for_an_hour, other_members_report_a_lost_mount,
        a_recovery_uses_the_last_program_and_configuration_that_worked, a_stopped_daemon_is_replaced,
        a_hangup_does_not_stop_the_node, no_process_outlasts_the_supervisor, a_failed_start_keeps_its_exit_status,
        *SLOW, exhaustive=SLOW, prepare=lambda: enter_namespace("--mount"))
