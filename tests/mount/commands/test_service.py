#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The daemon as a service: start, readiness, stop, and restarts under load."""

import errno
import os
import shutil
import signal
import socket
import subprocess
import urllib.error
import urllib.request

from lib.cluster import STOP_SECONDS, Cluster, is_mounted
from lib.harness import BUILDDIR, errno_of, expect, load, save, scaled, sh, until
from lib.ledger import Ledger
from lib.runner import run


class Services(Cluster):
    """Three nodes that each case starts itself, with a socket that receives the messages to systemd."""

    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        self.notified = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.notified.bind(str(self.folder / "notify"))
        self.notified.settimeout(scaled(30))
        return self

    def start_service(self, node):
        """Starts the node as systemd does, with the socket for its messages."""
        os.environ["NOTIFY_SOCKET"] = str(self.folder / "notify")
        try:
            return node.start()
        finally:
            del os.environ["NOTIFY_SOCKET"]

    def told_until(self, word):
        """The messages up to the first one that contains this word."""
        told = []
        while not told or word not in told[-1]:
            told.append(self.notified.recv(4096).decode())
        return told


def a_node_without_a_quorum_waits_for_the_others(cluster):
    n1, n2 = cluster[1], cluster[2]
    usual = dict(n1.options)
    n1.options.update(read_timeout="1s", write_timeout="1s")
    try:
        n1.start()
        until(lambda: is_mounted(n1.mount), 30, "n1 mounts alone")
        expect(errno_of(os.listdir, n1.mount) == errno.EIO, "a read fails without a quorum")
        expect("quorum" in load(n1 / ".etcfs/health").lower(), "the health file gives the reason")
        n1.stop()
    finally:
        n1.options = usual
    n1.start()
    n2.start().wait_ready()
    n1.wait_ready()
    save(n1 / "first", "first")
    expect(load(n2 / "first") == "first", "two of three are a quorum")
    cluster.start()


def systemd_gets_notified_of_readiness_and_stop(cluster):
    n3 = cluster[3]
    cluster.start()
    n3.stop()
    cluster.start_service(n3)
    cluster.told_until("READY=1")
    expect(is_mounted(n3.mount), "ready means mounted")
    expect(errno_of(os.stat, n3 / "no such name") == errno.ENOENT, "ready means that the mount answers")
    n3.stop()
    expect(cluster.told_until("STOPPING=1") == ["STOPPING=1"], "STOPPING=1")
    expect(errno_of(save, n3.mount / "below", "x") == errno.EPERM,
           "while the node is stopped, nobody can save in the directory below the mount")
    expect(os.stat(n3.mount).st_mode & 0o7777 == 0, "and users do not take it for an empty configuration")
    n3.start().wait_ready()


def a_service_without_a_quorum_is_not_ready_and_reports_why(cluster):
    """With linearizable reads, other services that wait for the mount must not start and fail. In the other modes, a
    node is ready alone if it has data. A node that restarts in place is ready, too."""
    n1, n2, n3 = cluster
    cluster.start()
    for node in cluster:
        node.stop()
    n1.options["reads"] = "linearizable"
    cluster.start_service(n1)
    told = cluster.told_until("STATUS=") + cluster.told_until("STATUS=")
    expect(all("no quorum" in text and "EXTEND_TIMEOUT_USEC=" in text for text in told),
           f"the messages must repeat the reason: {told}")
    expect("quorum" in load(n1 / ".etcfs/health"), "the mount exists")
    n2.start()
    expect(not any("READY=1" in text for text in cluster.told_until("READY=1")[:-1]), "READY=1 is sent once")
    save(n1 / "ready", "ready")
    n2.kill()
    n1.signal(signal.SIGUSR2)
    cluster.told_until("RELOADING=1")
    cluster.told_until("EXTEND_TIMEOUT_USEC=92000000")
    expect(not any("quorum" in text for text in cluster.told_until("READY=1")), "a reload does not wait for a quorum")
    n1.kill()
    del n1.options["reads"]
    cluster.start_service(n1)
    cluster.told_until("READY=1")
    expect(load(n1 / "ready") == "ready", "by default, a node shows its last state")
    n1.kill()
    n1.options["reads"] = "local"
    try:
        cluster.start_service(n1)
        expect(not any("quorum" in text for text in cluster.told_until("READY=1")),
               "a node with local reads does not wait for a quorum")
        expect(load(n1 / "ready") == "ready", "a node with local reads shows its data")
        n1.stop()
        cluster.told_until("STOPPING=1")
    finally:
        del n1.options["reads"]
    cluster.start()


def a_stop_saves_open_files(cluster):
    n1, n2 = cluster[1], cluster[2]
    cluster.start()
    fd = os.open(n2 / "unfinished", os.O_WRONLY | os.O_CREAT)
    os.write(fd, b"written before the stop")
    n2.signal(signal.SIGTERM)
    until(lambda: os.path.exists(n1 / "unfinished") and load(n1 / "unfinished") != "", 20,
          "n1 has the file that was open during the stop")
    expect(load(n1 / "unfinished") == "written before the stop", "the file has all its data")
    errno_of(os.close, fd)  # the mount is gone
    expect(n2.process.wait(scaled(STOP_SECONDS)) == 0, "the stop is clean")
    n2.start().wait_ready()


def a_leader_hands_leadership_over_before_it_stops(cluster):
    cluster.start()

    def hands_over():
        leader = cluster.leader()
        fd = os.open(leader / "last words", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        os.write(fd, leader.name.encode())
        leader.stop()
        errno_of(os.close, fd)  # the mount is gone
        expect(load(cluster.running[0] / "last words") == leader.name, "data of open files is committed")
        handed_over = "handed_over" in leader.log_tail()
        leader.start().wait_ready()
        return handed_over

    until(hands_over, 60, "a stopping leader hands over within an election timeout, unless the machine is too busy")


def an_umount_from_outside_ends_the_daemon_cleanly(cluster):
    n3 = cluster[3]
    cluster.start()
    save(n3 / "before", "x")
    sh(f"umount '{n3.mount}'")
    expect(n3.process.wait(scaled(STOP_SECONDS)) == 0, f"the daemon ended with status {n3.process.returncode}")
    n3.start().wait_ready()
    expect(load(n3 / "before") == "x", "the daemon can start again")


def a_rolling_restart_loses_nothing(cluster):
    cluster.start()
    for node in cluster:
        with Ledger([other for other in cluster if other is not node], f"without-{node.name}") as ledger:
            ledger.wait_saves(30, until)
            node.stop()
            ledger.wait_saves(30, until)
            node.start().wait_ready()
            ledger.wait_saves(30, until)
        print(f"       {node.name}: {ledger.summary()}")
        ledger.check(cluster)


def _answers(url):
    try:
        with urllib.request.urlopen(url, timeout=scaled(10)):
            return True
    except urllib.error.HTTPError:
        return False


def health_and_version_are_served_over_http(cluster):
    cluster.start()
    for node in cluster:
        # A new node is healthy only once the cluster knows its URLs.
        until(lambda node=node: _answers(f"{node.client_url}/health"), 30, f"{node.name} is healthy")
        for path, text in (("health", "true"), ("version", "etcfs"), ("metrics", "has_leader"), ("readyz", "ok")):
            with urllib.request.urlopen(f"{node.client_url}/{path}", timeout=scaled(10)) as answer:
                body = answer.read().decode()
            expect(text in body, f"{node.name}/{path} says {body[:200]}")


def flags_come_from_the_environment_and_a_file_too(cluster):
    n1 = cluster[1]
    cluster.start()
    save(n1 / "first", "first")
    n1.stop()
    file = cluster.folder / "etcfs.conf"
    save(file, "# a comment\nread-timeout = 2s\nwrite-timeout: 3s\n")
    command = n1.command(mount=None, config_file=file, read_timeout=None, write_timeout=None)
    with open(n1.log, "a", encoding="utf-8") as log:
        n1.process = subprocess.Popen(command, stdout=log, stderr=log, env={**os.environ, "ETCFS_MOUNT": str(n1.mount)})
    n1.wait_ready()
    expect(load(n1 / "first") == "first", "the daemon uses the mount from the environment")


def others_can_read_nothing_that_the_daemon_stores(_):
    before = os.umask(0)
    try:
        with Cluster(1, starts=False) as alone:
            node = alone[1]
            node.options["audit_log"] = node.folder / "audit"
            alone.start()
            save(node / "secret", "x" * 100_000)
            found = [node.data, node.folder / "audit", *node.data.rglob("*")]
            expect(len(found) > 10, f"the daemon has stored {found}")
            for path in found:
                mode = path.stat().st_mode
                expect(mode & 0o077 == 0, f"{path} has mode {mode:o}")
    finally:
        os.umask(before)


def a_program_that_cannot_continue_is_refused(_):
    """A broken one, and one that is too old for the cluster."""
    with Cluster(1, starts=False) as alone:
        node = alone[1]
        node.program = node.folder / "etcfsd"
        shutil.copy(BUILDDIR / "etcfsd", node.program)
        alone.start()
        version = until(lambda: node.status()["cluster_version"], 30, "there is a version")
        save(node / "file", "kept")
        for name, text in (("broken", "exit 1"), ("old", f"ETCFSD_CLUSTER_VERSION=${{ETCFSD_CLUSTER_VERSION}}00 exec "
                                                         f"{BUILDDIR}/etcfsd \"$@\"")):
            save(node.folder / name, f"#!/bin/sh\n{text}\n")
            os.chmod(node.folder / name, 0o755)
            os.rename(node.folder / name, node.program)
            before = node.log_tail().count("successor_refused")
            node.signal(signal.SIGUSR2)
            until(lambda before=before: node.log_tail().count("successor_refused") > before, 30,
                  f"the program that is {name} is refused")
            expect(load(node / "file") == "kept", "the mount works")
        expect(f"cluster is at version {version}00" in node.log_tail(), f"the reason:\n{node.log_tail()}")


if __name__ == "__main__":
    run(Services(), a_node_without_a_quorum_waits_for_the_others,
        systemd_gets_notified_of_readiness_and_stop, a_service_without_a_quorum_is_not_ready_and_reports_why,
        a_stop_saves_open_files, a_leader_hands_leadership_over_before_it_stops,
        an_umount_from_outside_ends_the_daemon_cleanly, a_rolling_restart_loses_nothing,
        health_and_version_are_served_over_http, flags_come_from_the_environment_and_a_file_too,
        a_program_that_cannot_continue_is_refused,
        others_can_read_nothing_that_the_daemon_stores)
