#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A million looks (lib/looks.py) show nothing old, while nodes are stopped, cut off, restarted in place, and catch up
by snapshots. TEST_STEPS limits the number of changes."""

import contextlib
import itertools
import os
import signal
from functools import partial

from lib.harness import expect, save, until
from lib.looks import Talk
from lib.restarts import restart
from lib.runner import Group, run_groups
from networked import Networked

CHECKS = 1_000_000
STEPS = int(os.environ.get("TEST_STEPS", CHECKS))
SEED = int(os.environ.get("TEST_SEED", "1"))
CALM_STEPS = min(400, STEPS // 6)  # between two faults
KEPT_SECONDS = 60  # the log is kept for a while for a member that was recently alive


@contextlib.contextmanager
def _stopped(cluster, _, at):
    cluster.nodes[at].signal(signal.SIGSTOP)
    try:
        yield
    finally:
        cluster.nodes[at].signal(signal.SIGCONT)


@contextlib.contextmanager
def _cut_off(cluster, talk, at):
    cluster.isolate(cluster.nodes[at])
    yield
    talk.check_without_quorum(at)
    cluster.heal()
    cluster.nodes[at].wait_ready()


@contextlib.contextmanager
def _left_behind(cluster, talk, at):
    def log_is_dropped():
        save(others[0] / "filler", "x")
        return all(other.members()[other.name]["first_index"] > last + 1 for other in others)

    node, others = cluster.nodes[at], cluster.nodes[:at] + cluster.nodes[at + 1:]
    before = node.log.read_text(errors="replace").count(" snapshot_installed ")
    with _cut_off(cluster, talk, at):
        yield
        last = others[0].members()[others[0].name]["last_index"]
        until(log_is_dropped, KEPT_SECONDS, "the others have dropped the entries that the node lacks")
    until(lambda: node.log.read_text(errors="replace").count(" snapshot_installed ") > before, 30, "it got a snapshot")


@contextlib.contextmanager
def _restarted(cluster, _, at):
    restart(cluster.nodes[at])
    yield


@contextlib.contextmanager
def _leader_moved(cluster, talk, _):
    cluster.leader().etcfs("leader", "move", talk.chance.choice(cluster.followers()).name)
    yield


def no_answer_is_old(cluster):
    faults = itertools.cycle((_stopped, _cut_off, _left_behind, _restarted, _leader_moved))
    with Talk(cluster.nodes, cluster.folder / "local", "talk", SEED) as talk:
        while talk.checks < CHECKS and talk.turn < STEPS:
            has_fault = (talk.turn + 1) % CALM_STEPS == 0
            talk.step(partial(next(faults), cluster, talk) if has_fault else contextlib.nullcontext)
    expect(talk.turn // CALM_STEPS >= 5, "each fault has occurred")
    print(f"{talk.checks} checks, {talk.turn} changes, {talk.turn // CALM_STEPS} faults")


if __name__ == "__main__":
    run_groups(Group(Networked(reads="linearizable", snapshot_count=50), no_answer_is_old),
               needs=["ip", "bridge", "nsenter"], seconds=3600)
