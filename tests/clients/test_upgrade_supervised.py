#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A supervised node keeps its mount through an upgrade from the last release, a downgrade, and crashes of both."""

import os

from lib import former, restarts
from lib.cluster import Cluster
from lib.faults import wait_finding
from lib.harness import BUILDDIR, expect, load, save, sh
from lib.recorder import Recorder
from lib.runner import run


def _install(node, program):
    node.program = node.folder / "etcfsd"
    node.program.unlink(missing_ok=True)
    node.program.symlink_to(program)


def _prepare(cluster):
    """Returns the stopped node, the last release's daemon, and ours."""
    node = cluster[1]
    node.ensure_stopped()
    node.prefix = ["env", "ETCFSD_SUPERVISE=1", f"RUNTIME_DIRECTORY={node.folder}", f"FAULTY_CRASH={node.folder}",
                   *node.prefix]
    return node, former.programs(former.NEWEST) / "etcfsd", BUILDDIR / "tests/mount/faulty"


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


def a_downgrade_that_cannot_keep_the_mount_says_so(cluster):
    """0.7.0 cannot serve a mount that shows a child of the FUSE root (decision 0022)."""
    node, old, new = _prepare(cluster)
    _install(node, new)
    save(node.start().wait_ready() / "kept", "content")
    restarts.wait_settled(node)
    _install(node, old)
    said = sh(" ".join(node.command(reload=True)), status=1)
    expect(f"had to mount {node.mount} again" in said, said)
    expect(os.path.samefile(f"/proc/{node.daemon_pid()}/exe", old), "the last release runs")
    expect(load(node.wait_ready() / "kept") == "content", "its mount has the files")
    wait_finding(node, "crashed", "n1")


if __name__ == "__main__":
    run(Cluster(1, starts=False, supervise=True), the_mount_outlasts_upgrades_downgrades_and_crashes,
        a_downgrade_that_cannot_keep_the_mount_says_so, needs=["git", "autoreconf"],
        prepare=lambda: former.programs(former.NEWEST))
