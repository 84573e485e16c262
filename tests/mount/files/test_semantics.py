#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The meaning of saves, appends, exclusive creates, renames and inode numbers if two nodes use them at once."""

import ctypes
import errno
import os
import signal
import stat
import threading

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import Worker, append, children, errno_of, expect, load, save, sh, until
from lib.runner import run

ROUNDS = 60


def revision(cluster):
    """After all saves, also those of other nodes: cluster[1] may not have applied them yet."""
    return etcdctl.revision(cluster[1])


def a_save_is_one_revision(cluster):
    n1 = cluster[1]
    for what, command in (("a new file", "echo x > saved"), ("an existing file", "echo y > saved"),
                          ("an append", "echo z >> saved"), ("a larger file", "seq 20000 > saved")):
        before = revision(cluster)
        sh(command, cwd=n1.mount)
        expect(revision(cluster) == before + 1, f"{what} made {revision(cluster) - before} revisions")
    expect(os.getxattr(cluster[2] / "saved", "user.etcfs.version") == b"4",
           "an attribute counts the versions of the file")
    expect(int(os.getxattr(cluster[2] / "saved", "user.etcfs.revision")) == revision(cluster),
           "an attribute has the revision of the file")


def attributes_that_stay_make_no_revision(cluster):
    os.mkdir(cluster[1] / "stays")
    save(cluster[1] / "stays/file", "")
    for name in ("stays", "stays/file"):
        for change in (lambda path: os.chmod(path, 0o2750), lambda path: os.chown(path, 3, 4),
                       lambda path: os.chmod(path, 0o750), lambda path: os.chmod(path, 0o1750),
                       lambda path: os.utime(path, ns=(5, 6)), lambda path: os.utime(path, ns=(7, 6)),
                       lambda path: os.utime(path, ns=(7, 8))):
            status = os.stat(cluster[1] / name)
            before = revision(cluster)
            change(cluster[1] / name)
            changed = os.stat(cluster[1] / name)
            change(cluster[2] / name)
            made = revision(cluster) - before
            expect(made == (status.st_ctime_ns != changed.st_ctime_ns) and os.stat(cluster[1] / name) == changed,
                   f"the same change of {name} twice makes {made} revisions")
        expect((changed.st_mode & 0o7777, changed.st_uid, changed.st_atime_ns, changed.st_mtime_ns) ==
               (0o1750, 3, 7, 8), f"{name} has {changed}")


def ls_need_not_ask_each_file_for_a_label(cluster):
    expect(errno_of(os.getxattr, cluster[1].mount, "security.selinux") == errno.EOPNOTSUPP, "there are no labels")
    expect(errno_of(os.getxattr, cluster[1].mount, "security.capability") == errno.ENODATA, "there are no capabilities")


def mode_and_owner_of_a_new_file_come_with_its_content(cluster):
    """As sed -i, install and cp do it: create the file with O_EXCL, set mode and owner, then write."""
    n1, n2 = cluster[1], cluster[2]
    before = revision(cluster)
    fd = os.open(n1 / "made", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    os.fchown(fd, 3, 4)
    os.fchmod(fd, 0o640)
    expect(stat.S_IMODE(os.fstat(fd).st_mode) == 0o640, "the creating process sees the new mode at once")
    os.write(fd, b"content")
    os.close(fd)
    expect(revision(cluster) == before + 2, f"made and saved in {revision(cluster) - before} revisions")
    status = os.stat(n2 / "made")
    expect((stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid) == (0o640, 3, 4), f"n2 sees {status}")
    os.chmod(n1 / "made", 0o600)
    expect(stat.S_IMODE(os.stat(n2 / "made").st_mode) == 0o600, "after the close, every node sees a new mode at once")


def a_mode_that_is_set_before_the_content_comes_with_it(cluster):
    """Programs that save a secret first make sure that nobody else can read the file."""
    n1, n2 = cluster[1], cluster[2]
    save(n2 / "secret", "old")
    before = revision(cluster)
    fd = os.open(n1 / "secret", os.O_WRONLY | os.O_TRUNC)
    os.fchmod(fd, 0o600)
    expect(load(n2 / "secret") == "old", f"another node sees the emptied file: {load(n2 / 'secret')!r}")
    os.write(fd, b"new")
    os.close(fd)
    expect(load(n2 / "secret") == "new" and os.stat(n2 / "secret").st_mode & 0o777 == 0o600, "both are saved")
    expect(revision(cluster) == before + 1, "the save is one revision")


def a_reader_never_sees_an_empty_or_half_file(cluster):
    n1, n2 = cluster[1], cluster[2]
    texts = {letter * 5000 + "\n" for letter in "abcdefgh"}
    save(n1 / "whole", min(texts))
    seen = []

    def look():
        seen.append(load(n2 / "whole"))
        expect(seen[-1] in texts, f"a reader saw an incomplete file: {len(seen[-1])} bytes, {set(seen[-1])}")
    reader = Worker(look)
    for _ in range(ROUNDS // 10):
        for text in sorted(texts):
            save(n1 / "whole", text)
    reader.stop()
    expect(len(set(seen)) > 1, "the reader saw at least one change")


def appends_of_two_nodes_keep_all_lines(cluster):
    def write(node):
        for i in range(ROUNDS):
            append(node / "appended", f"{node.name}-{i}\n")
    threads = [threading.Thread(target=write, args=[node]) for node in cluster]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    wanted = {f"{node.name}-{i}" for node in cluster for i in range(ROUNDS)}
    for node in cluster:
        lines = load(node / "appended").splitlines()
        expect(len(lines) == len(wanted) and set(lines) == wanted, f"{node.name} has {len(lines)} lines")


def an_exclusive_create_has_one_winner(cluster):
    os.mkdir(cluster[1] / "locks")
    for i in range(ROUNDS // 3):
        won, line = [], threading.Barrier(len(cluster.nodes))

        def take(node, name=f"locks/{i}", won=won, line=line):
            line.wait()
            if errno_of(save, node / name, node.name, os.O_WRONLY | os.O_CREAT | os.O_EXCL) == 0:
                won.append(node.name)
        threads = [threading.Thread(target=take, args=[node]) for node in cluster]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        expect(len(won) == 1, f"round {i}: {won} created it")
        expect(load(cluster[2] / f"locks/{i}") == won[0], "the file has the winner's content")


def an_open_file_outlives_its_name(cluster):
    n1, n2 = cluster[1], cluster[2]
    save(n1 / "doomed", "still here")
    with open(n1 / "doomed", encoding="ascii") as here, open(n2 / "doomed", encoding="ascii") as there:
        os.unlink(n2 / "doomed")
        expect(not os.path.exists(n1 / "doomed"), "the name is gone on n1")
        expect(here.read() == "still here" and there.read() == "still here", "both open files can still be read")
        expect(os.fstat(here.fileno()).st_size == 10, "an open file without a name has its size")


def a_rename_over_a_file_is_atomic(cluster):
    n1, n3 = cluster[1], cluster[3]
    save(n1 / "target", "0")

    def look():
        seen = load(n3 / "target")
        expect(seen.isdigit(), f"the reader saw {seen!r}, an incomplete file")
        expect(os.stat(n3 / "target").st_size > 0, "the reader never sees the size 0")
    reader = Worker(look)
    for i in range(ROUNDS):
        save(n1 / "target.new", str(i))
        os.rename(n1 / "target.new", n1 / "target")
        expect(load(n3 / "target") == str(i), f"n3 must read the newest rename of n1: {i}")
    reader.stop()


def all_nodes_can_replace_a_file_at_once(cluster):
    def replace(node):
        save(node / f"new.{node.name}", node.name)
        os.rename(node / f"new.{node.name}", node / "replaced")
    workers = [Worker(lambda node=node: replace(node)) for node in cluster]
    for _ in range(ROUNDS * 2):
        save(cluster[1] / "new", "here")
        os.rename(cluster[1] / "new", cluster[1] / "replaced")
    for worker in workers:
        worker.stop()


def a_new_file_has_the_content_of_one_save(cluster):
    """Both nodes create it, as `>both` does."""
    n1, n2 = cluster[1], cluster[2]
    fd = os.open(n1 / "both", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    os.write(fd, b"short\n")
    save(n2 / "both", "much longer\n")
    os.close(fd)
    expect(load(n2 / "both") in ("short\n", "much longer\n"), f"the file is a mixture: {load(n2 / 'both')!r}")


def two_renames_of_one_file_have_one_winner(cluster):
    n1, n2 = cluster[1], cluster[2]
    for i in range(ROUNDS // 3):
        save(n1 / f"from{i}", "x")
        errors = {}

        def move(node, name=f"from{i}", errors=errors):
            errors[node.name] = errno_of(os.rename, node / name, node / f"{name}.{node.name}")
        threads = [threading.Thread(target=move, args=[node]) for node in (n1, n2)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        expect(sorted(errors.values()) == [0, errno.ENOENT], f"round {i}: {errors}")


def a_directory_with_a_new_file_is_not_removed(cluster):
    n1, n2 = cluster[1], cluster[2]
    for i in range(ROUNDS // 3):
        os.mkdir(n1 / f"dir{i}")
        errors = {}

        def fill(name=f"dir{i}", errors=errors):
            errors["fill"] = errno_of(save, n2 / f"{name}/f", "x")
        thread = threading.Thread(target=fill)
        thread.start()
        errors["rmdir"] = errno_of(os.rmdir, n1 / f"dir{i}")
        thread.join()
        one_lost = errors in ({"fill": 0, "rmdir": errno.ENOTEMPTY}, {"fill": errno.ENOENT, "rmdir": 0})
        expect(one_lost, f"round {i}: {errors}")


def a_directory_is_not_empty_if_another_node_made_an_entry_under_the_name_of_an_unsaved_file(cluster):
    n1, n2 = cluster[1], cluster[2]
    os.mkdir(n1 / "taken")
    with open(n1 / "taken/name", "w", encoding="utf-8") as file:
        os.mkdir(n2 / "taken/name")
        expect(errno_of(os.rmdir, n1 / "taken") == errno.ENOTEMPTY,
               "the directory is not empty, because it contains a new directory")
        file.write("lost")
        expect(errno_of(file.close) == errno.EISDIR, "the writer gets an error, because its name is a directory now")


def rmdir_never_removes_another_directory_that_was_moved_there(cluster):
    """One node removes a directory while another node moves a different one to its place. The directory that remains
    must be usable."""
    n1, n2 = cluster[1], cluster[2]
    for name in ("here", "there"):
        os.mkdir(n1 / name)
    held = [os.open(n1 / name, os.O_RDONLY) for name in ("here", "there")]  # so that the kernel keeps them
    libc, exchange = ctypes.CDLL(None), 2  # RENAME_EXCHANGE
    swapper = Worker(lambda: libc.renameat2(-100, os.fsencode(n2 / "here"), -100, os.fsencode(n2 / "there"), exchange))
    for _ in range(ROUNDS * 3):
        while errno_of(os.rmdir, n1 / "here") == errno.ESTALE:
            pass  # exchanged twice in the meantime
        expect(errno_of(os.mkdir, n1 / "there/new") == 0, "the other directory is usable")
        os.rmdir(n1 / "there/new")
        os.mkdir(n1 / "here")
        held.append(os.open(n1 / "here", os.O_RDONLY))
    swapper.stop()
    for fd in held:
        os.close(fd)


def nothing_is_in_a_directory_that_another_node_removed(cluster):
    """This must hold before the kernel has learned of the removal from the helper process. `rm -rf` of one tree on two
    nodes accepts only ENOENT."""
    n1, n2 = cluster[1], cluster[2]
    os.mkdir(n1 / "removed")
    save(n1 / "removed/file", "x")
    directory = os.open(n1 / "removed", os.O_RDONLY)
    os.stat("file", dir_fd=directory)
    helpers = n1.helpers()
    for helper in helpers:
        os.kill(helper, signal.SIGSTOP)
    try:
        sh("rm -r removed", cwd=n2.mount)
        calls = {"unlink": os.unlink, "rmdir": os.rmdir, "stat": os.stat, "mkdir": os.mkdir}
        found = {name: errno_of(lambda call=call: call("file", dir_fd=directory)) for name, call in calls.items()}
        found["create"] = errno_of(lambda: os.open("new", os.O_CREAT | os.O_WRONLY, dir_fd=directory))
        listed = os.listdir(directory)
    finally:
        for helper in helpers:
            os.kill(helper, signal.SIGCONT)
        os.close(directory)
    expect(set(found.values()) == {errno.ENOENT}, f"all calls must fail with ENOENT: {found}")
    expect(listed == [], f"the directory must be listed as empty: {listed}")


def times_and_modes_are_the_same_on_all_nodes(cluster):
    n1 = cluster[1]
    save(n1 / "timed", "x")
    os.utime(n1 / "timed", ns=(1_111_111_111_222_333_444, 1_222_222_222_333_444_555))
    os.chmod(n1 / "timed", 0o2751)
    os.chown(n1 / "timed", 1234, 4321)
    for node in cluster:
        status = os.stat(node / "timed")
        found = status.st_atime_ns, status.st_mtime_ns, status.st_uid, status.st_gid
        expect(found == (1_111_111_111_222_333_444, 1_222_222_222_333_444_555, 1234, 4321), f"{node.name}: {status}")
    ctimes = {os.stat(node / "timed").st_ctime_ns for node in cluster}
    expect(len(ctimes) == 1, f"all nodes must have the same ctime: {ctimes}")
    save(n1 / "timed", "y")
    expect(len({os.stat(node / "timed").st_mtime_ns for node in cluster}) == 1, "a save has one time on all nodes")
    expect(os.stat(n1 / "timed").st_mtime_ns > 1_700_000_000_000_000_000, "the time of the save is the present time")


def inode_numbers_are_stable(cluster):
    n1 = cluster[1]
    os.mkdir(n1 / "ino")
    save(n1 / "ino/f", "x")
    os.symlink("f", n1 / "ino/l")
    names = ("ino", "ino/f", "ino/l", ".")
    numbers = {name: os.lstat(n1 / name).st_ino for name in names}
    expect(len(set(numbers.values())) == len(names), f"all inode numbers must be different: {numbers}")
    save(n1 / "ino/f", "y")
    os.rename(n1 / "ino", n1 / "ino2")
    os.rename(n1 / "ino2", n1 / "ino")
    cluster[2].stop()
    cluster[2].start().wait_ready()
    for node in cluster:
        found = {name: os.lstat(node / name).st_ino for name in names}
        expect(found == numbers, f"{node.name} after saves, renames and a restart: {found}, not {numbers}")


def inode_numbers_are_exact_as_doubles(cluster):
    """JavaScript and other languages store inode numbers as doubles. Above 2^53, neighbouring numbers look equal."""
    n1, there = cluster[1], "numbers"
    os.mkdir(n1 / there)
    for at in range(20):
        save(n1 / there / f"file{at}", "x")
        os.mkdir(n1 / there / f"folder{at}")
        cluster[2].etcfs("put", f"/{there}/api{at}/key", "x")
        with open(n1 / there / f"new{at}", "xb"):
            pass
    os.link(n1 / there / "file0", n1 / there / "other-name")
    with open(n1 / there / "staged", "w", encoding="utf-8") as staged:
        staged.write("x")
        staged.flush()
        number = os.fstat(staged.fileno()).st_ino
    found = [{entry.name: (entry.inode(), entry.stat(follow_symlinks=False).st_ino)
              for entry in os.scandir(node / there)} for node in cluster]
    expect(found.count(found[0]) == len(found), f"all nodes must have the same numbers: {found}")
    expect(all(listed == own < 1 << 53 for listed, own in found[0].values()),
           f"readdir and stat must return the same number, below 2^53: {found[0]}")
    expect(len({float(own) for _, own in found[0].values()}) == len(found[0]) - 1,
           f"only the file with two names may have its number twice: {found[0]}")
    expect(found[0]["staged"][1] == number, "a file has its final number before it is saved")
    for folder in (".", ".etcfs", ".etcfs/at/-0s", f".etcfs/at/-0s/{there}"):
        with os.scandir(n1 / folder) as entries:
            odd = [entry.name for entry in entries if not entry.inode() == os.lstat(entry.path).st_ino < 1 << 53]
        expect(not odd, f"{folder}: {odd}")


def staged_data_is_committed_without_a_close(cluster):
    n1, n2 = cluster[1], cluster[2]
    fd = os.open(n1 / "kept-open", os.O_WRONLY | os.O_CREAT)
    try:
        os.write(fd, b"first")
        expect(load(n1 / "kept-open") == "first", "a local reader sees staged data at once")
        until(lambda: os.path.exists(n2 / "kept-open") and load(n2 / "kept-open") == "first", 10,
              "n2 gets the staged data soon")
        os.write(fd, b" second")
        os.fsync(fd)
        expect(load(n2 / "kept-open") == "first second", "fsync commits")
    finally:
        os.close(fd)


def a_file_is_distinguished_from_one_on_another_filesystem(cluster):
    """Emptying and closing a file is a save, unless the process still has the file open. A file on another filesystem
    with the same inode number does not count."""
    n1, n2, elsewhere = cluster[1], cluster[2], cluster.folder / "tmpfs"
    etcdctl.put(n1, "/numbered", b"content")
    number = os.stat(n1 / "numbered").st_ino
    elsewhere.mkdir()
    sh(f"mount -t tmpfs -o inode64 etcfs-test {elsewhere}")
    try:
        names = (elsewhere / str(count) for count in range(number))
        other = next(fd for fd in map(made_or_closed(number), names) if fd is not None)
        for _ in range(ROUNDS // 6):
            save(n1 / "numbered", "content")
            save(n1 / "numbered", "")
            expect(load(n2 / "numbered") == "", "the file is saved when it is closed")
        os.close(other)
    finally:
        sh(f"umount -l {elsewhere}")


def a_file_that_leaves_the_mounted_directory_can_come_back(cluster):
    """n2 mounts only a directory. A program there has the file open all the time."""
    n1, n2 = cluster[1], cluster[2]
    os.mkdir(n1 / "part")
    n2.stop()
    n2.options["root_key"] = "/part"
    n2.start().wait_ready()
    save(n1 / "part" / "moved", "old")
    fd = os.open(n2 / "moved", os.O_WRONLY | os.O_APPEND)
    os.write(fd, b"+")
    os.rename(n1 / "part" / "moved", n1 / "moved")
    os.rename(n1 / "moved", n1 / "part" / "moved")
    until(lambda: os.listdir(n2.mount) == ["moved"], 10, "n2 has the file again")
    os.write(fd, b"+")
    os.close(fd)
    expect(load(n1 / "part" / "moved") == "old++", f"the file has {load(n1 / 'part' / 'moved')!r}")
    n2.stop()
    del n2.options["root_key"]
    n2.start().wait_ready()


def an_append_keeps_the_lines_that_another_node_saved_in_a_new_file(cluster):
    n1, n2, _ = cluster
    for number in range(20):
        name = f"lines{number}"
        with open(n1 / name, "w", encoding="utf-8"):  # as '>f': nothing is written yet
            append(n2 / name, "line 1\n")
            append(n1 / name, "line 2\n")
        expect(load(n1 / name) == load(n2 / name) == "line 1\nline 2\n", f"{name} has {load(n2 / name)!r}")


def a_file_whose_unsaved_content_is_too_large_can_be_removed(cluster):
    n1, n2, _ = cluster
    save(n1 / "appended", "x" * (600 << 10))
    fd = os.open(n1 / "appended", os.O_WRONLY | os.O_APPEND)
    os.write(fd, b"y" * (300 << 10))
    save(n2 / "appended", "z" * (300 << 10), os.O_WRONLY | os.O_APPEND)
    expect(errno_of(os.fsync, fd) == errno.EFBIG, "both appends together are above 1 MiB")
    expect(errno_of(os.unlink, n1 / "appended") == 0, "the file can be removed")
    os.close(fd)


def made_or_closed(number):
    """Creates files. Keeps the one with this inode number open."""
    def make(path):
        fd = os.open(path, os.O_WRONLY | os.O_CREAT)
        if os.fstat(fd).st_ino == number:
            return fd
        return os.close(fd)
    return make


if __name__ == "__main__":
    run(SteadyCluster(3), a_save_is_one_revision, mode_and_owner_of_a_new_file_come_with_its_content,
        a_mode_that_is_set_before_the_content_comes_with_it,
        a_reader_never_sees_an_empty_or_half_file, appends_of_two_nodes_keep_all_lines,
        an_exclusive_create_has_one_winner, an_open_file_outlives_its_name, a_rename_over_a_file_is_atomic,
        two_renames_of_one_file_have_one_winner, all_nodes_can_replace_a_file_at_once,
        a_new_file_has_the_content_of_one_save, a_directory_with_a_new_file_is_not_removed,
        a_directory_is_not_empty_if_another_node_made_an_entry_under_the_name_of_an_unsaved_file,
        rmdir_never_removes_another_directory_that_was_moved_there,
        nothing_is_in_a_directory_that_another_node_removed, times_and_modes_are_the_same_on_all_nodes,
        inode_numbers_are_stable, inode_numbers_are_exact_as_doubles, staged_data_is_committed_without_a_close,
        a_file_is_distinguished_from_one_on_another_filesystem,
        a_file_that_leaves_the_mounted_directory_can_come_back,
        an_append_keeps_the_lines_that_another_node_saved_in_a_new_file,
        attributes_that_stay_make_no_revision, ls_need_not_ask_each_file_for_a_label,
        a_file_whose_unsaved_content_is_too_large_can_be_removed, needs=["etcdctl"],
        exhaustive=[rmdir_never_removes_another_directory_that_was_moved_there, all_nodes_can_replace_a_file_at_once])
