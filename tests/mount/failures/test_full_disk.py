#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The disk of a node is full. Saves fail, and this is reported. The node goes on, starts again, and can be read. With
free space again, all data is there."""

import contextlib
import errno
import os
import random
import re
import signal
import subprocess
import time

from lib.cluster import Cluster, is_mounted
from lib.harness import errno_of, expect, load, save, scaled, sh, until
from lib.manager import Manager
from lib.runner import run

DISK_MIB, MORE_MIB = 60, 640
FILE_BYTES = 700_000
FLUSH_SECONDS = 6  # a node that knows that its disk is full tries a flush within this time, and does not say so
FILES_MAX = 400
NEW_DISK_KIB, RESTORE_DISK_KIB = 1152, 96  # enough for all that a start writes before it creates the store
SNAPSHOT_FILES, SNAPSHOT_DISK_MIB = 45, 32  # the disk has the 16 MiB that a node needs otherwise
QUIET_SECONDS, LINES_MAX = 2, 6


class SmallDisk(Cluster):
    """The data directory of the first node is a small filesystem."""

    def __init__(self, count):
        super().__init__(count, starts=False)

    def __enter__(self):
        super().__enter__()
        self[1].data.mkdir()
        sh(f"mount -t tmpfs -o size={DISK_MIB}m etcfs-test '{self[1].data}'")
        return self

    def _clean(self):
        for node in getattr(self, "nodes", []):
            node.clean()
            if is_mounted(node.data):
                subprocess.run(["umount", "-l", node.data], check=False)
        super()._clean()


def fill_to_the_last_byte(node):
    with open(node.data / "ballast", "ab", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(b"x" * 65536)


def wait_until_full(node):
    until(lambda: "data directory's disk is full" in load(node / ".etcfs/health"), 30,
          "the health file says which disk is full")


def text_of(number):
    return random.Random(number).randbytes(FILE_BYTES // 2).hex()  # random, so that the store cannot compress it


def expect_saved(node, count):
    for number in range(count):
        expect(load(node / f"{number}") == text_of(number), f"{number} has its saved content")


def stall_the_log(cluster, node):
    """Fills the node's disk, and saves more than its log has room for."""
    fill_to_the_last_byte(node)
    until(lambda: cluster.leader() is not node, 30, "a node with room leads")
    for number in range(20):
        save(cluster[2] / f"{number}", text_of(number))


def a_full_disk_loses_nothing(_):
    with SmallDisk(1) as cluster:
        node = cluster[1].start().wait_ready()
        (node.data / "replaced/7").mkdir(parents=True)
        save(node.data / "replaced/7/1", "the only copy")
        count = next(number for number in range(FILES_MAX) if errno_of(save, node / f"{number}", text_of(number)))
        fill_to_the_last_byte(node)
        errors = [errno_of(save, node / "more", text_of(number)) for number in range(30)]
        expect(set(errors) - {0} == {errno.ENOSPC}, f"the errors are {errors}")
        expect_saved(node, count)
        os.unlink(node / f"{count - 1}")
        node.wait_logged(f"disk_full path={node.data}")
        expect(load(node.data / "replaced/7/1") == "the only copy", "the files that a repair has saved are kept")
        sh(f"mount -o remount,size={MORE_MIB}m '{node.data}'")
        save(node / "after", text_of(0))
        node.kill()
        node.start().wait_ready()
        expect_saved(node, count - 1)


def a_node_frees_the_disk_that_it_has_filled(_):
    with SmallDisk(1) as cluster:
        node, count = cluster[1].start().wait_ready(), 0
        for _ in range(2):  # a flush and a trim make room once more
            while errno_of(save, node / f"{count}", text_of(count)) == 0:
                count += 1
            time.sleep(FLUSH_SECONDS)
        for number in range(3, count):
            os.unlink(node / f"{number}")
        node.etcfs("compact", "--yes")
        until(lambda: load(node / ".etcfs/health") == "healthy\n", 30, "the disk has room again")
        save(node / "after", text_of(0))
        expect_saved(node, 3)


def a_replay_that_does_not_fit_stays_in_memory(_):
    with SmallDisk(1) as cluster:
        node = cluster[1].start().wait_ready()
        for number in range(16):  # more than the reserve, and less than a flush waits for
            save(node / f"{number}", text_of(number))
        node.kill()
        node.options["memory"] = "8MiB"  # now it is more than a replay may leave in memory
        for ends in (node.kill, node.stop):
            fill_to_the_last_byte(node)
            node.start().wait_ready()
            wait_until_full(node)
            time.sleep(FLUSH_SECONDS)
            expect_saved(node, 16)
            ends()


def a_follower_waits_for_room(_):
    with SmallDisk(3) as cluster:
        node = cluster[1]
        node.options["reads"] = "local"
        cluster.start()
        save(node / "kept", "kept")
        stall_the_log(cluster, node)
        begins = 0
        for _ in range(2):
            until(lambda: "disk_stalled" in load(node.log)[begins:], 30, "the log waits for a segment")
            wait_until_full(node)
            expect(load(node / "kept") == "kept", "the node can be read")
            begins = len(load(node.log))
            node.kill()
            node.start()
            until(lambda: os.path.exists(node / "kept"), 30, "the node starts")
        os.remove(node.data / "ballast")
        until(lambda: load(node / ".etcfs/health") == "healthy\n" and os.path.exists(node / "19"), 30, "it catches up")
        expect_saved(node, 20)


def a_reload_on_a_full_disk_leaves_the_daemon_running(_):
    with SmallDisk(3) as cluster:
        node, reload = cluster[1], " ".join([*cluster[1].command(), "--reload"])
        cluster.start()
        save(node / "kept", "kept")
        with open(node / "kept", encoding="ascii") as kept:
            stall_the_log(cluster, node)
            expect("is full" in sh(reload, status=2), "the reload says why it is refused")
            node.signal(signal.SIGUSR2)
            node.wait_logged("successor_refused")
            sh(f"mount -o remount,size={MORE_MIB}m '{node.data}'")
            expect_saved(node.wait_ready(), 20)
            sh(reload)
            expect(kept.read() == "kept", "the file is still open")


def a_restart_on_a_full_disk_keeps_the_mount(_):
    with SmallDisk(3) as cluster:
        node, manager = cluster[1], Manager(cluster.folder)
        cluster.start()
        save(node / "kept", "kept")
        node.stop()
        starts = node.logged(" ready ")
        manager.start(node)
        node.wait_logged(" ready ", starts)
        directory = os.open(node.mount, os.O_PATH)
        stalls = node.logged("disk_stalled")
        stall_the_log(cluster, node)
        for _ in range(2):
            node.wait_logged("disk_stalled", stalls)
            node.signal(signal.SIGUSR1)
            expect(node.process.wait(scaled(30)) == 0, "the daemon gives up its write, and exits with status 0")
            until(lambda: len(manager.kept) == 2, 30, "the service manager has the mount")
            stalls = node.logged("disk_stalled")
            manager.start(node)
            expect(load(f"/proc/self/fd/{directory}/kept") == "kept", "the open directory still works")
        os.close(directory)
        sh(f"mount -o remount,size={MORE_MIB}m '{node.data}'")
        until(lambda: load(node / ".etcfs/health") == "healthy\n" and os.path.exists(node / "19"), 30, "it catches up")
        expect_saved(node, 20)


def a_node_starts_on_a_disk_without_a_free_byte(cluster):
    node, ballast = cluster[1], cluster[1].data / "ballast"
    node.start()
    node.wait_ready()
    save(node / "kept", "kept")
    node.kill()
    for _ in range(5):  # every start must find the space that it needs
        fill_to_the_last_byte(node)
        begins, reports = len(node.log.read_text().splitlines()), node.logged("disk_full")
        node.start().wait_ready()
        expect(load(node / "kept") == "kept", "files can be read")
        wait_until_full(node)
        node.wait_logged("disk_full", reports)
        time.sleep(QUIET_SECONDS)
        lines = node.log.read_text().splitlines()[begins:]
        said = [line for line in lines if "disk_full" in line or "No space" in line]
        expect(1 <= len(said) <= LINES_MAX and str(node.data) in said[0],
               "the log says so, but does not repeat it all the time:\n" + "\n".join(said))
        node.kill()
    os.remove(ballast)
    node.start().wait_ready()
    save(node / "kept", "changed")
    until(lambda: load(node / ".etcfs/health") == "healthy\n", 30, "with free space the node is healthy")
    node.stop()


def start_after_refusal(node, disk_kib):
    sh(f"mount -o remount,size={disk_kib}k '{node.data}'")
    status = node.start().process.wait(scaled(30))
    expect(status > 0 and "free 8 MiB on this disk" in load(node.log), f"status {status}:\n{node.log_tail()}")
    sh(f"mount -o remount,size={disk_kib + 8 * 1024}k '{node.data}'")
    return node.start().wait_ready()


def a_first_start_and_a_restore_ask_for_room(_):
    with SmallDisk(1) as first, SmallDisk(1) as second:
        node = start_after_refusal(first[1], NEW_DISK_KIB)
        save(node / "kept", "kept")
        backup = second[1].options["restore"] = node.log.with_name("backup")
        node.etcfs("backup", backup)
        expect(load(start_after_refusal(second[1], RESTORE_DISK_KIB) / "kept") == "kept", "the file is restored")


def a_snapshot_that_does_not_fit_asks_for_room(_):
    with SmallDisk(2) as cluster:
        node, first = cluster
        node.options.update(initial_cluster=None, join=first.peer_url, listen_peer_urls=node.peer_url)
        first.options.update(initial_cluster=first.peer, snapshot_count=10)
        first.start().wait_ready()
        for number in range(SNAPSHOT_FILES):
            save(first / f"{number}", text_of(number))
        until(lambda: int(first.members()[first.name]["first_index"]) > 1, 60, "the log is trimmed")
        sh(f"mount -o remount,size={SNAPSHOT_DISK_MIB}m '{node.data}'")
        node.start()
        asked = until(lambda: re.search(r"a snapshot does not fit.*free (\d+) MiB", load(node.log)), 30, "it asks")
        until(lambda: is_mounted(node.mount), 30, "the node has mounted")
        wait_until_full(node)
        sh(f"mount -o remount,size={SNAPSHOT_DISK_MIB + int(asked[1])}m '{node.data}'")
        expect_saved(node.wait_ready(), SNAPSHOT_FILES)


if __name__ == "__main__":
    run(SmallDisk(1), a_node_starts_on_a_disk_without_a_free_byte, a_full_disk_loses_nothing,
        a_node_frees_the_disk_that_it_has_filled, a_replay_that_does_not_fit_stays_in_memory, a_follower_waits_for_room,
        a_reload_on_a_full_disk_leaves_the_daemon_running, a_restart_on_a_full_disk_keeps_the_mount,
        a_first_start_and_a_restore_ask_for_room, a_snapshot_that_does_not_fit_asks_for_room)
