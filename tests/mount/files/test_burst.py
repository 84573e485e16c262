#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A program with thousands of open files disturbs neither the readers nor the locks of its node."""

import contextlib
import fcntl
import os
import re
import signal
import subprocess
import sys
import time
import urllib.request

from lib.cluster import Cluster
from lib.harness import Worker, expect, load, save, scaled, until
from lib.runner import run

SECONDS = 60
LISTED_MAX = 4096  # WRITING_FILES_MAX
UNDER_WAY_MAX = 512  # DIRTY_LIST_UNDER_WAY_MAX
UNWRITTEN_SECONDS = 5  # STAGE_IDLE_UNWRITTEN_MS
HOLDER = """
import os, resource, sys
folder, count, content = sys.argv[1], int(sys.argv[2]), sys.argv[3].encode()
resource.setrlimit(resource.RLIMIT_NOFILE, (count + 100, count + 100))
files = []
for number in range(count):
    files.append(os.open(f"{folder}/{number}", os.O_CREAT | os.O_WRONLY))
    os.write(files[-1], content)
print("open", flush=True)
for line in sys.stdin:
    for file in files[:int(line)]:
        os.write(file, b"x")
    print("written", flush=True)
"""


@contextlib.contextmanager
def holding(folder, count, content):
    """A program has so many new files open. At the end it is killed. Yields a function that makes it write to the
    first so many of them."""
    def write(first):
        holder.stdin.write(b"%d\n" % first)
        holder.stdin.flush()
        expect(holder.stdout.readline() == b"written\n", "the files are written")

    os.mkdir(folder)
    with subprocess.Popen([sys.executable, "-c", HOLDER, folder, str(count), content], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as holder:
        try:
            expect(holder.stdout.readline() == b"open\n", "the files are open")
            yield write
        finally:
            holder.kill()


def metric(node, name):
    with urllib.request.urlopen(f"{node.client_url}/metrics", timeout=scaled(SECONDS)) as answer:
        values = re.findall(rf"(?m)^{name}(?:{{.*}})? (\d+)$", answer.read().decode())
    expect(values, f"there is a metric {name}")
    return sum(map(int, values))


def the_end_of_the_program_holds_up_nobody(cluster):
    node, leader = cluster.followers()[0], cluster.leader()
    save(node / "motd", "hello")
    with open(node / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with holding(node / "many", LISTED_MAX, "x"):
            until(lambda: len(os.listdir(leader / "many")) == LISTED_MAX, SECONDS, "all files are saved")
            sent = metric(node, "etcd_network_peer_sent_bytes_total")
            reader = Worker(lambda: (load(node / "motd"), time.sleep(0.01)))
        save(node / "after", "")
        reader.stop()
        sent = metric(node, "etcd_network_peer_sent_bytes_total") - sent
        expect(sent < 30 << 20, f"the closes cost {sent} bytes; a status for each one makes 160 MB")
        expect(os.getxattr(lock.fileno(), "user.etcfs.lock_token"), "the lock is held")
    expect("no replies to its requests" not in load(node.log), "the leader has answered")


def most_proposals_without(others, node):
    """Stops the others until all open files of the node are due to be saved."""
    most, all_idle = 0, time.monotonic() + UNWRITTEN_SECONDS + 0.5
    try:
        for other in others:
            other.signal(signal.SIGSTOP)
        while time.monotonic() < all_idle:
            most = max(most, metric(node, "etcd_server_proposals_pending"))
            time.sleep(0.1)
    finally:
        for other in others:
            other.signal(signal.SIGCONT)
    return most


def files_that_wait_to_be_saved_take_turns(cluster):
    """Otherwise they fill the node's queue of proposals, and the saves of other programs fail."""
    node, count = cluster.followers()[0], 3 * UNDER_WAY_MAX
    others = [other for other in cluster if other is not node]

    def reaches_the_limit():
        """On a slow machine, many files are saved before the others are stopped."""
        node.wait_ready()
        write(2 * UNDER_WAY_MAX)
        most = most_proposals_without(others, node)
        expect(most <= UNDER_WAY_MAX + 8, f"{most} proposals were under way")
        return most >= UNDER_WAY_MAX

    with holding(node / "idle", count, "") as write:
        until(reaches_the_limit, SECONDS, "more files wait than may be saved at once")
        others[0].wait_ready()
        until(lambda: len(os.listdir(others[0] / "idle")) == count, SECONDS, "all files are saved while they are open")


def a_stop_saves_all_of_them(cluster):
    node, leader, count = cluster.followers()[0], cluster.leader(), 3 * UNDER_WAY_MAX
    with holding(node / "stopped", count, ""):
        node.stop()
    expect(len(os.listdir(leader / "stopped")) == count, "all files are saved")


if __name__ == "__main__":
    run(Cluster(3), the_end_of_the_program_holds_up_nobody, files_that_wait_to_be_saved_take_turns,
        a_stop_saves_all_of_them)
