#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A machine boots with a clock that is years ahead. The history stays, and changes get the right time."""

import json
import os
import time

from lib import etcdctl
from lib.cluster import Cluster
from lib.faults import findings, give_clock, set_clock, wait_finding
from lib.harness import expect, load, save, until
from lib.observers import ObservedCluster
from lib.runner import Group, run_groups

DAY_S = 24 * 3600
YEARS_S = 3 * 365 * DAY_S
MONTHS_S = 300 * DAY_S  # too little for a single node to doubt its clock
BOOTS = 4


def boot(node, ahead_s):
    node.ensure_stopped()
    if node.program.name != "faulty":
        give_clock(node)
    set_clock(node, ahead_s)
    return node.start()


def expect_right_time(node):
    said = json.loads(node.etcfs("log", "--json", "--limit", "1"))["time"]
    soon = time.strftime("%FT%T", time.gmtime(time.time() + 3600))
    expect(said < soon, f"the newest change has the time {said}")


def wait_compacted(node, revision):
    until(lambda: "compacted" in etcdctl.run(node, "get", "/conf", "--rev", revision, status=None), 20,
          "the node has applied the retention")


def a_single_node_doubts_a_clock_that_has_jumped_by_years(cluster):
    node = boot(cluster[1], 0).wait_ready()
    save(node / "conf", "first")
    for number in range(2):
        boot(node, YEARS_S).wait_ready()
        save(node / "conf", str(number))
        expect_right_time(node)
    node.wait_logged("clock_ignored")


def a_clock_that_is_corrected_before_the_first_change_leaves_no_trace(cluster):
    """A node that starts writes to the Raft log: for its election, for its session, and to apply the retention."""
    node = boot(cluster[1], 0).wait_ready()
    save(node / "conf", "first")
    first = etcdctl.revision(node)
    save(node / "conf", "second")
    boot(node, MONTHS_S).wait_ready()
    wait_compacted(node, first)
    set_clock(node, 0)
    save(node / "conf", "third")
    expect_right_time(node)
    expect(not findings(node, "clock_skew"), "health finds no commit time in the future")
    expect(node.etcfs("get", "--at", "now", "/conf").strip() == "third", "the change is found by its time")


def future_times_erase_nothing_and_a_restore_ends_them(cluster):
    node = boot(cluster[1], 0).wait_ready()
    save(node / "conf", "first")
    first = etcdctl.revision(node)
    save(node / "conf", "second")
    boot(node, MONTHS_S).wait_ready()
    cluster.add_profile("web", "/web")
    etcdctl.put(node, "/web/key", b"1")
    observer = cluster.add_observer("web")
    boot(node, MONTHS_S).wait_ready()
    wait_compacted(node, first)
    boot(node, 0).wait_ready()
    expect("in the future" in wait_finding(node, "clock_skew"), "health reports the commit times")
    expect(load(node / f".etcfs/at/{first}/conf") == "first", "the history is still there")
    expect("in the future" in node.etcfs("compact", time.strftime("%F", time.gmtime(time.time() + 9 * DAY_S)),
                                         status=1), "such commits do not make a future time acceptable")
    times = set()
    for number in range(3):
        save(node / "conf", str(number))
        times.add(os.stat(node / "conf").st_mtime_ns)
    expect(len(times) == 3, f"each save has its own time: {times}")

    node.etcfs("backup", node.folder / "backup")
    node.stop()
    node.forget()
    node.options["restore"] = node.folder / "backup"
    node.start().wait_ready()
    for name in ("web", "web/key"):
        expect(os.stat(node / name).st_mtime < time.time() + 3600, f"{name} has no time in the future")
    save(node / "web/key", "2")
    expect_right_time(node)
    expect(not findings(node, "clock_skew"), "the finding has ended")
    until(lambda: load(observer / "web/key") == "2", 60, "the observer follows the restored cluster")


def a_leader_waits_for_another_clock(cluster):
    """The election is faster than the members' regular reports."""
    n1, n2, n3 = cluster
    for number in range(BOOTS):
        n2.stop()
        n1.etcfs("put", "--timeout", "30s", "/conf", f"so that n2 is behind {number}")
        n3.stop()
        n1.stop()
        n2.start()
        boot(n1, MONTHS_S)
        until(lambda: "revision" in n1.etcfs("put", "--json", "/conf", "boot", status=None), 60, "n1 takes a change")
        expect_right_time(n1)
        cluster.start()


if __name__ == "__main__":
    run_groups(Group(ObservedCluster(1, history="100d"), a_single_node_doubts_a_clock_that_has_jumped_by_years,
                     a_clock_that_is_corrected_before_the_first_change_leaves_no_trace,
                     future_times_erase_nothing_and_a_restore_ends_them),
               Group(Cluster(3, heartbeat_interval="20ms", election_timeout="200ms"), a_leader_waits_for_another_clock),
               needs=["etcdctl"])
