#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""COMPAT 0.8.0: its node of etcfsd.service has a local copy and readable outages only with the files preset. A reload
into this release keeps the mount and its watches, and brings both to a node without the preset. Clients that
are not root keep their top-level directories."""

import itertools
import os
import signal

from lib import former, own_node, restarts
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.recorder import Recorder
from lib.runner import Group, run_groups
from lib.users import User

SECONDS = 60


def _start_former(cluster):
    for each in cluster:
        each.program = each.folder / "etcfsd"
        each.program.symlink_to(former.programs() / "etcfsd")
    cluster.start()


def _reload(node):
    restarts.wait_settled(node)
    node.program.unlink()
    node.program.symlink_to(BUILDDIR / "etcfsd")
    sh(" ".join(node.command(reload=True)))
    node.wait_ready()


def _upgrade(cluster, copy, *lines):
    node = cluster[1]
    own_node.configure(node, *lines)
    _start_former(cluster)
    os.mkdir(node / "marks")
    save(node / "kept", "content")
    recorder = Recorder({}, node / "marks")
    with open(node / "kept", encoding="ascii") as file:
        for each in cluster:
            _reload(each)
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


def a_client_keeps_its_directories(cluster):
    """They are empty during the upgrade, so they do not exist."""
    def client_works():
        for words in ("put", "/service/leader", "x"), ("del", "/service/leader"), ("lock", "/locks/job", "true"):
            User(cluster[1]).does("etcdctl", *words)

    _start_former(cluster)
    client_works()
    for each in cluster:
        _reload(each)
    names = itertools.count()
    until(lambda: User(cluster[1]).run("etcdctl", "put", f"/new{next(names)}/key", "x")[0] != 0, SECONDS,
          "the top directory is closed")
    client_works()


def _prepare():
    own_node.hide_config()
    former.programs()


if __name__ == "__main__":
    run_groups(*(Group(Cluster(3, starts=False, supervise=True), case)
                 for case in (a_node_without_the_preset_gets_the_new_defaults, a_node_with_the_preset_keeps_its_copy,
                              a_client_keeps_its_directories)),
               needs=["git", "autoreconf", "unshare", "etcdctl", "setpriv"], prepare=_prepare)
