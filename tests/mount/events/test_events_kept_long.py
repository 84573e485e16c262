#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The cases of test_events_kept.py that fill the queue of events, or need the previous release."""

import os

from lib import former
from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, expect, sh
from lib.metrics import Metrics
from lib.restarts import restart
from lib.runner import Group, run_groups
from test_events_kept import ALL_DELETED, Scene


def a_full_queue_still_reports_a_replacement_as_a_rename(cluster):
    """Each touch makes two steps for a file, so 70,000 steps wait, and are merged into one for each name."""
    scene = Scene(cluster)
    scene.together("cd d/sub; seq 1000 | xargs touch")
    scene.recorder.wait_mark(scene.there / "marks", "created")
    with scene.delayed():
        scene.together("sed -i s/old/new/ d/file")
        for _ in range(35):
            scene.together("touch d/sub/*")
        cluster.wait_applied()
        expect(Metrics(cluster[2]).value("etcfs_replay_queue") < 10000, "the steps were merged")
    scene.expect_replaced()


def events_work_with_the_previous_release(cluster):
    def install(folder):
        sh(f"cp {folder}/etcfsd {node.program}.new; mv {node.program}.new {node.program}")

    node, previous = cluster[2], former.programs()
    cluster[1].program = previous / "etcfsd"  # This keeps the cluster version low enough for a downgrade.
    node.program = node.folder / "etcfsd"
    install(previous)
    cluster.start()
    install(BUILDDIR)
    restart(node)
    scene = Scene(cluster)
    with scene.delayed():
        scene.together("sed -i s/old/new/ d/file")
        cluster.wait_applied()
        install(previous)
        restart(node)
    scene.expect_replaced()
    scene = Scene(cluster)
    with scene.delayed():
        cluster[1].etcfs("rm", "-r", f"{scene.key}/d")
        expect(not os.path.exists(scene.here / "d"), "the directory is gone")
        install(BUILDDIR)
        restart(node)
    scene.expect(*ALL_DELETED)


if __name__ == "__main__":
    run_groups(Group(SteadyCluster(2), a_full_queue_still_reports_a_replacement_as_a_rename),
               Group(SteadyCluster(2, starts=False), events_work_with_the_previous_release), prepare=former.programs)
