#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A supervised node keeps its mount through an upgrade from the last release, a downgrade, and crashes of both."""

import os

from lib import former, restarts
from lib.cluster import Cluster
from lib.faults import wait_finding
from lib.harness import BUILDDIR, expect, save, sh
from lib.recorder import Recorder
from lib.runner import run


def _install(node, program):
    node.program = node.folder / "etcfsd"
    node.program.unlink(missing_ok=True)
    node.program.symlink_to(program)


def _prepare(cluster):
    """Returns the stopped node, the last release's daemon, and ours. The other members run the last release, which
    keeps the cluster version low enough for a downgrade."""
    if cluster[2].program != former.programs() / "etcfsd":
        for each in cluster:
            each.program = former.programs() / "etcfsd"
        cluster.start()
    node = cluster[1]
    node.ensure_stopped()
    node.prefix = ["env", "ETCFSD_SUPERVISE=1", f"RUNTIME_DIRECTORY={node.folder}", f"FAULTY_CRASH={node.folder}",
                   *node.prefix]
    return node, former.programs() / "etcfsd", BUILDDIR / "tests/mount/faulty"


def the_mount_outlasts_upgrades_downgrades_and_crashes(cluster):
    node, old, new = _prepare(cluster)
    _install(node, old)
    os.mkdir(node.start().wait_ready() / "marks")
    recorder = Recorder({}, node / "marks")
    for number, (installed, running) in enumerate([(new, old), (new, new), (old, old), (new, new)]):
        restarts.wait_settled(node)
        _install(node, installed)
        if installed != running:
            (node.folder / "crash-starting").touch()
        sh(" ".join(node.command(reload=True)), status=int(installed != running))
        restarts.wait_settled(node)
        restarts.crash(node)
        expect(os.path.samefile(f"/proc/{node.daemon_pid()}/exe", running), f"step {number}: {running} runs")
        if installed != running:
            wait_finding(node, "options", "n1")
        node.wait_ready().etcfs("put", f"/marks/mark{number}", "x")
        recorder.wait_seen(f"mark{number}")
    recorder.stop()


def a_downgrade_keeps_a_mount_of_this_release(cluster):
    node, old, new = _prepare(cluster)
    _install(node, new)
    save(node.start().wait_ready() / "kept", "content")
    with open(node / "kept", encoding="ascii") as file:
        restarts.wait_settled(node)
        _install(node, old)
        sh(" ".join(node.command(reload=True)))
        expect(os.path.samefile(f"/proc/{node.daemon_pid()}/exe", old), "the last release runs")
        expect(file.read() == "content", "the file is still open")


if __name__ == "__main__":
    run(Cluster(3, starts=False, supervise=True), the_mount_outlasts_upgrades_downgrades_and_crashes,
        a_downgrade_keeps_a_mount_of_this_release,
        needs=["git", "autoreconf"], prepare=former.programs)
