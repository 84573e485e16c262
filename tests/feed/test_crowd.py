#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Members and relays with a thousand thin observers."""

import os
import signal
import time

from lib.cluster import is_sanitized
from lib.crowd import Crowd, costs
from lib.harness import Worker, expect, save, scaled, until
from lib.metrics import Metrics
from lib.observers import ObservedCluster, revision_of
from lib.runner import run

FEW, MANY = 250, 1000
CONNECTION_KIB_MAX = 100
SAVE_SECONDS = 0.25
FILE_BYTES = 256 << 10


def _file(cluster, profile):
    cluster.add_profile(profile, f"/{profile}")
    (cluster[1] / profile).mkdir()
    save(cluster[1] / profile / "file", "")
    return cluster[1] / profile / "file"


def the_cost_of_a_relay_grows_as_its_observers_do(cluster):
    file = _file(cluster, "web")
    relay = cluster.add_relay("web")
    few, many = costs(cluster, relay, "web", file, (FEW, MANY), saves=10)
    print(few, many, sep="\n")
    expect(many.cpu_ms / MANY < 2.5 * few.cpu_ms / FEW, "the time for each observer stays about the same")
    expect(is_sanitized() or many.more_kib / MANY < CONNECTION_KIB_MAX, "each connection takes little memory")
    until(lambda: Metrics(relay).value("etcfs_feed_observers") == 0, 20, "the relay knows that they are gone")
    relay.stop()


def stopped_observers_hold_up_nobody(cluster):
    file, member, count = _file(cluster, "large"), cluster[1], 4
    with Crowd(cluster, "large", count, [member]) as stopped, Crowd(cluster, "large", 1, [member]) as running:
        stopped.reach(revision_of(member))
        stopped.signal(signal.SIGSTOP)
        buffered = []
        for _ in range(40):
            save(file, os.urandom(FILE_BYTES // 2).hex())
            buffered.append(Metrics(member).value("etcfs_feed_buffered_bytes"))
        running.reach(revision_of(member))
        expect(0 < max(buffered) < 2 * (count + 1) * FILE_BYTES, f"about one file waits for each: {buffered}")
        stopped.signal(signal.SIGCONT)
        stopped.reach(revision_of(member))


def a_thousand_that_start_at_once_cause_no_election(cluster):
    file = _file(cluster, "boot")
    for number in range(50):
        save(file.with_name(f"f{number}"), f"{number:4096}")
    terms, saves = [node.status()["term"] for node in cluster], []
    with Crowd(cluster, "boot", 3, cluster) as attached:
        def save_and_see():
            time.sleep(SAVE_SECONDS)
            save(file, str(len(saves)))
            saves.append(attached.reach(revision_of(cluster[1])))
        save_and_see()
        saver = Worker(save_and_see)
        with Crowd(cluster, "boot", MANY, cluster) as crowd:
            crowd.reach(revision_of(cluster[1]))
            saver.stop()
            crowd.reach(revision_of(cluster[1]))
            loads = [Metrics(node).value("etcfs_feed_observers") for node in cluster]
    gap = max(later - earlier for earlier, later in zip(saves, saves[1:])) / 1e9
    print(f"{len(saves)} saves in {(saves[-1] - saves[0]) / 1e9:.1f} s, at most {gap:.2f} s apart; loads {loads}; "
          f"{crowd.attachments} attachments")
    expect([node.status()["term"] for node in cluster] == terms, "the term is the same")
    expect(len(saves) > 5, "saves went on, and reached the observers that were attached")
    expect(min(loads) > MANY / 10, "each member has a part of them")


if __name__ == "__main__":
    run(ObservedCluster(3, election_timeout=f"{scaled(1000):.0f}ms"), the_cost_of_a_relay_grows_as_its_observers_do,
        stopped_observers_hold_up_nobody, a_thousand_that_start_at_once_cause_no_election)
