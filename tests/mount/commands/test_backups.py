#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A node writes backups by itself. Whatever happens to their disk, older backups stay, and the node serves."""

import calendar
import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import time
import urllib.request

from lib.cluster import Cluster, is_mounted
from lib.harness import expect, load, save, scaled, sh, until
from lib.runner import after, run

KEPT, SECONDS = 2, 30
STAMP = "etcfs-%Y-%m-%dT%H%M%SZ"
DISK_MIB = 160  # of which a quarter stays free for the node's own data
QUICK_SECONDS = 10  # to stop; a disk that hangs would take forever


class Disks(Cluster):
    """n1 has a small disk for its backups. n2 is a cluster of its own."""

    def __init__(self):
        super().__init__(2, starts=False)

    def __enter__(self):
        super().__enter__()
        node = self[1]
        self.disk, self.shared = self.folder / "disk", self.folder / "shared"
        for folder, size in ((self.disk, 3), (self.shared, DISK_MIB)):
            folder.mkdir()
            sh(f"mount -t tmpfs -o size={size}m etcfs-test '{folder}'")
        node.backups = self.disk / "backups"
        for one in self:
            one.options["initial_cluster"] = one.peer
        node.options.update(backup_dir=node.backups, backup_every="1s", backup_keep=KEPT)
        return self

    def _clean(self):
        for node in getattr(self, "nodes", []):
            node.clean()
        for folder in (self.folder / "disk", self.folder / "shared"):
            while is_mounted(folder):
                subprocess.run(["umount", "-l", folder], check=False)
        super()._clean()


def backup(node):
    return node.status()["backup"]


def made(node):
    """The number of backups that the log reports. Each was read back."""
    return load(node.log).count("backup_made")


def wait_made(node, count=1):
    wanted = made(node) + count
    until(lambda: made(node) >= wanted, SECONDS, f"{node.name} makes {count} more backups")


def names(node):
    """The finished files."""
    return sorted(path.name for path in node.backups.iterdir() if path.suffix == ".backup")


def metrics(node):
    text = load(node / ".etcfs/metrics")
    return {name: int(value) for name, value in re.findall(r"(?m)^etcfs_backup_(\w+) (\d+)$", text)}


def answers(node, path):
    with urllib.request.urlopen(node.client_url + path, timeout=scaled(10)) as answer:
        return answer.status


@contextlib.contextmanager
def fails(node, reason):
    """The block makes backups fail. This is reported everywhere, but the node serves."""
    yield
    until(lambda: reason in backup(node)["reason"], SECONDS, f"the status says: {reason}")
    until(lambda: reason in load(node.log), SECONDS, "the log says so, too")
    health = until(lambda: (text := load(node / ".etcfs/health")).startswith("healthy\n") and text, SECONDS,
                   "the node is healthy")
    expect(health.splitlines()[1].startswith("warning: ") and reason in health, f"the health is {health}")
    expect(reason in node.status()["warning"] and reason in node.etcfs("status"), "the status warns")
    found = metrics(node)
    expect(found["failing"] == 1 and found["failures_total"] > 0, f"the metrics are {found}")
    for path in ("/health", "/readyz", "/livez"):
        expect(answers(node, path) == 200, f"{path} is good")
    save(node / "file", reason)


def recovers(node):
    wait_made(node)
    until(lambda: load(node / ".etcfs/health") == "healthy\n", SECONDS, "the warning ends")


def they_come_by_themselves_and_some_are_kept(cluster):
    node = cluster[1].start().wait_ready()
    save(node / "file", "content")
    wait_made(node, KEPT + 1)
    node.stop()
    found = names(node)
    expect(len(found) == KEPT, f"{KEPT} are kept: {found}")
    expect(all(re.fullmatch(r"etcfs-[\d-]+T\d{6}Z-n1-[0-9a-f]{16}\.backup", name) for name in found), f"{found}")
    modes = {path.stat().st_mode & 0o777 for path in node.backups.iterdir()}
    expect(modes == {0o600} and node.backups.stat().st_mode & 0o777 == 0o700, "only root can read them")
    expect(node.etcfs("backup", "cat", node.backups / found[-1], "/file") == "content", "the newest one has the file")


@after(they_come_by_themselves_and_some_are_kept)
def a_restart_continues_the_interval(cluster):
    node = cluster[1]
    node.options["backup_every"] = "1h"
    newest = names(node)[-1]
    for restart in (lambda: node.start(), lambda: node.signal(signal.SIGUSR2)):
        count = load(node.log).count(" serving ")
        restart()
        until(lambda count=count: load(node.log).count(" serving ") > count, SECONDS, "the next daemon serves")
        node.wait_ready()
        status = until(lambda: (found := backup(node))["count"] and found, SECONDS, "it has found the backups")
        expect(status["count"] == KEPT and status["revision"] > 0 and status["failed"] == "", f"{status}")
        said = "etcfs-" + status["newest"][:19].replace(":", "") + "Z"
        expect(newest.startswith(said), f"the newest one is {newest}, not {said}")
        due, last = (time.mktime(time.strptime(status[name][:19], "%Y-%m-%dT%H:%M:%S")) for name in ("next", "newest"))
        expect(abs(due - last - 3600) <= 2, f"the next one comes an hour later: {status}")
    text = node.etcfs("status")
    expect(f"backups of this node: {KEPT} in {node.backups}, the newest from " in text, text)
    found = metrics(node)
    expect(found["bytes"] == status["bytes"] > 0 and found["timestamp_seconds"] > 0 and found["failing"] == 0, found)
    node.stop()
    node.options["backup_every"] = "1s"


@after(they_come_by_themselves_and_some_are_kept)
def a_full_disk_keeps_the_older_ones(cluster):
    node = cluster[1].start().wait_ready()
    wait_made(node)
    with fails(node, "not enough space"):
        for number in range(4):  # random, so that it cannot be compressed
            save(node / f"large{number}", random.Random(number).randbytes(400_000).hex())
    found, failures = names(node), metrics(node)["failures_total"]
    until(lambda: metrics(node)["failures_total"] > failures + 2, SECONDS, "it tries again")
    expect(len(found) == KEPT and names(node) == found, f"the older ones are there: {found}, then {names(node)}")
    for number in range(4):
        (node / f"large{number}").unlink()
    advice = "--backup-history=false"
    expect(advice in backup(node)["reason"], f"deleted files stay in the history, so it advises {advice}")
    node.stop()
    node.options["backup_history=false"] = True
    node.start().wait_ready()
    recovers(node)


@after(a_full_disk_keeps_the_older_ones)
def on_a_full_disk_it_helps_to_keep_fewer(cluster):
    node = cluster[1]
    node.stop()
    node.options["backup_keep"] = 100
    node.start().wait_ready()
    wait_made(node)  # with those before it, several small ones are the oldest
    with fails(node, "set --backup-keep to"):
        (node / "large").write_bytes(random.Random(0).randbytes(800_000))
    keep = int(re.search(r"--backup-keep to (\d+)", backup(node)["reason"])[1])
    expect(keep == 2, f"the disk has room for three large ones, so two can be kept: {backup(node)}")
    node.stop()
    node.options["backup_keep"] = keep
    node.start().wait_ready()
    wait_made(node, keep)
    recovers(node)
    (node / "large").unlink()
    node.stop()
    node.options["backup_keep"] = KEPT
    node.start().wait_ready()
    wait_made(node)


def a_disk_that_cannot_be_used_is_reported(cluster):
    node, disk = cluster[1], cluster.disk
    wait_made(node.ensure_running())
    with fails(node, "Read-only file system"):
        sh(f"mount -o remount,ro '{disk}'")
    sh(f"mount -o remount,rw '{disk}'")
    recovers(node)
    with fails(node, f"their disk is not mounted at {disk}"):
        until(lambda: subprocess.run(["umount", disk], check=False, stderr=subprocess.DEVNULL).returncode == 0,
              SECONDS, "the disk can be unmounted between two backups")
    expect(not any(disk.iterdir()), "nothing was written to the disk below")
    sh(f"mount -t tmpfs -o size=3m etcfs-test '{disk}'")
    recovers(node)
    expect("backups_gone" in load(node.log), "the log says that the older ones are gone")


def the_disk_of_the_data_keeps_free_space(cluster):
    node, disk = cluster[1], cluster.shared
    wait_made(node.ensure_running())
    node.stop()
    expect(len(list(node.backups.iterdir())) == len(names(node)), "no unfinished file is left")
    node.data, node.backups = disk / "data", disk / "backups"
    node.options.update(data_dir=node.data, backup_dir=node.backups)
    with open(disk / "ballast", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, DISK_MIB * 3 // 4 << 20)
    node.start().wait_ready()
    with fails(node, "stay free for this node's own data"):
        pass
    os.unlink(disk / "ballast")
    recovers(node)


def they_can_be_encrypted(cluster):
    """On a busy machine the key takes longer than the interval, so the health may warn that one is late."""
    node, passphrase = cluster[1], cluster.folder / "passphrase"
    save(passphrase, "correct horse\n")
    node.ensure_stopped()
    said = sh(f"{' '.join(node.command())} --backup-passphrase-file <(echo secret)", status=None)
    expect("is a pipe, which cannot be read again on a reload" in said, said)
    node.options["backup_passphrase_file"] = passphrase
    node.start().wait_ready()
    wait_made(node)
    newest = shutil.copy(node.backups / names(node)[-1], cluster.folder)  # the node soon removes it
    node.etcfs("backup", "check", newest, status=1)
    node.etcfs("backup", "check", "--passphrase-file", passphrase, newest)


@after(they_can_be_encrypted)
def only_what_the_passphrase_opens_counts(cluster):
    """Somebody who can write to the disk adds files that are newer than all backups."""
    node = cluster[1]
    node.etcfs("backup", cluster.folder / "plain")
    wait_made(node, KEPT)
    node.stop()
    newest = names(node)[-1]
    second = max(int(time.time()), calendar.timegm(time.strptime(newest[:24], STAMP)) + KEPT + 1)
    planted = [time.strftime(STAMP, time.gmtime(second - age)) + newest[24:] for age in range(KEPT + 1)]
    for name in planted[:KEPT]:
        shutil.copy(cluster.folder / "plain", node.backups / name)
    until(lambda: time.time() > second + 1, SECONDS, "they are not from the future")
    node.options.update(backup_every="30s")
    node.start().wait_ready()
    until(lambda: "backups_not_encrypted" in load(node.log), SECONDS, "the log names them")
    until(lambda: backup(node)["count"] == KEPT and backup(node)["revision"] != 0, SECONDS, "they are not counted")
    node.stop()
    save(node.backups / planted[KEPT], "This file is an encrypted backup of etcfs.\n")
    node.start().wait_ready()
    until(lambda: "backup_refused" in load(node.log), SECONDS, "a forged head is found")
    wait_made(node)
    expect(not set(planted[:KEPT]) & set(names(node)) and len(names(node)) == KEPT, f"plain ones go: {names(node)}")
    node.options.update(backup_every="1s")


def a_disk_that_hangs_holds_up_nobody(cluster):
    """The directory is in the mount of another daemon, which is stopped."""
    node, server = cluster[1], cluster[2].start().wait_ready()
    node.ensure_stopped()
    node.backups = server / "backups"
    node.options.update(backup_dir=node.backups, backup_passphrase_file=None)
    node.prefix = [*node.prefix, "env", "ASAN_OPTIONS=detect_leaks=0"]  # it would wait to stop the hanging thread
    node.start().wait_ready()
    wait_made(node)
    for number, served in ((signal.SIGUSR2, True), (signal.SIGTERM, False)):
        server.signal(signal.SIGSTOP)
        until(lambda: _is_in_a_call(node), SECONDS, "a call to the directory waits")
        begun, count = time.monotonic(), load(node.log).count(" serving ")
        node.signal(number)
        if served:
            until(lambda count=count: load(node.log).count(" serving ") > count, QUICK_SECONDS, "the next one serves")
            server.signal(signal.SIGCONT)
            wait_made(node)
        else:
            expect(node.process.wait(scaled(QUICK_SECONDS)) == 0, "the node has stopped")
            server.signal(signal.SIGCONT)
        print(f"       {signal.Signals(number).name}: {time.monotonic() - begun:.1f} s")


def _is_in_a_call(node):
    """Whether the thread for the disk waits for something else than work (futex, 202)."""
    for task in os.scandir(f"/proc/{node.process.pid}/task"):
        with contextlib.suppress(OSError):
            if load(f"{task.path}/comm") == "etcfs-backup-io\n":
                call = load(f"{task.path}/syscall").split()[0]
                return call not in ("202", "running")
    return False


if __name__ == "__main__":
    run(Disks(), they_come_by_themselves_and_some_are_kept, a_restart_continues_the_interval,
        a_full_disk_keeps_the_older_ones, on_a_full_disk_it_helps_to_keep_fewer, a_disk_that_cannot_be_used_is_reported,
        the_disk_of_the_data_keeps_free_space, they_can_be_encrypted, only_what_the_passphrase_opens_counts,
        a_disk_that_hangs_holds_up_nobody,
        essential=[they_come_by_themselves_and_some_are_kept, a_restart_continues_the_interval])
