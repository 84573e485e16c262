#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Cuts the power before each rename and each sync of etcfs recover, so that unsynced writes are lost. The node must
come back as the old member or as the new cluster, with every file and its history."""

import contextlib
import itertools
import subprocess

from lib.cluster import Cluster
from lib.disk import Disk
from lib.harness import enter_namespace, expect, load, save, scaled, sh, until
from lib.observers import revision_of
from lib.recovery import YES, lose, recover
from lib.runner import Group, run_groups


@contextlib.contextmanager
def _killed_before(node, call, number, follows):
    """strace counts the calls of each thread. With all threads, the one that prepares the new cluster comes first. The
    main thread then switches to it."""
    strace = subprocess.Popen(["strace", *["-f"] * follows, "-o", "/dev/null", "-p", str(node.process.pid), "-e",
                               f"trace={call}", "-e", f"inject={call}:signal=KILL:when={number}"],
                              stderr=subprocess.PIPE, text=True)
    try:
        expect("attached" in strace.stderr.readline(), "strace is attached")
        yield
    finally:
        # If strace detached in order, it would wait for ever for a thread that is spawning a helper.
        strace.kill()
        strace.communicate(timeout=scaled(30))


def _expect_whole(node, first):
    expect(load(node.wait_ready() / "file") == "2" and node.etcfs("get", "/file", "--revision", first) == "1",
           "the file and its history are there")
    (kept,) = node.data.glob("before-recovery.*")
    expect(node.etcfs("backup", "cat", kept / "state.backup", "/file") == "2", "the backup is whole")
    expect(all((kept / name).exists() for name in ("identity", "log/identity", "store/current")), "so is the copy")
    expect(not (node.data / "recovering").exists(), "no work is left")


def _cluster_of(node):
    until(lambda: not node.is_running or node.etcfs("status", "--json", status=None).startswith("{"), 30, "it answers")
    expect(node.is_running, "it starts")
    return node.status()["cluster_id"]


def _at_each(call, commits_journal, follows):
    with Cluster(2, starts=False) as cluster, Disk(cluster.folder / "disk", 96) as disk:
        node, lost = cluster
        node.data = node.options["data_dir"] = disk.top / "data"
        cluster.start()
        save(lost / "file", "1")
        first, old = revision_of(lost), _cluster_of(node)
        save(lost / "file", "2")
        cluster.kill_all()
        for member in cluster:
            sh(f"cp -a {member.data} {member.folder}/saved")
        outcomes, was_killed = [], True
        for number in itertools.takewhile(lambda _: was_killed, itertools.count(1)):
            for member in cluster:
                member.clean()
                member.forget()
                sh(f"cp -a {member.folder}/saved {member.data}")
            sh(f"sync -f {node.data}")
            lose(node.start(), lost)
            with _killed_before(node, call, number, follows):
                said = node.etcfs("recover", *YES, status=None)
                was_killed = "working again" not in said
                expect(not was_killed or node.process.wait(scaled(30)) == -9, said)
            node.clean()
            disk.cut_power(commits_journal)
            is_old = _cluster_of(node.start()) == old
            outcomes.append("old" if is_old else "new")
            expect(was_killed or not is_old, "a recovery that was reported lasts")
            if is_old:
                expect(load(lost.ensure_running() / "file") == "2", "the old member still works with its partner")
                lose(node, lost)
                expect(recover(node)["complete"], "the second attempt works")
            _expect_whole(node, first)
        node.clean()
        print(f"{call}: {' '.join(outcomes)}")


def _case(call, commits_journal, follows):
    def case(_):
        _at_each(call, commits_journal, follows)
    case.__name__ = f"{call}_{'of_any_thread' if follows else 'of_the_main_thread'}_" \
                    f"{'with' if commits_journal else 'without'}_the_journal"
    return case


if __name__ == "__main__":
    CUTS = ("rename", True), ("fsync", True), ("fsync", False)
    CASES = [_case(call, commits_journal, follows) for follows in (False, True) for call, commits_journal in CUTS]
    run_groups(Group(contextlib.nullcontext(), *CASES, jobs=3), needs=["strace"], seconds=3600,
               prepare=lambda: enter_namespace("--mount"))
