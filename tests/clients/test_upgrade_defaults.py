#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""COMPAT 0.8.0: its node of etcfsd.service has a local copy and readable outages only with the files preset. A reload
into this release keeps the mount and its watches, and brings both to a node without the preset."""

import os
import signal

from lib import former, own_node, restarts
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.recorder import Recorder
from lib.runner import Group, run_groups

SECONDS = 60


def _upgrade(cluster, copy, *lines):
    node = cluster[1]
    own_node.configure(node, *lines)
    for each in cluster:
        each.program = each.folder / "etcfsd"
        each.program.symlink_to(former.programs() / "etcfsd")
    cluster.start()
    os.mkdir(node / "marks")
    save(node / "kept", "content")
    recorder = Recorder({}, node / "marks")
    with open(node / "kept", encoding="ascii") as file:
        for each in cluster:
            restarts.wait_settled(each)
            each.program.unlink()
            each.program.symlink_to(BUILDDIR / "etcfsd")
            sh(" ".join(each.command(reload=True)))
            each.wait_ready()
            recorder.wait_mark(cluster[2] / "marks", each.name)
        expect(file.read() == "content", "the file is still open")
    recorder.stop()
    until((copy / "files/marks/n3").exists, SECONDS, "the copy follows")
    for each in cluster.nodes[1:]:
        each.kill()
    until(lambda: not node.status()["has_quorum"], SECONDS, "the quorum is lost")
    expect(load(node / "kept") == "content", "the mount stays readable")
    node.signal(signal.SIGTERM)
    node.process.wait()
    expect(load(node / "kept") == "content", "the stopped node shows its copy")


def a_node_without_the_preset_gets_the_new_defaults(cluster):
    _upgrade(cluster, cluster[1].data / "copy")


def a_node_with_the_preset_keeps_its_copy(cluster):
    copy = cluster.folder / "etcfs-copy"
    _upgrade(cluster, copy, "reads = available", f"copy-to = {copy}", "share-lease = true")
    expect(not (cluster[1].data / "copy").exists(), "it gets no second one")
    expect(cluster[1].logged("option_ignored option=share-lease"), "the log names the setting that has no effect")


def _prepare():
    own_node.hide_config()
    former.programs()


if __name__ == "__main__":
    run_groups(*(Group(Cluster(3, starts=False, supervise=True), case)
                 for case in (a_node_without_the_preset_gets_the_new_defaults, a_node_with_the_preset_keeps_its_copy)),
               needs=["git", "autoreconf", "unshare"], prepare=_prepare)
