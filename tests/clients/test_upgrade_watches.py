#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Watches that were set under the previous release still get events after the upgrade in place.

The daemon repeats every change if it cannot read the descriptors of some process, and would then pass in any case. So
the script runs in a PID namespace, in which all processes are its own.
"""

import os
import select

from lib import former, watched
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, hide_other_processes, load, save, scaled, sh, until
from lib.restarts import restart
from lib.runner import run
from lib.watched import UNSEEN_SECONDS, unseen

FIRST_NAMESPACE = "pid:[4026531836]"


def _install(node, folder):
    node.program = node.folder / "etcfsd"
    node.program.unlink(missing_ok=True)
    node.program.symlink_to(folder / "etcfsd")


def _show_first_namespace(node):
    """In another namespace, the daemon assumes that it does not see all processes."""
    links = node.folder / "ns"
    links.mkdir()
    (links / "pid").symlink_to(FIRST_NAMESPACE)
    sh(f"mount --bind {links} /proc/{node.process.pid}/ns")


def watches_outlast_the_upgrade(cluster):
    here, there = cluster[1], cluster[2]
    for node in cluster:
        _install(node, former.programs())
    cluster.start()
    watched.prepare(there / "watched", len(watched.KINDS))
    os.mkdir(there / "quiet")
    for name in ("quiet/file", "emptied"):
        save(there / name, "0")
    os.stat(here / "quiet/file")
    watches = [kind(here / f"watched/lane{lane}", "file0") for lane, kind in enumerate(watched.KINDS)]
    _show_first_namespace(here)
    emptied = os.open(here / "emptied", os.O_WRONLY | os.O_TRUNC)
    _install(here, BUILDDIR)
    restart(here)

    os.close(os.dup(emptied))
    expect(load(there / "emptied") == "0", "a file that is emptied and still open is not saved")
    os.close(emptied)

    def is_unseen():
        before = unseen(here)
        save(there / "quiet/file", "1")
        return unseen(here) > before
    until(is_unseen, UNSEEN_SECONDS, "the filter is at work: a save that nobody watches is not repeated")
    for lane, fd in enumerate(watches):
        save(there / f"watched/lane{lane}/file0", "1")
        expect(select.select([fd], [], [], scaled(watched.EVENT_SECONDS))[0],
               f"{watched.KINDS[lane].__name__} gets the event")
        os.close(fd)


def prepare():
    former.programs()
    hide_other_processes()


if __name__ == "__main__":
    run(lambda: Cluster(2, starts=False), watches_outlast_the_upgrade, needs=["unshare"], prepare=prepare)
