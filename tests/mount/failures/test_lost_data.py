#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A member that has run finds its data directory empty, as when a disk is not mounted. It must not found an empty
cluster, which would also erase its local copy."""

import contextlib
import re
import shlex
import shutil
from pathlib import Path

from lib.cluster import Cluster
from lib.harness import expect, load, save, sh, until
from lib.observers import ObservedCluster
from lib.runner import Group, run_groups

MAY_END_BY_ITSELF = 1  # After this exit status, systemd starts the daemon again.
SECONDS = 30


@contextlib.contextmanager
def _without_disk(node):
    away = node.data.rename(node.folder / "away")
    node.data.mkdir(0o700)
    try:
        yield
    finally:
        shutil.rmtree(node.data)
        away.rename(node.data)


def _expect_refused(node):
    """Returns the file that the message says to remove."""
    said = sh(shlex.join(["timeout", str(SECONDS), *node.command()]), status=MAY_END_BY_ITSELF)
    expect("this node has run before" in said and not list(node.data.iterdir()), said)
    return Path(re.search(r"remove (/\S+)", said)[1])


def _survives(node, expected_mark):
    node.start().wait_ready()
    save(node / "file", "precious")
    node.stop()
    with _without_disk(node):
        expect(_expect_refused(node) == expected_mark, f"the mark is {expected_mark}")
    node.start().wait_ready()
    expect(load(node / "file") == "precious", "the node continues once its disk is back")
    node.stop()


def a_bare_node_waits_for_its_disk_and_can_be_told_to_start_over(cluster):
    node = cluster[1]
    _survives(node, node.folder / "data.has-run")
    shutil.rmtree(node.data)
    node.data.mkdir()
    _expect_refused(node).unlink()
    node.start().wait_ready()
    expect(not (node / "file").exists(), "the cluster is empty")


def the_local_copy_is_kept_even_if_the_mark_was_on_the_missing_disk(cluster):
    node = cluster[1]
    copy = node.options["copy_to"] = node.folder / "copy"
    save(node.start().wait_ready() / "file", "precious")
    until(lambda: (copy / "files/file").exists(), SECONDS, "the copy has the file")
    node.stop()
    node.forget()
    node.data.mkdir()
    expect(_expect_refused(node) == copy and load(copy / "files/file") == "precious", "the copy is in the way")


def the_mark_is_with_the_certificates(cluster):
    _survives(cluster[1], cluster[1].certificates / "has-run")


def a_restore_line_that_was_left_in_the_file_does_not_count(cluster):
    node, backup, file = cluster[1], cluster.folder / "backup", cluster.folder / "etcfsd.conf"
    save(file, "# nothing yet\n")
    node.options["config_file"] = file
    _survives(node, cluster.folder / "etcfsd.conf.has-run")
    node.start().wait_ready().etcfs("backup", backup)
    node.stop()
    shutil.rmtree(node.data)
    save(file, f"restore = {backup}\n")
    node.start().wait_ready()
    (node / "file").unlink()
    node.stop()
    with _without_disk(node):
        _expect_refused(node)
        node.options["restore"] = backup
        node.start().wait_ready()
        expect(load(node / "file") == "precious", "a flag asks for the restore again")
        node.stop()


def join_and_replace_lines_that_were_left_in_the_file_do_not_count(cluster):
    file, join = cluster.folder / "etcfsd.conf", f"join = {cluster[1].peer_url}\n"
    save(file, join)
    node = cluster.join(cluster[1], join=None, config_file=file).wait_ready()
    node.stop()
    with _without_disk(node):
        _expect_refused(node)
    shutil.rmtree(node.data)
    save(file, f"{join}replace = {node.name}\n")
    member = node.start().wait_ready().status()["member_id"]
    node.stop()
    with _without_disk(node):
        _expect_refused(node)
    expect(node.start().wait_ready().status()["member_id"] == member, "it has not replaced itself")


def members_that_all_lack_their_disks_found_no_new_cluster(cluster):
    for node in cluster:
        node.stop()
    for node in cluster:
        with _without_disk(node):
            _expect_refused(node)


if __name__ == "__main__":
    run_groups(Group(Cluster(1, starts=False), a_bare_node_waits_for_its_disk_and_can_be_told_to_start_over),
               Group(Cluster(1, starts=False), the_local_copy_is_kept_even_if_the_mark_was_on_the_missing_disk),
               Group(ObservedCluster(1, starts=False), the_mark_is_with_the_certificates),
               Group(Cluster(1, starts=False), a_restore_line_that_was_left_in_the_file_does_not_count),
               Group(Cluster(1), join_and_replace_lines_that_were_left_in_the_file_do_not_count),
               Group(Cluster(3), members_that_all_lack_their_disks_found_no_new_cluster))
