#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The disk of the daemon is nearly or completely full. Changes arrive while they fit, and then sync reports it."""

import contextlib
import os
import sys

from lib.harness import errno_of, expect, load, save, sh, until
from lib.observers import ObservedCluster
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine

KIB, MIB = 1 << 10, 1 << 20
TMPFS = "mount -t tmpfs -o size=96m small $1"
EXT4 = "mkfs.ext4 -q -m 20 -b 4096 $1.img 96M && mount -o loop $1.img $1 && rmdir $1/lost+found"


@contextlib.contextmanager
def _on_small_disk(node, filesystem=TMPFS):
    node.data.mkdir()
    sh(f"set -- '{node.data}'; {filesystem}")
    try:
        yield node
        node.stop()  # A running daemon would fail as soon as it opened a file on the unmounted disk.
    finally:
        sh(f"umount -l '{node.data}'")


def _leave(node, free_bytes):
    """Fills the disk until users have so much space left. The daemon allocates space in the background. If it does so
    just after the measurement, the ballast no longer fits, so the free space is measured again."""
    def fill():
        disk = os.statvfs(node.data)
        excess = disk.f_bavail * disk.f_frsize - free_bytes
        with open(node.data / "ballast", "ab") as ballast:
            return excess <= 0 or not errno_of(os.posix_fallocate, ballast.fileno(), ballast.tell(), excess)

    until(fill, ARRIVAL_SECONDS, "the ballast fits on the disk")


@contextlib.contextmanager
def _syncing(writer, node):
    (writer / "app").mkdir()
    save(writer / "app/keys", "first")
    until(lambda: (node / "app/keys").exists(), ARRIVAL_SECONDS, "the node has the file")
    machine = Machine(node.folder / "machine", node, 1)
    try:
        machine.sync("add --yes /etc/app")
        _expect_arrival(writer, machine.serve(), "second")
        yield machine
    finally:
        machine.kill()


def _expect_arrival(writer, machine, text):
    save(writer / "app/keys", text)
    until(lambda: machine.text("app/keys") == text, ARRIVAL_SECONDS, f"'{text}' arrives")


def _expect_report_and_recovery(writer, machine):
    until(lambda: machine.node.status().get("out_of_space"), ARRIVAL_SECONDS, "a change does not fit")
    said = until(lambda: "cannot store changes" in (text := machine.sync("--timeout 1s", status=None)) and text,
                 ARRIVAL_SECONDS, "sync names the cause")
    expect("same" not in said and "not even revocations" in said, said)
    machine.sync("--timeout 1s", status=1)
    os.unlink(machine.node.data / "ballast")
    _expect_arrival(writer, machine, "last")
    until(lambda: machine.sync("", status=None).startswith("same"), ARRIVAL_SECONDS, "the report ends")
    machine.sync("")


@contextlib.contextmanager
def _observing(filesystem):
    with ObservedCluster(1) as cluster:
        cluster.add_profile("web", "/app", "/large")
        with _on_small_disk(cluster.add_observer("web", starts=False), filesystem) as observer:
            with _syncing(cluster[1], observer.ensure_running()) as machine:
                yield cluster, observer, machine


def an_observer_accepts_each_change_that_fits(_):
    with _observing(TMPFS) as (cluster, observer, machine):
        member = cluster[1]
        _leave(observer, 4 * MIB)
        cluster.add_profile("web", "/more")  # a changed profile arrives as a snapshot
        _expect_arrival(member, machine, "after a snapshot")
        _leave(observer, 512 * KIB)
        _expect_arrival(member, machine, "revoked")
        content = os.urandom(MIB)
        (member / "large").write_bytes(content)
        _expect_report_and_recovery(member, machine)
        expect((observer / "large").read_bytes() == content, "the change that did not fit has arrived intact")


def an_observer_survives_changes_that_fill_its_disk(_):
    with _observing(TMPFS) as (cluster, observer, machine):
        member, files = cluster[1], {f"large/{number}": os.urandom(200 * KIB) for number in range(100)}
        _leave(observer, 15 * MIB)
        (member / "large").mkdir()
        for name, content in files.items():
            (member / name).write_bytes(content)
        observer.wait_logged("disk_full")
        expect(len(os.listdir(observer / "large")) >= 40, "it has used most of the space")
        observer.kill()
        _leave(observer, 0)
        observer.ensure_running()
        _expect_report_and_recovery(member, machine)
        expect(all((observer / name).read_bytes() == content for name, content in files.items()), "nothing is damaged")


def an_observer_drops_its_history_before_that_fills_its_disk(_):
    with _observing(TMPFS) as (cluster, observer, machine):
        member = cluster[1]
        observer.stop()
        _leave(observer, 15 * MIB)
        for situation in ("catching up", "following"):
            for _ in range(25):
                (member / "large").write_bytes(os.urandom(MIB))
            observer.ensure_running()
            _expect_arrival(member, machine, f"revoked after {situation}")
            expect((observer / "large").read_bytes() == (member / "large").read_bytes(), "it has the last version")


def an_observer_without_room_for_a_snapshot_continues_with_changes(_):
    with _observing(TMPFS) as (cluster, observer, machine):
        member = cluster[1]
        observer.stop()
        _leave(observer, 15 * MIB)
        (member / "large").mkdir()
        for _ in range(9):
            (member / "large/0").write_bytes(os.urandom(MIB))
        save(member / "app/keys", "revoked")
        for number in range(12):
            (member / f"large/{number}").write_bytes(os.urandom(MIB))
        observer.ensure_running().wait_logged("dropping_history")
        until(lambda: load(observer / "app/keys") == "revoked", ARRIVAL_SECONDS, "the revocation arrives")
        observer.wait_logged("until this disk has at least")
        _expect_report_and_recovery(member, machine)


def an_observer_uses_the_blocks_that_users_cannot_fill(_):
    with _observing(EXT4) as (cluster, observer, machine):
        _leave(observer, 0)
        _expect_arrival(cluster[1], machine, "revoked")


def a_member_receives_each_change_that_fits(_):
    with ObservedCluster(3, starts=False) as cluster, _on_small_disk(cluster[3]) as member:
        cluster.start()
        writer = cluster[1]
        writer.etcfs("leader", "move", writer.name)
        with _syncing(writer, member) as machine:
            _leave(member, 900 * KIB)
            for _ in range(12):  # more than the first segment of the log holds
                (writer / "large").write_bytes(os.urandom(90 * KIB))
            _expect_arrival(writer, machine, "revoked")
            (writer / "large").write_bytes(os.urandom(MIB))
            _expect_report_and_recovery(writer, machine)


def root_saves_small_files_on_a_member_that_is_short_of_space(_):
    with ObservedCluster(1, starts=False) as cluster, _on_small_disk(cluster[1]) as member:
        cluster.start()
        for number in range(12):
            (member / f"{number}").write_bytes(os.urandom(MIB))
        _leave(member, 4 * MIB)
        expect(errno_of(save, member / "large", "x" * MIB), "a large file is refused")
        save(member / "sudoers", "revoked")
        expect(load(member / "sudoers") == "revoked", "a small file is saved")


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]), needs=["mkfs.ext4"])
