#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The node of etcfsd.service keeps a local copy in its data directory, unless its configuration says otherwise."""

import errno
import os
import subprocess
import time

from lib import etcdctl, own_node
from lib.cluster import Cluster, is_mounted
from lib.harness import errno_of, expect, load, save, sh, until
from lib.runner import Group, run_groups

SECONDS = 60
PAUSE_MAX_SECONDS = 5  # COPY_PAUSE_MAX_MS
DISK_MIB, FILES = 200, 600  # The disk has room for all bytes, but its inodes suffice for only one tree.


def _cluster():
    return Cluster(1, starts=False)


def _start(node, *lines):
    own_node.configure(node, *lines)
    return node.start().wait_ready()


def _save_copied(node, name, copy=None, seconds=SECONDS):
    save(node / name, name)
    until(((copy or node.data / "copy") / "files" / name).exists, seconds, f"the copy has {name}")
    # A first copy can be shown only once it has its mark, which follows the files.
    until(lambda: "\netcfs_copy_revision 0\n" not in load(node / ".etcfs/metrics"), SECONDS, "the copy has a revision")


def _run(node, status=0, **action):
    return sh(" ".join(node.command(**action)), status=status)


def the_files_stay_while_the_daemon_is_stopped(cluster):
    node = cluster[1]
    own_node.configure(node)
    _run(node, check=True)
    _run(node, show_copy=True)
    expect(not node.data.exists() and not is_mounted(node.mount), "before the first start, there is nothing to show")
    _save_copied(_start(node), "motd")
    expect(sorted(os.listdir(node.folder)) == ["data", "log", "mnt"], "nothing is written beside the data directory")
    for end in node.kill, lambda: node.process.terminate() or node.process.wait():
        end()
        _run(node, show_copy=True)
        expect(os.listdir(node.mount) == ["motd"] and load(node / "motd") == "motd", "programs find the files")
        expect(errno_of(save, node / "motd", "x") == errno.EROFS, "they cannot change them")
        _run(node, check=True)
        node.start().wait_ready()
    node.kill()


def a_setting_moves_the_copy_or_turns_it_off(cluster):
    """Each new daemon has to replace the copy that the last one has left at the mount point."""
    node, other = cluster[1], cluster.folder / "other"
    for line in f"copy-to = {other}", "copy-to =":
        _save_copied(_start(node), "before")
        node.kill()
        _run(node, show_copy=True)
        own_node.configure(node, line)
        _run(node, check=True)
        _start(node, line)
        if line.endswith("="):
            expect("etcfs_copy_revision" not in load(node / ".etcfs/metrics"), "there is no copy")
            node.stop()
        else:
            _save_copied(node, "moved", other)
            expect(not (node.data / "copy/files/moved").exists(), "there is only one copy")
            node.kill()
            node.clean()


def only_the_units_node_with_a_mount_has_a_copy(cluster):
    node = cluster[1]
    node.start().wait_ready()
    expect("etcfs_copy_revision" not in load(node / ".etcfs/metrics"), "a node that was started by hand has none")
    node.stop()
    own_node.configure(node)
    node.options["mount"] = None
    ready = node.logged(" ready ")
    node.start().wait_logged(" ready ", ready)
    node.etcfs("put", "/key", "value")
    node.stop()
    expect(not (node.data / "copy").exists(), "nor has a node without a mount")


def the_copy_follows_a_data_directory_that_is_moved(cluster):
    node = cluster[1]
    _save_copied(_start(node), "motd")
    node.kill()
    _run(node, show_copy=True)
    sh(f"cp -a {node.data} {node.folder}/moved && rm -r {node.data}")
    node.data = node.folder / "moved"
    own_node.configure(node)
    _run(node, show_copy=True)
    expect(load(node / "motd") == "motd", "the copy is shown from its new place")
    _save_copied(_start(node), "later")
    node.kill()


def the_files_stay_while_a_member_is_replaced(cluster):
    """The new node waits for the cluster, whose other members are down."""
    first, _, node = cluster
    own_node.configure(node)
    cluster.start()
    _save_copied(node, "motd")
    cluster.kill_all()
    _run(node, show_copy=True)
    node.data.rename(node.folder / "old")
    expect("has run before" in _run(node, status=1), "the copy does not count as data")
    _run(node, show_copy=True)
    for mark in node.marks():  # as `etcfs setup` does
        mark.unlink()
    node.options.update(initial_cluster=None, join=first.peer_url, listen_peer_urls=node.peer_url, replace=node.name)
    starts = node.logged(" starting ")
    node.start()
    until(lambda: node.logged(" starting ") > starts and (node.data / "lock").exists(), SECONDS, "the new node runs")
    expect(load(node / "motd") == "motd", "programs still find the old copy")
    cluster.start()
    _save_copied(node, "later")
    node.kill()


def a_first_copy_that_does_not_fit_leaves_the_disk_to_the_store(cluster):
    node, many = cluster[1], cluster.folder / "many"
    sh(f"mkdir {many} {node.data} && cd {many} && touch $(seq {FILES}) && "
       f"mount -t tmpfs -o size={DISK_MIB}m,nr_inodes={2 * FILES},mode=700 etcfs-test {node.data}")
    try:
        _start(node, "copy-to =").etcfs("import", "--to", "/many", many)
        node.stop()
        _start(node)
        until(lambda: "too few inodes" in load(node / ".etcfs/health"), SECONDS, "health says that it does not fit")
        until(lambda: not (node.data / "copy/files.other").exists(), SECONDS, "the unfinished tree is removed")
        save(node / "still", "saved")
        for name in range(1, FILES // 2):
            os.unlink(node / f"many/{name}")
        until(lambda: load(node / ".etcfs/health") == "healthy\n", SECONDS, "fewer files fit")
        until(lambda: len(os.listdir(node.data / "copy/files/many")) == FILES // 2 + 1, SECONDS,
              "the copy has caught up with the last removal")
    finally:
        node.clean()
        subprocess.run(["umount", "-l", node.data], check=False)


def a_file_does_not_wait_behind_the_data_of_clients(cluster):
    """A slow update postpones the next one for minutes, unless a file has changed."""
    node = cluster[1]
    _start(node).wait_logged(" copied ")
    tasks = f"/proc/{node.process.pid}/task"
    thread, = (task for task in os.listdir(tasks) if load(f"{tasks}/{task}/comm") == "etcfs-copy\n")
    with subprocess.Popen(["strace", "-o", os.devnull, "-e", "inject=fsync:delay_enter=500ms", "-p", thread],
                          stderr=subprocess.PIPE) as strace:
        expect(b"attached" in (said := strace.stderr.readline()), said)
        try:
            os.mkdir(node / "slow")
            until((node.data / "copy/files/slow").exists, SECONDS, "the slow update is nearly done")
            etcdctl.put(node, "/service/later", b"x")
        finally:
            strace.terminate()
    time.sleep(PAUSE_MAX_SECONDS + 2)
    expect(not (node.data / "copy/files/service/later").exists(), "the key of a client waits")
    _save_copied(node, "file", seconds=4 * PAUSE_MAX_SECONDS)
    expect((node.data / "copy/files/service/later").exists(), "the copy has one whole revision")
    node.kill()


if __name__ == "__main__":
    alone = (the_files_stay_while_the_daemon_is_stopped, a_setting_moves_the_copy_or_turns_it_off,
             only_the_units_node_with_a_mount_has_a_copy, the_copy_follows_a_data_directory_that_is_moved,
             a_first_copy_that_does_not_fit_leaves_the_disk_to_the_store,
             a_file_does_not_wait_behind_the_data_of_clients)
    run_groups(*(Group(_cluster(), case) for case in alone),
               Group(Cluster(3, starts=False), the_files_stay_while_a_member_is_replaced),
               needs=["etcdctl", "strace", "unshare"], prepare=own_node.hide_config,
               essential=[the_files_stay_while_the_daemon_is_stopped])
