#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""After a crash and during an outage, the kernel keeps the cached names that still match the state being served."""

import errno
import os
import signal
import subprocess
import time

from lib import restarts
from lib.cluster import Cluster
from lib.harness import Worker, errno_of, expect, load, save, scaled, until
from lib.metrics import Metrics
from lib.runner import Group, run_groups

FILES = 500
SECONDS = 60
READ_SECONDS = scaled(3)


def _requests(node, action, *arguments):
    def total():
        return sum(value for _, value in Metrics(node).all("etcfs_mount_requests_total"))
    before = total()
    action(*arguments)
    return total() - before


def _wait_cached(node, name):
    def walk():
        for number in range(FILES):
            os.stat(node / name / str(number))
    until(lambda: _requests(node, walk) < FILES / 20, SECONDS, "the kernel caches the names and their attributes")


def _fill(node, name):
    (node.folder / name).mkdir()
    for number in range(FILES):
        save(node.folder / name / str(number), "text")
    node.etcfs("import", node.folder / name, "--to", f"/{name}")
    node.wait_idle()


def a_crash_keeps_the_names(cluster):
    node = cluster[1]
    _fill(node, "crash")
    _wait_cached(node, "crash")
    for _ in range(2):
        restarts.wait_settled(node)
        restarts.crash(node)
    count = _requests(node.wait_ready(), load, node / "crash/0")
    expect(count < FILES / 5, f"the first read takes {count} requests")
    _wait_cached(node, "crash")


def a_read_waits_for_as_long_as_names_keep_expiring(cluster):
    def step_slowly():
        os.kill(helper, signal.SIGCONT)
        if time.monotonic() < slow_until:
            time.sleep(0.001)
            os.kill(helper, signal.SIGSTOP)
        time.sleep(READ_SECONDS / 20)

    node = cluster[1]
    _fill(node, "slow")
    _wait_cached(node, "slow")
    helper, = node.helpers("etcfs-names")
    subprocess.run(["chmod", "-R", "o-r", node.folder / "slow"], check=True)
    os.kill(helper, signal.SIGSTOP)
    node.etcfs("import", node.folder / "slow", "--to", "/slow")
    slow_until = time.monotonic() + 1.5 * READ_SECONDS
    worker = Worker(step_slowly)
    try:
        expect(load(node / "slow/0") == "text" and not os.stat(node / "slow/0").st_mode & 4, "the read succeeds")
    finally:
        worker.stop()
        os.kill(helper, signal.SIGCONT)


def an_outage_keeps_the_names_except_of_files_that_expire(cluster):
    node, (other,) = cluster.leader(), cluster.followers()
    _fill(node, "outage")
    os.setxattr(node / "outage/1", "user.etcfs.ttl", b"1h")
    _wait_cached(node, "outage")
    with node.without_replay():
        os.unlink(other / "outage/2")
        cluster.wait_applied()
        other.signal(signal.SIGSTOP)
        try:
            until(lambda: Metrics(node).value("etcfs_mount_stale_since_seconds"), SECONDS, "the outage has begun")
            count = _requests(node, load, node / "outage/0")
            errors = [errno_of(os.stat, node / "outage" / name) for name in "12"]
        finally:
            other.signal(signal.SIGCONT)
    expect(count < FILES / 5, f"the first read takes {count} requests")
    expect(errors == [errno.EIO, errno.ENOENT], f"a file that may have expired, and a deleted one: {errors}")
    for each in cluster:
        until(lambda each=each: load(each / ".etcfs/health") == "healthy\n", SECONDS, f"{each.name} is current")
    os.unlink(other / "outage/3")
    expect(not (node / "outage/3").exists(), "after the outage, the names are current")


if __name__ == "__main__":
    run_groups(Group(Cluster(1, supervise=True, election_timeout="5s"), a_crash_keeps_the_names),
               Group(Cluster(1, reads="linearizable", read_timeout=f"{READ_SECONDS:.0f}s"),
                     a_read_waits_for_as_long_as_names_keep_expiring),
               Group(Cluster(2), an_outage_keeps_the_names_except_of_files_that_expire))
