#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Nodes in the sandbox of the systemd unit (sandbox.py) mount, raise all events, and restart in place."""

import os
import stat
import subprocess
import sys
from pathlib import Path

from lib import etcdctl, lost_events
from lib.cluster import Cluster
from lib.harness import expect, load, of_threads, save, spawn, until
from lib.restarts import restart
from lib.runner import after, run
from mount.events.test_events import WATCHED, each_change_raises_the_same_events_as_on_tmpfs, prepare, record

# The search for leaks needs ptrace(2), which the sandbox refuses.
SANDBOX = ["env", "ASAN_OPTIONS=detect_leaks=0", sys.executable, Path(__file__).with_name("sandbox.py")]


class Sandboxed(Cluster):
    def __init__(self):
        super().__init__(2, starts=False)

    def __enter__(self):
        super().__enter__()
        for node in self:
            node.usual = node.prefix
            node.prefix = [*node.usual, *SANDBOX]
            node.options["copy_to"] = node.copy = node.folder / "copy"
        self[1].options["backup_dir"] = self.folder / "backups"
        self[1].options["backup_every"] = "1s"
        self.start()
        return self


def devices_raise_events(cluster):
    prepare(cluster[1] / "device")
    until((cluster[2] / "device/d/file").exists, 10, "n2 sees the tree")
    lines = record(WATCHED, cluster[1] / "device", lambda at: os.mknod(at / "d/new", stat.S_IFCHR | 0o600, 0x103),
                   cluster[2] / "device")
    expect("D CREATE new" in lines, f"the events are {lines}")


def local_clients_are_known(cluster):
    """A stranger may not change a closed file of root's."""
    save(cluster[1] / "closed", "")
    os.chmod(cluster[1] / "closed", 0o600)
    etcdctl.put(cluster[2], "/closed", b"by root")
    expect(load(cluster[1] / "closed") == "by root", "root is known by AF_NETLINK")


def backups_are_made_at_low_priority(cluster):
    node = cluster[1]
    until(lambda: "backup_made" in load(node.log), 20, "there is a backup")
    threads = [text for (text,) in of_threads(node.process.pid, "stat")]
    nice = {text.split("(")[1].split(")")[0]: text.split(")")[1].split()[16] for text in threads}  # proc(5)
    expect(nice["etcfs-backup"] == nice["etcfs-backup-io"] == "10", f"the nice values are {nice}")


def a_restart_in_place_keeps_the_sandbox(cluster):
    save(cluster[1] / "held", "by root")
    with open(cluster[2] / "held", encoding="ascii") as held:
        restart(cluster[2])
        expect(held.read() == "by root", "the file is still open")
    status = Path(f"/proc/{cluster[2].process.pid}/status").read_text(encoding="ascii")
    expect("Seccomp:\t2" in status and "NoNewPrivs:\t1" in status, f"the next daemon has {status}")


def a_watch_survives_when_the_kernel_drops_the_name_of_its_directory(cluster):
    """Memory pressure does that, and so does --reload. A file handle then no longer opens the directory."""
    node, output = cluster[2], cluster.folder / "events"
    (cluster[1] / "dropped/below").mkdir(parents=True)
    with open(output, "wb") as log:
        watcher = spawn(["inotifywait", "--event", "close_write", node / "dropped/below"], log)
    until(lambda: "established" in load(output), 20, "the watch exists")
    node.wait_idle()
    subprocess.run([*node.prefix, *node.command(reload=True)], check=True)
    save(cluster[1] / "dropped/below/later", "")
    until(lambda: watcher.poll() == 0 and "later" in load(output), 20, "the watcher gets the event")


def a_copy_takes_the_place_of_the_mount(cluster):
    node = cluster[2]
    save(cluster[1] / "copied", "by root")
    until((node.copy / "files/copied").exists, 20, "the file is copied")
    node.stop()
    done = subprocess.run([*node.prefix, *node.command(show_copy=True)], capture_output=True, text=True, check=False)
    expect(done.returncode == 0 and load(node / "copied") == "by root", f"the copy is shown: {done.stderr}")
    node.start().wait_ready()


@after(devices_raise_events, local_clients_are_known, backups_are_made_at_low_priority,
       a_restart_in_place_keeps_the_sandbox, each_change_raises_the_same_events_as_on_tmpfs,
       a_copy_takes_the_place_of_the_mount)
def nothing_was_refused(cluster):
    for node in cluster:
        for word in ("replay_refused", "replay_off", "client_users_unknown", "not permitted"):
            expect(word not in load(node.log), f"{node.name} was refused something: {node.log_tail()}")


def a_refused_system_call_is_in_the_log(cluster):
    node = cluster[2]
    prepare(cluster[1] / "refusal")
    node.stop()
    node.prefix = [*node.usual, *SANDBOX, "--without", "utimensat"]
    with lost_events.excused(node):
        node.start().wait_ready()
        expect((node / "refusal/d/file").exists(), "the kernel knows the directory")
        os.chmod(cluster[1] / "refusal/d/file", 0o600)
        until(lambda: "replay_refused" in load(node.log), 20, "the log says that events are missing")
        node.wait_logged(f" event_lost path={node.mount}/refusal/d/file ")
        node.stop()


if __name__ == "__main__":
    run(Sandboxed(), devices_raise_events, local_clients_are_known, backups_are_made_at_low_priority,
        a_restart_in_place_keeps_the_sandbox, each_change_raises_the_same_events_as_on_tmpfs,
        a_watch_survives_when_the_kernel_drops_the_name_of_its_directory, a_copy_takes_the_place_of_the_mount,
        nothing_was_refused, a_refused_system_call_is_in_the_log,
        needs=["systemd-analyze", "cc", "etcdctl", "inotifywait"])
