#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcdctl lock and elect work while the leader changes: there is one holder at a time, and no lock is lost.

    BUILDDIR=build tests/clients/test_lock.py
"""

import os
import signal
import subprocess

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import expect, scaled, until
from lib.runner import run

HOLDERS = 8
# etcdctl does not repeat an unlock that a kill cuts off. So holder N keeps the lock while the file LOG.N exists.
HOLD = 'echo + >> "$0"; sleep 0.7; while [ -e "$0.$(grep -c + "$0")" ]; do sleep 0.02; done; echo - >> "$0"'
WAIT_SECONDS = 120


def begin(cluster, *words):
    """With the endpoints of all nodes, so that it can continue at another one."""
    endpoints = ",".join(node.client_url for node in cluster)
    environment = {"PATH": os.environ["PATH"], "ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": endpoints,
                   "ETCDCTL_DIAL_TIMEOUT": f"{scaled(2):g}s"}
    return subprocess.Popen(["etcdctl", *map(str, words)], text=True, env=environment,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def wait_queue(cluster, name, length):
    """etcdctl does not repeat the request with which it joins the queue, so no node may be killed before."""
    until(lambda: len(etcdctl.keys(cluster[1], f"{name}/")) == length, WAIT_SECONDS, f"{length} want {name}")


def one_holds_a_lock_whoever_leads(cluster):
    log = cluster.folder / "held"
    gates = {turn: log.with_suffix(f".{turn + 1}") for turn in (1, 3)}
    for path in (log, *gates.values()):
        path.touch()
    etcdctl.put(cluster[1], "name/0", b"held")  # the oldest key holds the lock
    ttl = f"--ttl={round(scaled(20))}"
    holders = [begin(cluster, "lock", ttl, "name", "--", "sh", "-c", HOLD, log) for _ in range(HOLDERS)]
    wait_queue(cluster, "name", HOLDERS + 1)
    etcdctl.run(cluster[1], "del", "name/0")
    for turn in range(1, 4):
        until(lambda turn=turn: log.read_text().count("+") > turn, WAIT_SECONDS,
              "the lock passes from holder to holder")
        leader = cluster.leader()
        if turn in gates:
            leader.kill()
            gates[turn].unlink()
            leader.start()
            leader.wait_ready()
        else:
            leader.etcfs("leader", "move")
    for holder in holders:
        said, _ = holder.communicate(timeout=scaled(WAIT_SECONDS))
        expect(holder.returncode == 0, f"etcdctl lock ended with {holder.returncode}: {said}")
    expect(log.read_text() == "+\n-\n" * HOLDERS,
           f"each process must hold the lock once, one at a time: {log.read_text().split()}")


def the_elected_stays_whoever_leads(cluster):
    first = begin(cluster, "elect", "name-of-election", "first")
    key = first.stdout.readline()
    expect(first.stdout.readline() == "first\n", "the first candidate is elected")
    second = begin(cluster, "elect", "name-of-election", "second")
    wait_queue(cluster, "name-of-election", 2)
    leader = cluster.leader()
    leader.kill()
    leader.start()
    leader.wait_ready()
    held = cluster[1].etcfs("get", f"{key.strip()}")
    expect(held.strip() == "first", f"the first candidate must still be elected: {held}")
    first.send_signal(signal.SIGINT)
    first.wait(scaled(WAIT_SECONDS))
    second.stdout.readline()
    expect(second.stdout.readline() == "second\n", "then the second candidate is elected")
    second.send_signal(signal.SIGINT)
    second.wait(scaled(WAIT_SECONDS))


if __name__ == "__main__":
    run(Cluster(3), one_holds_a_lock_whoever_leads, the_elected_stays_whoever_leads, needs=["etcdctl"])
