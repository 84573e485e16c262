#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Hard links on three nodes: a file with several names is one file, for programs and for clients of etcd."""

import ctypes
import errno
import fcntl
import os
import shutil
import struct
from concurrent.futures import ThreadPoolExecutor

from lib import etcdctl
from lib.cluster import SteadyCluster, expect_alike
from lib.harness import Worker, append, errno_of, expect, load, save, sh, until
from lib.recorder import Recorder
from lib.runner import run

NAMES_MAX = 1000  # LIMIT_NAMES
LIBC = ctypes.CDLL(None)
ROUNDS = 15
LINKS = 25  # number of links that are added and removed


def facts(path):
    status = os.lstat(path)
    return status.st_ino, status.st_nlink, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def cached_links(fd):
    """The link count that the kernel has for an open file, without a request to the daemon."""
    empty_path, dont_sync, statx_nlink, nlink_offset = 0x1000, 0x4000, 4, 16
    status = ctypes.create_string_buffer(256)
    expect(LIBC.statx(fd, b"", empty_path | dont_sync, statx_nlink, status) == 0, "statx works")
    return struct.unpack_from("I", status, nlink_offset)[0]


def all_names_of_a_file_show_the_same_file(cluster):
    n1, n2, n3 = cluster
    os.mkdir(n1 / "d")
    save(n1 / "a", "1")
    before = os.stat(n1 / "a")
    os.link(n1 / "a", n1 / "d/b")
    for node in cluster:
        expect(facts(node / "a") == facts(node / "d/b") == facts(n1 / "a"),
               f"{node.name}: both names are the same file")
        expect(os.stat(node / "a").st_nlink == 2, f"{node.name}: the file has two links")
    after = os.stat(n3 / "a")
    expect(after.st_ino == before.st_ino and after.st_mtime_ns == before.st_mtime_ns,
           "a link changes neither inode nor modification time")
    expect(after.st_ctime_ns > before.st_ctime_ns, "a link changes ctime")
    append(n2 / "d/b", "2")
    expect([load(node / "a") for node in cluster] == ["12"] * 3,
           "data written through one name is read through the other")
    os.chmod(n3 / "a", 0o600)
    os.setxattr(n3 / "a", "user.x", b"y")
    expect(os.stat(n1 / "d/b").st_mode & 0o777 == 0o600 and os.getxattr(n2 / "d/b", "user.x") == b"y",
           "attributes are the same through both names")
    os.unlink(n2 / "a")
    expect([os.stat(node / "d/b").st_nlink for node in cluster] == [1] * 3,
           "the file has one link after one of two names is removed")
    expect(load(n1 / "d/b") == "12", "the remaining name has the content")


def links_are_refused_as_on_a_local_disk(cluster):
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "one", "")
    save(n2 / "two", "")
    os.mkdir(n1 / "folder")
    for error, old, new in ((errno.EEXIST, "one", "two"), (errno.EEXIST, "one", "folder"),
                            (errno.ENOENT, "none", "new"), (errno.ENOENT, "one", "none/new"),
                            (errno.ENOTDIR, "one", "two/new"), (errno.EPERM, "folder", "new")):
        found = errno_of(os.link, n1 / old, n1 / new)
        expect(found == error, f"link {old} {new}: {errno.errorcode.get(found)}")
    expect(errno_of(os.link, n1 / "one", cluster.folder / "outside") == errno.EXDEV,
           "a link cannot lead out of the mount")
    expect(errno_of(os.link, n1 / "one", n1 / ".etcfs/new") == errno.EPERM, "a link in .etcfs is refused")


def all_types_except_directories_can_have_links(cluster):
    n1, n3 = cluster[1], cluster[3]
    os.symlink("nowhere", n1 / "symlink")
    os.mkfifo(n1 / "pipe")
    for name in ("symlink", "pipe"):
        os.link(n1 / name, n1 / f"{name}2", follow_symlinks=False)
        expect(facts(n3 / name) == facts(n3 / f"{name}2") and os.lstat(n3 / name).st_nlink == 2, name)
    expect(os.readlink(n3 / "symlink2") == "nowhere", "both names have the target")


def names_move_and_are_replaced_one_by_one(cluster):
    n1, n2, n3 = cluster
    save(n1 / "r1", "linked")
    os.link(n1 / "r1", n1 / "r2")
    os.link(n2 / "r1", n2 / "r3")
    os.rename(n1 / "r1", n1 / "r2")  # rename(2): both names are the same file, so this does nothing
    expect(os.stat(n3 / "r1").st_nlink == 3, "all three names still exist")
    os.rename(n2 / "r2", n2 / "moved")
    expect(facts(n3 / "moved") == facts(n3 / "r1") and os.stat(n3 / "moved").st_nlink == 3,
           "a renamed link is still the same file")
    save(n3 / "new", "new")
    os.rename(n3 / "new", n3 / "r1")  # as careful programs save
    expect((load(n1 / "r1"), load(n1 / "moved"), load(n1 / "r3")) == ("new", "linked", "linked"),
           "the other names keep the old file")
    expect(os.stat(n1 / "r1").st_nlink == 1 and os.stat(n1 / "r3").st_nlink == 2, "the link counts are right")
    os.mkdir(n1 / "dir")
    os.rename(n1 / "r3", n1 / "dir/r3")
    os.rename(n2 / "dir", n2 / "dir2")
    save(n3 / "moved", "again")
    expect(load(n1 / "dir2/r3") == "again", "a name that moved with its directory is still the same file")


def an_open_file_outlives_its_names(cluster):
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "o1", "content")
    os.link(n1 / "o1", n1 / "o2")
    with open(n1 / "o1", "r+", encoding="ascii") as file:
        os.unlink(n2 / "o1")
        expect(os.fstat(file.fileno()).st_nlink == 1, "the open file has one name left")
        file.write("CON")
        file.flush()
        os.fsync(file.fileno())
        expect(load(n2 / "o2") == "CONtent", "the other name has the written data")
        os.unlink(n2 / "o2")
        file.seek(0)
        expect(file.read() == "CONtent", "an open file without a name can be read")
        expect(os.fstat(file.fileno()).st_nlink == 0, "an open file without a name has no links")


def a_watch_ends_with_the_last_name_of_the_file(cluster):
    """The link count is exact, on whichever node a name is removed, and however many programs call stat meanwhile."""
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "watched", "x")
    os.mkdir(n1 / "marks")
    recorder = Recorder({"file": n1 / "watched"}, n1 / "marks")
    recorder.begin(n2 / "marks")
    lookers = [Worker(lambda: os.stat(n1 / "watched")) for _ in range(3)]
    for node in [n1, n2] * LINKS:
        for action, *names in ((os.unlink, "link"), (os.rename, "other", "link")):
            save(node / "other", "y")
            os.link(node / "watched", node / "link")
            links = [os.stat(n1 / "watched").st_nlink]
            action(*(node / name for name in names))
            links.append(os.stat(n1 / "watched").st_nlink)
            expect(links == [2, 1], f"{node.name}, {action.__name__}: {links} links")
        os.unlink(node / "link")
    for looker in lookers:
        looker.stop()
    recorder.wait_mark(n2 / "marks", "middle")
    expect({line.split()[1] for line in recorder.lines} == {"ATTRIB"}, f"the watch gets {recorder.lines}")
    os.unlink(n2 / "watched")
    expect([line.split()[1] for line in recorder.end(n2 / "marks")][-2:] == ["DELETE_SELF", "IGNORED"],
           "the watch gets DELETE_SELF when the last name is removed")


def the_kernel_keeps_a_link_while_the_removal_of_another_name_is_replayed(cluster):
    """The kernel refuses to link a file whose count it believes to be zero."""
    n1, n2 = cluster[1], cluster[2]
    os.mkdir(n1 / "counted")
    save(n1 / "counted/file", "x")
    recorder = Recorder({}, n1 / "counted")
    with n1.without_replay():
        for _ in range(8 * LINKS):
            os.link(n2 / "counted/file", n2 / "counted/there")
            os.unlink(n2 / "counted/there")
        fd = os.open(n1 / "counted/file", os.O_RDONLY)
        counts = set()
        workers = [Worker(lambda: (counts.add(cached_links(fd)), os.fstat(fd))) for _ in range(3)]
    recorder.end(n2 / "counted")
    for worker in workers:
        worker.stop()
    os.close(fd)
    expect(min(counts) > 0, "the kernel never counts zero links")


def local_and_replayed_removals_do_not_use_up_the_same_link(cluster):
    n1, n2 = cluster[1], cluster[2]
    os.mkdir(n1 / "raced")
    save(n1 / "raced/file", "x")
    recorder = Recorder({}, n1 / "raced")
    fd, counts = os.open(n1 / "raced/file", os.O_RDONLY), set()
    workers = [Worker(lambda: (counts.add(cached_links(fd)), os.fstat(fd))) for _ in range(3)]
    for number in range(2 * LINKS):
        os.link(n2 / "raced/file", n2 / "raced/there")
        recorder.wait_mark(n2 / "raced", f"mark{number}")
        with n1.without_replay():
            os.unlink(n2 / "raced/there")
            if number % 2:
                os.link(n1 / "raced/file", n1 / "raced/here")
        if not number % 2:
            os.link(n1 / "raced/file", n1 / "raced/here")
        os.unlink(n1 / "raced/here")
    recorder.stop()
    for worker in workers:
        worker.stop()
    os.close(fd)
    expect(min(counts) > 0, "the kernel never counts zero links")


def an_unsaved_file_can_be_linked(cluster):
    n1, n2 = cluster[1], cluster[2]
    with open(n1 / "fresh", "w", encoding="ascii") as file:
        file.write("half")
        file.flush()
        os.link(n1 / "fresh", n1 / "fresh2")
        expect(os.fstat(file.fileno()).st_nlink == 2, "an unsaved file can have two links")
        file.write(" and half")
    expect(load(n2 / "fresh2") == "half and half", "both names have the whole content")


def clients_of_etcd_write_and_watch_any_name(cluster):
    n1, n2, n3 = cluster
    first = etcdctl.put(n1, "/e1", b"1")
    os.link(n2 / "e1", n2 / "e2")
    expect(load(n3 / "e2") == "1" and etcdctl.get(n1, "/e1")["mod_revision"] == first,
           "a link does not change the revision of the old name")
    revision = etcdctl.put(n3, "/e2", b"2")
    expect(load(n1 / "e1") == "2", "a put to one name changes the other")
    one, two = etcdctl.get(n2, "/e1"), etcdctl.get(n2, "/e2")
    expect(one["value"] == two["value"] == b"2" and one["mod_revision"] == two["mod_revision"] == revision,
           "both keys change in one revision")
    save(n1 / "e1", "3")
    etcdctl.run(n1, "del", "/e1")
    events = etcdctl.watched(n2, "/e", first, "/e1") and etcdctl.watched(n2, "/e2", first, "/e2")
    expect(events[0]["value"] == b"1", "a link causes an event for the new key")
    expect(load(n3 / "e2") == "3" and os.stat(n3 / "e2").st_nlink == 1, "deleting one key leaves the other")


def a_lock_made_of_links_has_one_holder(cluster):
    """As with /etc/passwd.lock: a program links its own file to the name of the lock, and checks the link count."""
    held, most = [], []

    def work(node):
        mine = node / f"lock.{node.name}"
        for _ in range(ROUNDS):
            save(mine, node.name)
            while error := errno_of(os.link, mine, node / "lock"):
                expect(error == errno.EEXIST, f"link() may only fail with EEXIST, not with {os.strerror(error)}")
            expect(os.stat(mine).st_nlink == 2, "the link is counted")
            held.append(node.name)
            most.append(len(held))
            held.remove(node.name)
            os.unlink(node / "lock")
            os.unlink(mine)
    with ThreadPoolExecutor() as pool:
        list(pool.map(work, cluster))
    expect(most == [1] * ROUNDS * 3, f"the lock was held {len(most)} times, at most by {max(most, default=0)} at once")


def a_save_is_never_seen_in_part_under_any_name(cluster):
    n1, n2, n3 = cluster
    save(n1 / "w1", "a" * 5000)
    os.link(n1 / "w1", n1 / "w2")

    def look():
        text = load(n2 / "w2")
        expect(len(set(text)) == 1 and len(text) == 5000, f"{len(text)} bytes of {set(text)}")
    reader = Worker(look)
    for letter in "bcdefghij":
        save(n3 / ("w1" if letter in "bdfhj" else "w2"), letter * 5000)
    reader.stop()
    expect(load(n1 / "w1") == load(n1 / "w2") == "j" * 5000, "both names have the last save")


def programs_keep_links(cluster):
    n1, n2, n3 = cluster
    os.mkdir(n1 / "tree")
    sh("mkdir sub && echo 1 > a && ln a sub/b && ln -s a s && ln s sub/s2 && echo 2 > c", cwd=n1 / "tree")
    sh("cp -al tree copy", cwd=n2.mount)
    expect(os.stat(n3 / "copy/a").st_nlink == 4, "cp -al makes links")
    shutil.rmtree(n3 / "copy")
    sh("tar --format=pax -cf all.tar tree && mkdir untarred && tar -xf all.tar -C untarred", cwd=n1.mount)
    expect(facts(n2 / "untarred/tree/a")[:2] == facts(n2 / "untarred/tree/sub/b")[:2], "tar keeps links")
    expect_alike(n2 / "untarred/tree", n2 / "tree")
    sh("rsync -aH tree/ synced", cwd=n3.mount)
    expect(os.stat(n1 / "synced/a").st_nlink == 2, "rsync -H keeps links")
    sh("git init -q repository && cd repository && echo x > f && git add f"
       " && git -c user.name=n -c user.email=e commit -qm m", cwd=n1.mount)
    sh("git clone -q --local repository clone && cd clone && git fsck", cwd=n2.mount)
    objects = sh("find clone/.git/objects -type f -links 2", cwd=n3.mount).split()
    expect(len(objects) == 3, f"git clone --local links all objects: {objects}")


def packages_and_accounts_are_changed(cluster):
    """dpkg keeps replaced files with a link, and useradd locks with one."""
    n1, n2, work = cluster[1], cluster[2], cluster.folder / "package"
    sh("mkdir -p package/DEBIAN package/etc/p admin/info admin/updates && touch admin/status admin/available",
       cwd=cluster.folder)
    save(work / "DEBIAN/conffiles", "/etc/p/conf\n")
    for version in (1, 2):
        save(work / "DEBIAN/control", f"Package: p\nVersion: {version}\nArchitecture: all\n"
                                      "Maintainer: n <n@e>\nDescription: d\n")
        save(work / "etc/p/conf", f"{version}\n")
        sh("dpkg-deb --root-owner-group -b package p.deb", cwd=cluster.folder)
        sh(f"dpkg --force-confnew --instdir={n1.mount} --admindir=admin -i p.deb", cwd=cluster.folder)
        expect(load(n2 / "etc/p/conf") == f"{version}\n", f"version {version} is installed")
        save(n2 / "etc/p/conf", "mine\n")
    sh(f"sed -i s/mine/again/ {n1.mount}/etc/p/conf && dpkg --force-confnew --force-confask --instdir={n1.mount}"
       " --admindir=admin -i p.deb", cwd=cluster.folder)
    expect(load(n2 / "etc/p/conf.dpkg-old") == "again\n", "dpkg keeps the replaced file")
    for name, line in (("passwd", "root:x:0:0::/root:/bin/sh"), ("group", "root:x:0:"), ("shadow", "root:*:1::::::"),
                       ("gshadow", "root:*::")):
        save(n1 / "etc" / name, line + "\n")
    sh(f"useradd --prefix {n1.mount} -M -u 1234 someone")
    expect("someone:x:1234:" in load(n2 / "etc/passwd"), "useradd has added the account")


def locks_and_access_lists_belong_to_the_file_not_the_name(cluster):
    n1, n2, n3 = cluster
    save(n1 / "l1", "0123456789")
    os.link(n1 / "l1", n1 / "l2")
    one, two = os.open(n1 / "l1", os.O_RDWR), os.open(n2 / "l2", os.O_RDWR)
    exclusive = fcntl.LOCK_EX | fcntl.LOCK_NB
    for lock, unlock in ((lambda fd: fcntl.flock(fd, exclusive), lambda fd: fcntl.flock(fd, fcntl.LOCK_UN)),
                         (lambda fd: fcntl.lockf(fd, exclusive, 5), lambda fd: fcntl.lockf(fd, fcntl.LOCK_UN, 5))):
        lock(one)
        expect(errno_of(lock, two) == errno.EAGAIN, "a lock through one name blocks the other name on another node")
        os.rename(n3 / "l1", n3 / "l3")
        expect(errno_of(lock, two) == errno.EAGAIN, "the lock stays when the name changes")
        os.rename(n3 / "l3", n3 / "l1")
        unlock(one)
        lock(two)
        unlock(two)
    fcntl.flock(one, fcntl.LOCK_EX)
    os.unlink(n3 / "l1")
    expect(errno_of(fcntl.flock, two, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN,
           "the lock stays when the name is removed")
    os.close(one)
    fcntl.flock(two, fcntl.LOCK_EX)
    os.close(two)
    os.link(n1 / "l2", n1 / "l1")
    sh("setfacl -m u:1001:rw l1", cwd=n2.mount)
    expect("user:1001:rw-" in sh("getfacl -n l2", cwd=n3.mount),
           "an access control list set through one name is valid for the other")
    sh("setfacl -b l2", cwd=n3.mount)
    expect("1001" not in sh("getfacl -n l1", cwd=n1.mount), "it can be removed through the other name")


def a_link_over_the_maximum_is_refused(cluster):
    n1, n2 = cluster[1], cluster[2]
    os.mkdir(n1 / "many")
    save(n1 / "many/0", "")
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda at: os.link(n1 / "many/0", n1 / f"many/{at}"), range(1, NAMES_MAX)))
    expect(errno_of(os.link, n2 / "many/7", n2 / "many/new") == errno.EMLINK, "one link more fails with EMLINK")
    expect(os.stat(n2 / "many/7").st_nlink == NAMES_MAX, "the link count has all names")
    save(n2 / "many/7", "x")
    expect(load(n1 / "many/999") == "x", "a save changes all names")


def links_survive_restarts_and_reach_nodes_that_were_away(cluster):
    n1, n2, n3 = cluster
    save(n1 / "s1", "1")
    os.link(n1 / "s1", n1 / "s2")
    n3.stop()
    os.link(n2 / "s1", n2 / "s3")
    save(n2 / "s2", "2")
    os.unlink(n2 / "s1")
    n3.start().wait_ready()
    expect(load(n3 / "s3") == "2", "the restarted node gets the new link from the log")
    until(lambda: os.stat(n3 / "s2").st_nlink == 2, 30, "the removed link is gone once watchers got its event")
    late = cluster.join(n1).wait_ready()
    until(lambda: facts(late / "s2") == facts(n1 / "s3"), 30, "a new member has the links")
    save(late / "s3", "3")
    expect(load(n1 / "s2") == "3", "a save on the new member changes all names")
    expect(len({etcdctl.revision(node) for node in cluster}) == 1, "all nodes have the same revision")


if __name__ == "__main__":
    run(SteadyCluster(3), all_names_of_a_file_show_the_same_file, links_are_refused_as_on_a_local_disk,
        all_types_except_directories_can_have_links, names_move_and_are_replaced_one_by_one,
        an_open_file_outlives_its_names, a_watch_ends_with_the_last_name_of_the_file, an_unsaved_file_can_be_linked,
        the_kernel_keeps_a_link_while_the_removal_of_another_name_is_replayed,
        local_and_replayed_removals_do_not_use_up_the_same_link,
        clients_of_etcd_write_and_watch_any_name, a_lock_made_of_links_has_one_holder,
        a_save_is_never_seen_in_part_under_any_name, programs_keep_links, packages_and_accounts_are_changed,
        locks_and_access_lists_belong_to_the_file_not_the_name, a_link_over_the_maximum_is_refused,
        links_survive_restarts_and_reach_nodes_that_were_away,
        needs=["git", "rsync", "tar", "etcdctl", "dpkg-deb", "useradd", "setfacl"],
        essential=[all_names_of_a_file_show_the_same_file, links_are_refused_as_on_a_local_disk,
                   names_move_and_are_replaced_one_by_one, an_open_file_outlives_its_names,
                   clients_of_etcd_write_and_watch_any_name])
