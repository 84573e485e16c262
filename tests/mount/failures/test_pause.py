#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A follower and then the leader are stopped for 8 seconds; see pause.py. Then the clock of one node is set back."""

import glob

from lib.cluster import Cluster
from lib.harness import Skip, expect, load, save, until
from lib.runner import run
from pause import pause

SECONDS = 8
PACE_SECONDS = 0.02  # between saves during the pause; test_pause_long.py saves at full speed


def a_stopped_follower_shows_no_old_data_as_new(cluster):
    pause(cluster, cluster.followers()[0], SECONDS, PACE_SECONDS)


def a_stopped_leader_shows_no_old_data_as_new(cluster):
    pause(cluster, cluster.leader(), SECONDS, PACE_SECONDS)


def a_node_whose_clock_is_set_back_reaches_the_others(cluster):
    """As after a power cut: a node waits for the others, and its clock is an hour fast. The clock is corrected before
    the others start. The node must still reach them."""
    libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    if not libraries:
        raise Skip("not installed: faketime")
    n1, n2, n3 = cluster
    clock, usual = cluster.folder / "clock", n3.prefix
    n3.stop()
    save(clock, "+1h")
    n3.prefix = [*usual, "env", f"LD_PRELOAD={libraries[0]}", f"FAKETIME_TIMESTAMP_FILE={clock}", "FAKETIME_NO_CACHE=1",
                 "FAKETIME_DONT_FAKE_MONOTONIC=1",
                 "ASAN_OPTIONS=verify_asan_link_order=0"]  # it wants to be the first library
    try:
        n3.start().wait_ready()
        for node in (n1, n2):
            node.kill()
        until(lambda: not n3.status()["has_quorum"], 30, "n3 is alone")
        save(clock, "+0")
        cluster.start()
        save(n3 / "time", "corrected")
        expect(load(n1 / "time") == "corrected", "the nodes work together")
        n3.stop()
    finally:
        n3.prefix = usual
    n3.start().wait_ready()


if __name__ == "__main__":
    run(Cluster(3), a_stopped_follower_shows_no_old_data_as_new, a_stopped_leader_shows_no_old_data_as_new,
        a_node_whose_clock_is_set_back_reaches_the_others)
