#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Objects that another node or a client removes while programs here hold them or name them. No call says ESTALE."""

import collections
import contextlib
import errno
import fcntl
import os
import stat
import struct
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import Worker, errno_of, expect, load, save, scaled, sh, until
from lib.runner import Group, run_groups

ROUNDS = int(os.environ.get("ROUNDS", 20))
ARRIVAL_SECONDS = 0.29  # just below HELD_ARRIVAL_MS
MOVES = 20
# An access control list with an entry for user 7: a version, then tag, permissions and id of each entry.
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 7, -1, 2, 5, 7, 4, 5, -1, 16, 5, -1, 32, 0, -1)


def catch_up(node):
    """Also with --reads=local: a linearizable read ends when the node has applied all earlier changes."""
    with urllib.request.urlopen(f"{node.client_url}/v3/kv/range", b'{"key": "Lw=="}', scaled(30)) as answer:
        answer.read()


def attributes_can_be_set(fd, what):
    os.fchmod(fd, 0o710)
    os.fchown(fd, 5, 6)
    os.utime(fd, (1, 2))
    os.setxattr(fd, "user.new", b"n")
    status = os.fstat(fd)
    found = stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid, status.st_mtime, status.st_nlink
    expect(found == (0o710, 5, 6, 2, 0), f"{what}: {status}")
    expect(os.getxattr(fd, "user.new") == b"n" and "user.new" in os.listxattr(fd), f"{what} has the new attribute")
    os.removexattr(fd, "user.new")
    for name in ["access"] + ["default"] * stat.S_ISDIR(status.st_mode):
        os.setxattr(fd, f"system.posix_acl_{name}", ACL)
        expect(os.getxattr(fd, f"system.posix_acl_{name}") == ACL, f"{what} has the {name} list")
    expect(errno_of(os.getxattr, fd, "user.etcfs.ttl") == errno.ENODATA, f"{what} has no time to live")
    expect(errno_of(os.setxattr, fd, "user.etcfs.ttl", b"9") == errno.ENOENT, f"{what} gets no time to live")


def descriptors_outlive_the_names(cluster):
    here, there = cluster[1], cluster[2]
    sh("echo text > file && echo path > path && ln -s target link", cwd=here.mount)
    os.setxattr(here / "file", "user.old", b"o")
    file = os.open(here / "file", os.O_RDWR)
    path, link = (os.open(here / name, os.O_PATH | os.O_NOFOLLOW) for name in ("path", "link"))
    catch_up(there)
    with here.without_replay():
        sh("rm file path link", cwd=there.mount)
        catch_up(here)
        expect(os.getxattr(file, "user.old") == b"o", "the file keeps its attribute")
        attributes_can_be_set(file, "the file")
        fcntl.flock(file, fcntl.LOCK_EX)
        expect(os.pread(file, 9, 0) == b"text\n", "the file keeps its content")
        expect(os.readlink("", dir_fd=link) == "target", "the link keeps its target")
        save(f"/proc/self/fd/{path}", "more\n", os.O_WRONLY | os.O_APPEND)
        expect(load(f"/proc/self/fd/{path}") == "path\nmore\n", "an O_PATH descriptor can be opened for writing")
        root = os.open(here.mount, os.O_PATH)
        linked = errno_of(lambda: os.link(f"/proc/self/fd/{path}", "again", dst_dir_fd=root, follow_symlinks=True))
        expect(linked == errno.ENOENT, f"a removed file gets no new name: {linked}")
    for fd in (file, path, link):
        until(lambda fd=fd: os.fstat(fd).st_nlink == 0, 10, "no link is left")
        os.close(fd)
    os.close(root)


def a_replaced_file_can_be_opened_after_a_compaction(cluster):
    """An O_PATH descriptor stands for an open(2) that has looked up the name just before the file is replaced."""
    here, there = cluster[1], cluster[2]

    def compact():
        save(there / "later", "")
        os.unlink(there / "later")
        there.etcfs("compact", "--yes", etcdctl.revision(there))
        catch_up(here)

    sh("echo old > kept && echo old > lost", cwd=there.mount)
    compact()
    kept, lost = (os.open(here / name, os.O_PATH) for name in ("kept", "lost"))
    with here.without_replay():
        sh("sed -i s/old/new/ kept lost", cwd=there.mount)
        catch_up(here)
        expect(load(f"/proc/self/fd/{kept}") == "old\n", "a content that is older than the compaction is found")
        compact()
        expect(load(here / "lost") == "new\n", "if the old content is gone, the name leads to the new one")
        expect(errno_of(load, f"/proc/self/fd/{lost}") == errno.ENOENT, "the old file never shows the new content")
    os.close(kept)
    os.close(lost)


def a_removed_file_is_created_again(cluster):
    here, there = cluster[1], cluster[2]
    for flags in (0, os.O_TRUNC, os.O_APPEND):
        save(here / "lock", "old")
        with open(here / "lock", encoding="utf-8") as old, here.without_replay():
            catch_up(there)
            os.unlink(there / "lock")
            catch_up(here)
            save(here / "lock", "n", os.O_WRONLY | os.O_CREAT | flags)
            expect(old.read() == "old", "the old file is another one")
        catch_up(there)
        until(lambda: errno_of(os.stat, there / "lock") == 0 and load(there / "lock") == "n", 10, "the file is saved")


def a_removed_working_directory_is_empty_and_keeps_its_attributes(cluster):
    here, there = cluster[1], cluster[2]
    removals = {"here": lambda: os.rmdir(here / "here"), "there": lambda: os.rmdir(there / "there"),
                "replaced": lambda: sh("mkdir new && mv -T new replaced", cwd=there.mount),
                "client": lambda: etcdctl.run(there, "del", "/client/key")}
    etcdctl.put(here, "/client/key", b"x")
    for name, remove in removals.items():
        if name != "client":
            os.mkdir(here / name, 0o751)
            os.chown(here / name, 3, 4)
            os.setxattr(here / name, "user.old", b"o")
        fd = os.open(here / name, os.O_RDONLY)
        before = os.fstat(fd)
        catch_up(there)
        with here.without_replay():
            remove()
            catch_up(here)
            made = [errno_of(lambda: os.mkdir("x", dir_fd=fd)), errno_of(lambda: os.symlink("x", "y", dir_fd=fd))]
            expect(made == [errno.ENOENT] * 2, f"{name}: nothing can be made in it: {made}")
        until(lambda: os.fstat(fd).st_nlink == 0, 10, f"{name} has no link")
        listed = sh(f"env -C /proc/{os.getpid()}/fd/{fd} ls -la . 2>&1")
        expect(listed.strip() == "total 0", f"{name}: ls says {listed}")
        after = os.fstat(fd)
        expect(after[:2] + after[4:6] == before[:2] + before[4:6], f"{name} was {before}, and is {after}")
        expect(name == "client" or os.getxattr(fd, "user.old") == b"o", f"{name} keeps its attribute")
        attributes_can_be_set(fd, name)
        os.close(fd)


def a_directory_that_one_transaction_replaces_is_never_empty(cluster):
    here, there = cluster[1], cluster[2]
    etcdctl.put(here, "/swapped/old", b"x")
    until(lambda: os.listdir(here / "swapped") == ["old"], 10, "the kernel knows the directory")
    with here.without_replay():
        etcdctl.run(there, "txn", value=b"\ndel /swapped/old\nput /swapped/new y\n\n\n")
        catch_up(here)
        expect(load(here / "swapped/new") == "y", "the path leads into the new directory")


def race(cluster, step, allowed):
    """Runs step(node, call) twice on each node at once. call(name, function, …) returns None for an error, which must
    be in allowed[name]."""
    errors, rounds = collections.Counter(), collections.Counter()

    def call(name, function, *arguments):
        try:
            return function(*arguments)
        except OSError as error:
            if error.errno not in allowed.get(name, ()):
                errors[name, errno.errorcode[error.errno]] += 1
            return None

    def counted(node, number):
        step(node, call)
        rounds[node.name, number] += 1

    workers = [Worker(lambda node=node, number=number: counted(node, number)) for node in cluster for number in (1, 2)]
    try:
        until(lambda: sum(rounds.values()) >= ROUNDS * len(workers), 120, "all rounds end")
    finally:
        for worker in workers:
            worker.stop()
    expect(not errors, f"errors that a local filesystem does not have: {dict(errors)}")


def lock_files_come_and_go_on_all_nodes(cluster):
    def step(node, call):
        for flags in (0, os.O_TRUNC, os.O_EXCL):
            fd = call("excl" if flags == os.O_EXCL else "open", os.open, node / "pid", os.O_RDWR | os.O_CREAT | flags)
            if fd is None:
                continue
            call("flock", fcntl.flock, fd, fcntl.LOCK_SH)
            call("fstat", os.fstat, fd)
            call("stat", os.stat, node / "pid")
            call("write", os.write, fd, b"1")
            call("fchmod", os.fchmod, fd, 0o644)
            call("unlink", os.unlink, node / "pid")
            call("listxattr", os.listxattr, fd)
            call("read", os.pread, fd, 9, 0)
            call("fstat", os.fstat, fd)
            call("close", os.close, fd)
    race(cluster, step, {"excl": [errno.EEXIST], "stat": [errno.ENOENT], "unlink": [errno.ENOENT]})


def directories_and_links_come_and_go_on_all_nodes(cluster):
    def step(node, call):
        call("mkdir", os.mkdir, node / "d")
        call("symlink", os.symlink, "target", node / "d/link")
        call("readlink", os.readlink, node / "d/link")
        call("link", lambda: os.link(node / "d/link", node / "d/twin", follow_symlinks=False))
        call("chmod", os.chmod, node / "d", 0o755)
        call("list", os.listdir, node / "d")
        call("unlink", os.unlink, node / "d/link")
        call("unlink", os.unlink, node / "d/twin")
        call("rmdir", os.rmdir, node / "d")
    absent, either = [errno.ENOENT], [errno.ENOENT, errno.EEXIST]
    race(cluster, step, {"mkdir": [errno.EEXIST], "symlink": either, "readlink": absent, "link": either,
                         "chmod": absent, "list": absent, "unlink": absent, "rmdir": [errno.ENOENT, errno.ENOTEMPTY]})


# User 7, also in group 8, creates a file, waits for a line, and saves. Prints the errno.
CREATOR = """
import os, sys
os.chdir(sys.argv[1])
os.setgroups([8]), os.setgid(7), os.setuid(7)
fd = os.open(sys.argv[2], os.O_RDWR | os.O_CREAT)
print(flush=True), input()
try:
    os.write(fd, b"X")
    if sys.argv[2] == "chmod":
        os.fchmod(fd, 0o666)
    os.close(fd)
    print(0)
except OSError as error:
    print(error.errno)
"""


def a_new_file_joins_the_file_of_another_user_only_with_permission(cluster):
    here, there = cluster[1], cluster[2]
    os.mkdir(here / "shared")
    os.chmod(here / "shared", 0o1777)
    catch_up(there)
    for name, mode, error in (("secret", 0o600, errno.EACCES), ("group", 0o660, 0), ("chmod", 0o660, errno.EACCES)):
        with subprocess.Popen([sys.executable, "-c", CREATOR, here / "shared", name], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as creator:
            creator.stdout.readline()
            save(there / "shared" / name, "root")
            os.chown(there / "shared" / name, 0, 8)
            os.chmod(there / "shared" / name, mode)
            catch_up(here)  # with --reads=local, the permissions count that this node knows
            said = int(creator.communicate(b"\n", timeout=scaled(60))[0])
        catch_up(there)
        found = said, load(there / "shared" / name), stat.S_IMODE(os.stat(there / "shared" / name).st_mode)
        expect(found == (error, "root" if error else "Xoot", mode), f"{name}: {found}")


def _errno_of_user_7(action):
    """In another thread than the one that writes the file."""
    os.seteuid(7)
    try:
        with ThreadPoolExecutor() as pool:
            return pool.submit(errno_of, action).result()
    finally:
        os.seteuid(0)


def a_new_file_that_others_use_joins_only_a_file_with_its_permissions(cluster):
    here, there = cluster[1], cluster[2]
    cluster.folder.chmod(0o755)
    held = []
    cases = {"opened": (0o600, lambda: held.append(os.open(here / "opened", os.O_RDONLY))),
             "truncated": (0o600, lambda: os.truncate(here / "truncated", 1)),
             "alike": (0o666, lambda: held.append(os.open(here / "alike", os.O_RDONLY)))}
    for name, (mode, use) in cases.items():
        umask = os.umask(0)
        fd = os.open(here / name, os.O_WRONLY | os.O_CREAT, 0o666)
        other = os.open(there / name, os.O_WRONLY | os.O_CREAT, mode)
        os.umask(umask)
        os.write(other, b"secret")
        os.close(other)
        _errno_of_user_7(use)
        error = errno_of(os.fsync, fd)
        errno_of(os.close, fd)
        catch_up(there)
        expect(load(there / name) == "secret", f"{name}: user 7 has changed the file")
        if held:
            with contextlib.suppress(OSError), open(held.pop(), "rb") as file:
                seen = file.read() if mode == 0o600 else b""
                expect(seen == b"", f"{name}: user 7 reads {seen}")
            expect(error == (0 if mode == 0o666 else errno.EACCES), f"{name}: fsync says {error}")


def a_moved_directory_waits_for_the_replay_but_not_for_a_stuck_one(cluster):
    """The kernel cannot always move a directory by itself: see rule 10 in fs/cache/cache.h. If every move could cause
    a wait that reaches the limit, programs that lock these parents would delay the events of the whole mount."""
    here, there, waited = cluster[1] / "moves", cluster[2] / "moves", []
    for number in range(MOVES):
        sh(f"mkdir -p moves/old/{number} moves/new{number}", cwd=cluster[1].mount)
    with cluster[1].without_replay():
        for number in range(MOVES):
            began = time.monotonic()
            os.rename(there / f"old/{number}", there / f"new{number}/directory")
            os.stat(here / f"new{number}/directory")
            waited.append(time.monotonic() - began >= ARRIVAL_SECONDS)
    expect(waited[0], "the first call waits for the replay")
    expect(sum(waited) < MOVES / 2, f"later calls do not wait, also in other directories: {waited}")


CASES = (descriptors_outlive_the_names, a_removed_file_is_created_again,
         a_replaced_file_can_be_opened_after_a_compaction,
         a_removed_working_directory_is_empty_and_keeps_its_attributes, lock_files_come_and_go_on_all_nodes,
         directories_and_links_come_and_go_on_all_nodes, a_directory_that_one_transaction_replaces_is_never_empty,
         a_new_file_joins_the_file_of_another_user_only_with_permission,
         a_new_file_that_others_use_joins_only_a_file_with_its_permissions)

if __name__ == "__main__":
    run_groups(Group(Cluster(3), *CASES),
               Group(Cluster(2), a_moved_directory_waits_for_the_replay_but_not_for_a_stuck_one), needs=["etcdctl"])
