#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The listings of a program that walks a tree bring the names and attributes of the files along. They are never stale,
even if the kernel gets them late, and they evict no other names."""

import contextlib
import errno
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import FaultyCluster
from lib.harness import errno_of, expect, load, save, sh, until
from lib.looks import LIST, NOBODY, as_nobody, list_for_nobody
from lib.metrics import Metrics
from lib.restarts import crash, restart, wait_settled
from lib.runner import Group, run_groups

NAMES_MAX = 2400  # Instead of CACHED_NAMES_MAX. A walk's names are brief from 352 on, and eviction begins at 1,376.
EVICTING = 1400  # So many names would make eviction begin.
FILES = 10  # in a small directory
SECONDS = 30


class WalkedCluster(FaultyCluster):
    def start(self):
        self[2].options["supervise"] = True
        super().start()
        self.folder.chmod(0o755)
        save(self[1] / "linked", "")
        os.link(self[1] / "linked", self[1] / "linked-too")


def _import(cluster, top, directories, files=FILES):
    """Returns the paths of the files."""
    names = [f"{top}/d{directory}/f{file}" for directory in range(directories) for file in range(files)]
    for name in names:
        (cluster.folder / name).parent.mkdir(parents=True, exist_ok=True)
        save(cluster.folder / name, "old")
    cluster[1].etcfs("import", "--yes", "--to", f"/{top}", cluster.folder / top)
    cluster.wait_applied()
    cluster[2].wait_idle()
    return names


def _requests(node, action, *arguments, **labels):
    def count():
        return sum(value for _, value in Metrics(node).all("etcfs_mount_requests_total", **labels))

    before = count()
    action(*arguments)
    return count() - before


def _stat_all(node, names):
    for name in names:
        os.stat(node / name)


def _await_lease(node, directory):
    until(lambda: node.requests_for(os.stat, node / directory, times=20) < 0.5, SECONDS, f"{directory} has a lease")


def _list_as_walker(node, directory, before_listing=lambda: None):
    """A thread counts as using files once it has looked one up. The kernel never caches a hard-linked one."""
    _await_lease(node, directory)
    descriptor = os.open(node / directory, os.O_RDONLY)
    try:
        os.stat(node / "linked")
        before_listing()
        return os.listdir(descriptor)
    finally:
        os.close(descriptor)


def _listed(cluster, top):
    """Returns a directory whose files the kernel of n2 has only from a listing. If a lease ends at the wrong moment,
    a listing brings nothing, so there are several to try."""
    node, tries = cluster[2], 10
    _import(cluster, top, tries)
    for directory in (f"{top}/d{number}" for number in range(tries)):
        _list_as_walker(node, directory)
        if _requests(node, os.stat, node / directory / f"f{FILES - 1}", operation="lookup") == 0:
            return directory
    return expect(False, "a listing brings the names along")


@contextlib.contextmanager
def _without_steps(cluster, name):
    """The replay would correct the kernel, too. So it is made to wait at an earlier step."""
    os.mkdir(cluster[1] / f"{name}-steps")
    _await_lease(cluster[2], f"{name}-steps")
    with cluster[2].without_replay():
        os.mkdir(cluster[1] / f"{name}-steps/first")
        yield


@contextlib.contextmanager
def _late_listing(node, directory):
    """The daemon has prepared a listing when the block begins, and the kernel gets it when the block ends."""
    held = node.folder / "late.held"
    with ThreadPoolExecutor(1) as pool:
        listing = pool.submit(_list_as_walker, node, directory, (node.folder / "late").touch)
        try:
            until(held.exists, SECONDS, "the daemon holds the listing back")
            yield
        finally:
            held.unlink(missing_ok=True)
        listing.result()


def _may_read(path):
    with as_nobody():
        return os.access(path, os.R_OK)


def _change(cluster, directory):
    there = cluster[1] / directory
    save(there / "f0", "longer")
    os.chmod(there / "f1", 0o600)
    os.setxattr(there / "f2", LIST, list_for_nobody(0))
    os.unlink(there / "f3")
    os.rename(there / "f4", there / "disabled")
    cluster.wait_applied()


def _expect_changed(cluster, directory):
    here = cluster[2] / directory
    expect(os.stat(here / "f0").st_size == len("longer"), "stat shows the new size")
    expect(_may_read(here / "f0"), "a user can read the file whose permissions have stayed")
    expect(not _may_read(here / "f1"), "the new mode applies")
    expect(not _may_read(here / "f2"), "the new ACL applies")
    for name in ("f3", "f4"):
        expect(errno_of(os.open, here / name, os.O_PATH) == errno.ENOENT, f"the old name {name} is gone")


def a_first_walk_takes_few_requests(cluster):
    """Each directory takes five or six requests. The limits leave room for a lease that ends during the walk."""
    for top, command, requests_max in (("find", "find find -size +1M", 1.2), ("ls", "ls -lR ls", 2.8)):
        count = len(_import(cluster, top, 30))
        _await_lease(cluster[2], top)
        each = _requests(cluster[2], sh, f"cd '{cluster[2].mount}' && {command}") / count
        expect(each < requests_max, f"{command} takes {each:.2f} requests for each file")


def a_walk_evicts_no_names(cluster):
    """The kernel asks for the inodes only in the first part of a listing, so it looks up the rest of a large one."""
    def lookups():
        return _requests(node, lambda: sh("xargs stat <../../names", cwd=node.mount), operation="lookup")

    node, used = cluster[2], _import(cluster, "service", 1, 100)
    _import(cluster, "tree/small", EVICTING // 20, 20)
    _import(cluster, "tree/large", 1, EVICTING)
    save(cluster.folder / "names", "\n".join(used))
    until(lambda: lookups() == 0, SECONDS, "the kernel caches the names of the service")
    _await_lease(node, "tree/large/d0")
    sh("find tree -size +1M", cwd=node.mount, seconds=300)
    missed = lookups()
    expect(missed <= 2, f"{missed} names are looked up again")  # The two directories can time out.


def only_root_gets_inodes_and_only_if_it_uses_files(cluster):
    """Another user could delay the kernel at will while it takes the listing."""
    node = cluster[2]
    for top, command, user in (("plain", "find plain", 0), ("user", "find linked user -name linked -size +1M", NOBODY)):
        names = _import(cluster, top, 3)
        _await_lease(node, top)
        subprocess.run(command.split(), cwd=node.mount, user=user, check=True, stdout=subprocess.DEVNULL)
        lookups = _requests(node, _stat_all, node, names, operation="lookup")
        expect(lookups >= len(names), f"after {command}, only {lookups} of {len(names)} files are looked up")


def listed_files_show_later_changes(cluster):
    directory = _listed(cluster, "changed")
    with _without_steps(cluster, "changed"):
        _change(cluster, directory)
        _expect_changed(cluster, directory)


def a_late_listing_shows_nothing_stale(cluster):
    """The files have changed when the kernel creates their inodes. A listing can miss its lease, hence the rounds."""
    _import(cluster, "late", 3)
    with _without_steps(cluster, "late"):
        for directory in ("late/d0", "late/d1", "late/d2"):
            with _late_listing(cluster[2], directory):
                _change(cluster, directory)
            _expect_changed(cluster, directory)


def a_late_listing_of_an_evicted_inode_shows_nothing_stale(cluster):
    """An open drops the attributes, but the kernel forgets that when it evicts the inode, which a remount makes it
    do. Linux 6.1 then takes the listing's attributes, unlike recent kernels."""
    node = cluster[2]
    _import(cluster, "evicted", 3)
    with _without_steps(cluster, "evicted"):
        for directory in ("evicted/d0", "evicted/d1", "evicted/d2"):
            with _late_listing(node, directory):
                os.close(os.open(node / directory / "f0", os.O_RDONLY))
                until(lambda: _requests(node, lambda: None) == 0, SECONDS, "the kernel has released the file")
                sh(f"mount -i -o remount '{node.mount}'")
            save(cluster[1] / directory / "f0", "longer")
            expect(os.stat(node / directory / "f0").st_size == len("longer"), "stat shows the new size")


def _expect_fresh_after(cluster, top, replace_daemon):
    node = cluster[2]
    _import(cluster, f"{top}-filler", 40)
    _await_lease(node, f"{top}-filler")
    sh(f"find {top}-filler -size +1M", cwd=node.mount)
    wait_settled(node)
    directory = _listed(cluster, top)
    replace_daemon(node)
    until(lambda: node.helpers("etcfs-names") and node.helpers(), SECONDS, "the new daemon has both helpers")
    with node.without_replay():
        _change(cluster, directory)
        _expect_changed(cluster, directory)
    expect(load(node / directory / "f5") == "old", "the other files are still there")


def brief_names_do_not_outlive_a_restart_in_place(cluster):
    _expect_fresh_after(cluster, "restarted", restart)


def brief_names_are_recovered_after_a_crash(cluster):
    """This case comes last, because the leader gives a node no read leases for a while after a crash."""
    _expect_fresh_after(cluster, "crashed", crash)


if __name__ == "__main__":
    run_groups(Group(WalkedCluster(names_max=NAMES_MAX), a_first_walk_takes_few_requests, a_walk_evicts_no_names,
                     only_root_gets_inodes_and_only_if_it_uses_files, listed_files_show_later_changes,
                     a_late_listing_shows_nothing_stale, a_late_listing_of_an_evicted_inode_shows_nothing_stale,
                     brief_names_do_not_outlive_a_restart_in_place, brief_names_are_recovered_after_a_crash),
               essential=[a_first_walk_takes_few_requests, a_walk_evicts_no_names])
