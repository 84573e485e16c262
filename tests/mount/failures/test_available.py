#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""By default, a node that cannot confirm its reads serves its last state, read-only, and says so."""

import contextlib
import errno
import fcntl
import os
import signal
import subprocess
import time

from lib.cluster import Cluster, is_mounted
from lib.faults import findings, wait_ended, wait_finding
from lib.harness import BUILDDIR, Worker, errno_of, expect, load, save, scaled, sh, try_close, until
from lib.metrics import Metrics
from lib.recorder import Recorder
from lib.restarts import restart
from lib.runner import Group, run_groups
from test_full_disk import SmallDisk, stall_the_log, text_of, wait_until_full

SECONDS = 30
OUTAGE_SECONDS = 3  # three election timeouts
SINCE = "etcfs_mount_stale_since_seconds"


def _wait_current(*nodes):
    for node in nodes:
        until(lambda node=node: load(node / ".etcfs/health") == "healthy\n", SECONDS, f"{node.name} is current")


@contextlib.contextmanager
def _others_frozen(cluster, survivor):
    others = [node for node in cluster.running if node is not survivor]
    cluster.wait_applied()
    for node in others:
        node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for node in others:
            node.signal(signal.SIGCONT)
    _wait_current(*cluster.running)


def _wait_outage(node):
    until(lambda: Metrics(node).value(SINCE), SECONDS, f"{node.name} serves its last state")


def _expect_error(error, action, *arguments):
    got = errno_of(action, *arguments)
    expect(got == error, f"{action.__name__}{arguments}: {errno.errorcode.get(got)}, not {errno.errorcode[error]}")


def a_program_reads_and_watches_through_an_outage(cluster):
    node, other = cluster.followers()
    os.mkdir(other / "app")
    save(other / "app/file", "one")
    recorder = Recorder({}, node / "app")
    reader = Worker(lambda: expect(load(node / "app/file") == "one" and os.listdir(node / "app") == ["file"], "read"))
    began, ends = int(time.time()), node.logged(" reads_current ")
    with _others_frozen(cluster, node):
        expect("last state" in wait_finding(node, "stale_reads", node.name), "health reports the outage")
        expect(began <= Metrics(node).value(SINCE) <= time.time(), "the metric says since when")
        expect("last state, read-only, since" in load(node / ".etcfs/health"), "so does the health file")
        node.wait_logged(" reads_stale ")
        until(lambda: not node.status()["has_quorum"], SECONDS, "the node misses its leader")
        said = node.etcfs("status", status=1)
        expect("the mount is still readable" in said and "--local" not in said, said)
        node.etcfs("get", "/app/file", status=1)
        expect(load(node / "app/file") == "one", "only the mount falls back")
    reader.stop()
    save(other / "app/file", "two, and longer")
    expect(os.stat(node / "app/file").st_size == 15, "the kernel has cached nothing of the last state")
    recorder.end(other / "app")
    node.wait_logged(" reads_current ", ends)
    wait_ended(node, "stale_reads")


def whatever_needs_the_cluster_still_fails(cluster):
    node = cluster[1]
    for name in ("plain", "locked", "expiring", "begun"):
        save(node / name, name)
    os.setxattr(node / "expiring", "user.etcfs.ttl", b"1h")
    locked, expiring = os.open(node / "locked", os.O_RDONLY), os.open(node / "expiring", os.O_RDONLY)
    writer, begun = os.open(node / "plain", os.O_WRONLY), os.open(node / "begun", os.O_WRONLY | os.O_TRUNC)
    os.write(begun, b"begun, ")
    os.fsync(begun)
    fcntl.flock(locked, fcntl.LOCK_EX)
    with _others_frozen(cluster, node):
        _wait_outage(node)  # nobody has read, so the node has found out by itself
        for call in ((save, node / "plain", "x"), (save, node / "new", "x"),
                     (os.unlink, node / "plain"), (os.rename, node / "plain", node / "new"), (os.mkdir, node / "new"),
                     (os.chmod, node / "plain", 0o600)):
            _expect_error(errno.EROFS, *call)
        for call in ((os.read, locked, 9), (os.read, expiring, 9), (os.open, node / "expiring", os.O_PATH)):
            _expect_error(errno.EIO, *call)
        _expect_error(errno.ENOLCK, fcntl.flock, writer, fcntl.LOCK_EX)
        os.write(writer, b"x")
        _expect_error(errno.EROFS, os.close, writer)
        expect(load(node / "locked") == "locked", "a descriptor without the lock can read")
        os.write(begun, b"finished")
    os.close(begun)
    for fd in (locked, expiring):
        try_close(fd)
    expect(load(cluster[2] / "begun") == "begun, finished", "a save that spans the outage is complete")
    expect(load(cluster[2] / "plain") == "plain" and not (cluster[2] / "new").exists(), "nothing else has changed")


def an_election_is_no_outage(cluster):
    leader, followers = cluster.leader(), cluster.followers()
    save(leader / "elected", "x")
    before = [node.logged(" reads_stale ") for node in followers]
    readers = [Worker(lambda node=node: load(node / "elected")) for node in followers]
    leader.kill()
    save(followers[0] / "elected", "y")
    expect(load(followers[1] / "elected") == "y", "reads are current")
    for reader in readers:
        reader.stop()
    expect([node.logged(" reads_stale ") for node in followers] == before, "no node has fallen back")
    _wait_current(leader.ensure_running())


def a_paused_daemon_tries_again_first(cluster):
    leader, (node, other) = cluster.leader(), cluster.followers()
    save(leader / "paused", "old")
    before = node.logged(" reads_stale ")
    for peer in (leader, other):
        peer.signal(signal.SIGSTOP)
    reader = Worker(lambda: load(node / "paused"))
    until(lambda: Metrics(node).value("etcfs_reads_waiting") > 1, SECONDS, "the read waits, not only the health check")
    node.signal(signal.SIGSTOP)
    time.sleep(OUTAGE_SECONDS + 1)  # the pause itself
    node.signal(signal.SIGCONT)
    node.status()
    for peer in (leader, other):
        peer.signal(signal.SIGCONT)
    reader.stop()
    _wait_current(*cluster)
    expect(node.logged(" reads_stale ") == before, "the pause did not count as an outage")


def a_node_boots_without_a_quorum(cluster):
    node = cluster[1]
    save(node / "booted", "x")
    node.options["copy_to"] = node.folder / "copy"
    node.stop()
    node.ensure_running()
    until((node.folder / "copy/files/booted").exists, SECONDS, "there is a local copy")
    with _others_frozen(cluster, node):
        node.kill()
        starts = node.logged(" ready ")
        node.start().wait_logged(" ready ", starts)
        expect(load(node / "booted") == "x" and (node / ".etcfs").exists(), "services find the mount, not the copy")


def a_reload_switches_the_mode_during_an_outage(cluster):
    node = cluster[2]
    os.mkdir(node / "switched")
    node.stop()
    settings = node.folder / "etcfsd.conf"
    save(settings, "reads = linearizable\n")
    node.options.update(reads=None, config_file=settings, read_timeout="2s")
    recorder = Recorder({}, node.ensure_running() / "switched")
    with _others_frozen(cluster, node):
        until(lambda: errno_of(os.listdir, node / "switched") == errno.EIO, SECONDS, "reads fail")
        for mode, error in (("available", 0), ("linearizable", errno.EIO), ("available", 0)):
            save(settings, f"reads = {mode}\ntakeover-timeout = {'10s' if error else '30s'}\n")
            restart(node)
            expect(errno_of(os.listdir, node / "switched") == error, f"the mode is {mode}")
    recorder.end(cluster[1] / "switched")


def _expect_no_fallback(node):
    until(lambda: is_mounted(node.mount), SECONDS, "the node has mounted")
    # A thread whose read has just failed would not wait again, so each attempt needs a new process.
    expect("Input/output error" in sh(f"cat '{node / 'file'}'", status=1), "reads fail")
    expect(not findings(node, "stale_reads"), "the node does not claim to serve a last state")


def a_new_or_damaged_node_has_no_last_state(cluster):
    node = cluster[1]
    _expect_no_fallback(node.start())
    cluster.start()
    save(node / "file", "x")
    node.stop()
    for segment in node.data.glob("log/*.log"):
        segment.unlink()
    cluster.kill_all()
    _expect_no_fallback(node.start())
    expect("damaged" in load(node / ".etcfs/health"), "the node knows that it is damaged")


def a_node_that_was_left_behind_stops_serving(cluster):
    survivor, node = cluster
    save(node / "file", "x")
    node.stop()
    until(lambda: not survivor.status()["has_quorum"], SECONDS, "the survivor has no quorum")
    until(lambda: not survivor.members()[node.name]["reachable"], SECONDS, "the survivor misses its peer")
    survivor.etcfs("recover", "--yes", "--rolled-back", "no")
    node.start()
    until(lambda: is_mounted(node.mount) and "new cluster" in load(node / ".etcfs/health"), SECONDS, "it finds out")
    until(lambda: not Metrics(node).value(SINCE), SECONDS, "the node serves no last state")
    _expect_no_fallback(node)
    survivor.kill()
    until(lambda: "new cluster" not in load(node / ".etcfs/health"), SECONDS, "its peer is merely unreachable")
    _expect_no_fallback(node)


def a_full_disk_is_an_outage(cluster):
    node = cluster[1]
    cluster.start()
    save(node / "kept", "kept")
    stall_the_log(cluster, node)
    expect(load(node / "kept") == "kept", "the node can be read")
    wait_finding(cluster[2], "stale_reads", node.name)
    os.remove(node.data / "ballast")
    _wait_current(node)
    expect(load(node / "19") == text_of(19), "with free space, reads are current again")


def a_full_disk_does_not_delay_a_reload(cluster):
    node, loaded = cluster[1], cluster.folder / "loaded"
    cluster.start()
    save(node / "keys", "one")
    save(loaded, "")
    with subprocess.Popen([BUILDDIR / "etcfs", "--data-dir", node.data, "watch", "--exec",
                           f"cat {node.mount}/keys >{loaded}", "/keys"], stdin=subprocess.DEVNULL) as watcher:
        try:
            until(lambda: load(loaded) == "one", SECONDS, "the command runs at the start")
            disk = os.statvfs(node.data)
            sh(f"fallocate -l {disk.f_bavail * disk.f_frsize - (10 << 20)} {node.data}/ballast")
            wait_until_full(node)
            until(lambda: cluster.leader() is not node, SECONDS, "a node with room leads")
            save(cluster[2] / "keys", "two")
            until(lambda: load(loaded) == "two", SECONDS, "it runs while small changes still fit")
            watcher.send_signal(signal.SIGSTOP)
            save(cluster[2] / "keys", "three")
            expect(load(node / "keys") == "three", "the change has arrived")
            stall_the_log(cluster, node)
            _wait_outage(node)
            watcher.send_signal(signal.SIGCONT)
            until(lambda: load(loaded) == "three", SECONDS, "it runs for the last change before an outage")
        finally:
            watcher.kill()
    os.remove(node.data / "ballast")
    _wait_current(node)


class _OldKernel(Cluster):
    def start(self):
        self[1].program = BUILDDIR / "tests/mount/faulty"
        self[1].prefix = ["env", "FAULTY_OLD_KERNEL=yes", *self[1].prefix]
        super().start()


if __name__ == "__main__":
    OPTIONS = {"write_timeout": f"{scaled(5):.0f}s"}
    run_groups(
        Group(Cluster(3, **OPTIONS), a_program_reads_and_watches_through_an_outage,
              whatever_needs_the_cluster_still_fails, an_election_is_no_outage, a_paused_daemon_tries_again_first,
              a_node_boots_without_a_quorum, a_reload_switches_the_mode_during_an_outage),
        Group(_OldKernel(2, **OPTIONS), whatever_needs_the_cluster_still_fails, label="old-kernel"),
        Group(Cluster(3, starts=False, **OPTIONS), a_new_or_damaged_node_has_no_last_state),
        Group(Cluster(2, **OPTIONS), a_node_that_was_left_behind_stops_serving),
        Group(SmallDisk(3), a_full_disk_does_not_delay_a_reload),
        Group(SmallDisk(3), a_full_disk_is_an_outage), essential=[a_program_reads_and_watches_through_an_outage])
