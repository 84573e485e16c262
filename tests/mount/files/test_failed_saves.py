#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A failed save never replaces a good file, whether the program renames the new version or deletes the old one."""

import contextlib
import ctypes
import errno
import fcntl
import os
import subprocess

from lib import restarts
from lib.cluster import Cluster, SteadyCluster
from lib.harness import errno_of, expect, load, save, scaled, sh, try_close, until
from lib.runner import Group, run_groups
from lib.users import UID

SECONDS = 60
LARGE = "x" * (3 << 19)
AT_FDCWD, RENAME_EXCHANGE = -100, 2
REPLACERS = ("install -m 640 $NEW good", "cp --remove-destination $NEW good", "mv $NEW good", "cp -b $NEW good",
             "tar -C $(dirname $NEW) -c good | tar -xp",
             """python3 -c 'import os, shutil; os.remove("good"); shutil.copy("'$NEW'", "good")'""",
             """python3 -c 'import os, shutil; os.rename("good", "good~"); shutil.copy("'$NEW'", "good")'""")


def _directory(cluster, name):
    """Returns the directory on n2, where the programs run, and on n1. Another process has written the good file."""
    here = cluster[2] / name
    os.mkdir(here)
    sh("printf good >good; : >tmp", cwd=here)
    return here, cluster[1] / name


def _lose_a_write(path):
    expect(errno_of(save, path, LARGE) == errno.EFBIG, "the file is too large")


def _expect_refusal(here, there):
    expect(errno_of(os.rename, here / "tmp", here / "good") == errno.EIO, "the rename is refused")
    expect(load(there / "good") == "good", "the good file stays")


def _exchange(one, other):
    libc = ctypes.CDLL(None, use_errno=True)
    return ctypes.get_errno() if libc.renameat2(AT_FDCWD, bytes(one), AT_FDCWD, bytes(other), RENAME_EXCHANGE) else 0


def _forget_inodes(directory):
    """Makes the kernel drop the unused inodes of this mount alone."""
    sh(f"mount -i -o remount {directory}")


@contextlib.contextmanager
def _outage(cluster):
    for number in (1, 3):
        cluster[number].kill()
    try:
        until(lambda: not cluster[2].status()["leader"], SECONDS, "the node has no leader")
        yield
    finally:
        for number in (1, 3):
            cluster[number].start()
        for node in cluster:
            node.wait_ready()


# ---- renaming a file that has lost writes ----

def a_file_that_was_too_large_gets_no_other_files_name(cluster):
    here, there = _directory(cluster, "large")
    _lose_a_write(here / "tmp")
    _expect_refusal(here, there)
    for command in ("mv tmp good", "ln -f tmp good", "mv tmp new", "ln tmp new", "mv -b tmp good"):
        sh(command, cwd=here, status=1)
        expect(not (there / "new").exists() and load(there / "good") == load(here / "good") == "good", command)
    for names in (("tmp", "good"), ("good", "tmp")):
        expect(_exchange(*(here / name for name in names)) == errno.EIO, f"{names} are not exchanged")
    cluster[2].wait_logged("rename_refused name=tmp")


def rsync_keeps_the_good_file(cluster):
    here, there = _directory(cluster, "rsync")
    save(cluster.folder / "large", LARGE)
    sh(f"! rsync -P {cluster.folder / 'large'} good", cwd=here)
    expect(load(there / "good") == "good", "the good file stays")


def a_refused_size_counts(cluster):
    here, there = _directory(cluster, "sparse")
    sh("truncate -s 2M tmp", cwd=here, status=1)
    _expect_refusal(here, there)


def a_full_quota_counts(cluster):
    here, there = _directory(cluster, "quota")
    try:
        until(lambda: errno_of(save, here / f"full{len(os.listdir(here))}", "x" * (1 << 19)) == errno.ENOSPC, SECONDS,
              "the store is full")
        expect(errno_of(save, here / "tmp", "x" * (1 << 20)) == errno.ENOSPC, "the write is refused")
    finally:
        sh("rm full*", cwd=here)
    _expect_refusal(here, there)


def a_good_file_can_still_be_moved_aside_or_deleted(cluster):
    here, there = _directory(cluster, "aside")
    _lose_a_write(here / "good")
    sh("ln good good.bak && mv good good.disabled && mkdir off && mv good.disabled off/", cwd=here)
    expect(load(there / "off/good.disabled") == "good", "the file has kept its content")
    sh("rm good.bak off/good.disabled", cwd=here)


def only_a_complete_save_ends_the_refusal(cluster):
    here, there = _directory(cluster, "again")
    for command in ("echo new >tmp", "echo new | dd of=tmp conv=notrunc", f"echo new >{there / 'tmp'}"):
        sh("printf good >good; : >tmp", cwd=here)
        _lose_a_write(here / "tmp")
        sh("printf a >>tmp; chmod 600 tmp", cwd=here)
        sh("printf b >>tmp; chmod 644 tmp", cwd=there)
        _expect_refusal(here, there)
        sh(f"{command}; mv tmp good", cwd=here)
        expect(load(there / "good") == "new\n", f"the file is renamed after {command}")


def an_append_does_not_hide_that_a_new_file_was_lost(cluster):
    here, there = _directory(cluster, "lost")
    os.unlink(here / "tmp")
    _lose_a_write(here / "tmp")
    until(lambda: not (here / "tmp").exists(), SECONDS, "the new file is gone")
    sh("echo end >>tmp", cwd=here)
    _expect_refusal(here, there)


def the_refusal_outlasts_the_inode_a_reload_and_a_crash(cluster):
    here, there = _directory(cluster, "outlasts")
    _lose_a_write(here / "tmp")
    for event in (lambda _: None, restarts.restart, restarts.crash):
        restarts.wait_settled(cluster[2])
        _forget_inodes(cluster[2].mount)
        event(cluster[2])
        _forget_inodes(cluster[2].wait_ready().mount)
        _expect_refusal(here, there)


def an_outage_counts(cluster):
    """One file loses its close, one its open, and one a write in the middle. The last program repeats its write."""
    places = [_directory(cluster, f"outage{number}") for number in range(4)]
    closed, opened, gap, retried = (here / "tmp" for here, _ in places)
    fds = {path: os.open(path, os.O_WRONLY) for path in (closed, gap, retried)}
    with _outage(cluster):
        for fd in fds.values():
            os.write(fd, b"a")
        expect(errno_of(os.close, fds.pop(closed)) != 0, "the close fails")
        expect(errno_of(save, opened, "new") != 0, "the open fails")
        for fd in fds.values():
            errno_of(os.fsync, fd)
            expect(errno_of(os.write, fd, b"b") == errno.EROFS, "the write fails")
    for path, data in ((gap, b"c"), (retried, b"b")):
        os.write(fds[path], data)
        os.close(fds[path])
    for here, there in places[:3]:
        _expect_refusal(here, there)
    os.rename(retried, retried.with_name("good"))
    expect(load(places[3][1] / "good") == "ab", "a program that has repeated its write can rename the file")


def a_rewrite_that_lacks_a_write_is_not_saved(cluster):
    here, there = _directory(cluster, "gap")
    fd = os.open(here / "good", os.O_WRONLY | os.O_TRUNC)
    with _outage(cluster):
        os.write(fd, b"a")
        errno_of(os.fsync, fd)
        expect(errno_of(os.write, fd, b"b") == errno.EROFS, "the write fails")
    os.write(fd, b"c")
    expect(errno_of(os.close, fd) != 0 and load(there / "good") == "good", "the close fails, and the file stays")


def a_lost_lock_counts(cluster):
    here, there = _directory(cluster, "lock")
    fd = os.open(here / "tmp", os.O_WRONLY)
    fcntl.flock(fd, fcntl.LOCK_EX)
    for line in sh(f"etcdctl --endpoints {cluster[1].client_url} lease list").splitlines()[1:]:
        sh(f"etcdctl --endpoints {cluster[1].client_url} lease revoke {line}")
    cluster.wait_applied()
    until(lambda: errno_of(os.write, fd, b"new") == errno.EIO, SECONDS, "the lock is lost")
    try_close(fd)
    _expect_refusal(here, there)


# ---- deleting a file in order to replace it ----

def _describe(path):
    status = os.stat(path)
    return load(path), status.st_mode, status.st_uid, status.st_mtime_ns, os.listxattr(path).count("user.note")


def _replace(cluster, here, command, content, status):
    """Returns the description of the old version."""
    new = cluster.folder / "good"
    save(new, content)
    os.chmod(new, 0o640)
    sh(f"rm -f good*; printf good >good; chown {UID} good; chmod 604 good; setfattr -n user.note -v old good", cwd=here)
    old = _describe(here / "good")
    sh(command if status == 0 else f"! {command}", cwd=here, env={"NEW": str(new)})
    return old


def the_old_version_stays_if_its_replacement_is_refused(cluster):
    here, there = _directory(cluster, "refused")
    for command in REPLACERS:
        old = _replace(cluster, here, command, LARGE, 1)
        until(lambda old=old: _describe(here / "good") == old, SECONDS, f"the old version is back after {command}")
        expect(_describe(there / "good") == old, f"another node has it after {command}")
    expect(errno_of(os.rename, here / "good", here / "tmp") == errno.EIO, "it does not pass for the new version")


def a_replacement_keeps_nothing_of_the_old_version(cluster):
    here, there = _directory(cluster, "replaced")
    for command in REPLACERS:
        for content in ("new", ""):
            _replace(cluster, here, command, content, 0)
            new = _describe(here / "good")
            until(lambda new=new: _describe(there / "good") == new, SECONDS, f"the nodes agree after {command}")
            expect(new[:3] == (content, 0o100640, 0) and new[4] == 0, f"after {command}, the file is {new}")
    os.rename(here / "good", here / "tmp")


@contextlib.contextmanager
def _replacing(here, flags=os.O_WRONLY | os.O_EXCL):
    os.unlink(here / "good")
    fd = os.open(here / "good", os.O_CREAT | flags, 0o600)
    try:
        yield fd
    finally:
        try_close(fd)


def the_two_versions_are_separate_files(cluster):
    here, there = _directory(cluster, "separate")
    with _replacing(here) as fd, open(there / "good", "rb", buffering=0) as reader:
        expect(load(here / "good") == "" and sorted(os.listdir(here)) == ["good", "tmp"], "this node has the new file")
        expect(errno_of(os.open, there / "good", os.O_CREAT | os.O_EXCL) == errno.EEXIST, "the name is taken")
        os.write(fd, b"secret")
        os.fsync(fd)
        expect(load(there / "good") == "secret" and reader.read() == b"good", "a reader of the old one never sees it")


def a_deliberate_deletion_is_never_undone(cluster):
    save(cluster.folder / "large", LARGE)
    here, there = _directory(cluster, "other-program")
    sh(f"rm good; ! install {cluster.folder / 'large'} good", cwd=here)
    expect(load(there / "good") == "", "another program has deleted the file")
    for name, flags in (("database", os.O_RDWR), ("log", os.O_WRONLY | os.O_APPEND), ("own", os.O_WRONLY)):
        here, there = _directory(cluster, name)
        if name == "own":
            save(here / "good", "journal")
        with _replacing(here, flags):
            expect(errno_of(os.stat, there / "good") == errno.ENOENT, f"{name}: the file stays deleted")
    for number, node in enumerate((cluster[1], cluster[2])):
        here, there = _directory(cluster, f"meanwhile{number}")
        with _replacing(here) as fd:
            errno_of(os.write, fd, LARGE.encode())
            errno_of(os.write, fd, LARGE.encode())
            os.unlink(node / here.name / "good")
        until(lambda here=here: not (here / "good").exists(), SECONDS, f"{node.name} has deleted the file")
        expect(not (there / "good").exists(), "it is gone everywhere")


def a_change_by_another_node_does_not_lose_the_new_version(cluster):
    for number, command in enumerate(("chmod 640 good", "echo other >good")):
        here, there = _directory(cluster, f"raced{number}")
        with _replacing(here) as fd:
            sh(command, cwd=there)
            cluster.wait_applied()
            os.write(fd, b"new")
            os.fsync(fd)
        expect(load(there / "good") == "new", f"the later save wins after {command}")


def a_deletion_is_replayed_after_the_new_version_has_failed(cluster):
    """The runner fails the case if the event is lost."""
    for is_late in False, True:
        here, there = _directory(cluster, f"replayed{is_late}")
        with subprocess.Popen(["timeout", str(scaled(SECONDS)), "inotifywait", "-m", "-e", "delete", here], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watcher:
            expect("Setting up" in watcher.stderr.readline() and watcher.stderr.readline(), "the watch is set")
            with cluster[2].without_replay():
                with _replacing(here) as fd:
                    errno_of(os.write, fd, LARGE.encode())
                    errno_of(os.write, fd, LARGE.encode())
                    if not is_late:
                        os.unlink(there / "good")
                        cluster.wait_applied()
                if is_late:
                    os.unlink(there / "good")
            cluster[2].wait_idle()
            expect(all("good" in watcher.stdout.readline() for _ in range(2)), "both deletions are reported")
            watcher.terminate()


def a_replacement_continues_after_a_reload(cluster):
    here, there = _directory(cluster, "reload")
    restarts.wait_settled(cluster[2])
    with _replacing(here) as fd, open(there / "good", "rb", buffering=0) as reader:
        restarts.restart(cluster[2])
        os.write(fd, b"secret")
        os.fsync(fd)
        expect(os.stat(there / "good").st_mode == 0o100600 and reader.read() == b"good", "it is a new file")


def the_old_version_stays_after_an_outage(cluster):
    here, there = _directory(cluster, "cut-off")
    with contextlib.ExitStack() as outage:
        with _replacing(here) as fd:
            outage.enter_context(_outage(cluster))
            errno_of(os.write, fd, b"new")
            expect(errno_of(os.fsync, fd) != 0, "the save fails")
    found = load(there / "good"), load(here / "good")
    expect(found == ("good", "good"), f"the old version stays, but the nodes have {found}")


def the_old_version_stays_after_a_crash(cluster):
    here, there = _directory(cluster, "crash")
    restarts.wait_settled(cluster[2])
    with _replacing(here):
        restarts.crash(cluster[2])
    cluster[2].wait_ready()
    expect(load(there / "good") == load(here / "good") == "good", "the old version stays after a crash")


def watchers_on_other_nodes_get_the_new_version(cluster):
    here, there = _directory(cluster, "watched")
    save(cluster.folder / "small", "new")
    command = ["timeout", str(scaled(SECONDS)), "inotifywait", "-e", "close_write", "--format", "%f", there]
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watcher:
        expect("Setting up" in watcher.stderr.readline() and watcher.stderr.readline(), "the watch is set")
        sh(f"install {cluster.folder / 'small'} good", cwd=here)
        expect(watcher.stdout.readline() == "good\n" and load(there / "good") == "new", "the close reports it")


def _cluster(**options):
    return SteadyCluster(3, supervise=True, **options)


if __name__ == "__main__":
    run_groups(
        Group(_cluster(), a_file_that_was_too_large_gets_no_other_files_name, rsync_keeps_the_good_file,
              a_refused_size_counts, a_good_file_can_still_be_moved_aside_or_deleted,
              only_a_complete_save_ends_the_refusal, an_append_does_not_hide_that_a_new_file_was_lost,
              a_lost_lock_counts, the_old_version_stays_if_its_replacement_is_refused,
              a_replacement_keeps_nothing_of_the_old_version, the_two_versions_are_separate_files,
              a_deliberate_deletion_is_never_undone, watchers_on_other_nodes_get_the_new_version,
              a_change_by_another_node_does_not_lose_the_new_version,
              a_deletion_is_replayed_after_the_new_version_has_failed,
              a_replacement_continues_after_a_reload, the_refusal_outlasts_the_inode_a_reload_and_a_crash,
              the_old_version_stays_after_a_crash),
        Group(Cluster(3, write_timeout="3s"), an_outage_counts, a_rewrite_that_lacks_a_write_is_not_saved,
              the_old_version_stays_after_an_outage),
        Group(_cluster(reads="local"), the_old_version_stays_if_its_replacement_is_refused,
              a_replacement_keeps_nothing_of_the_old_version, label="local"),
        Group(_cluster(quota_backend_bytes="4MiB"), a_full_quota_counts),
        needs=["rsync", "setfattr", "etcdctl", "inotifywait"])
