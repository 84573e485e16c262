#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What programs on the mount see when a supervised daemon crashes. n2 crashes, and n1 stays the leader."""

import contextlib
import errno
import fcntl
import mmap
import os
import signal
import subprocess
from pathlib import Path

from lib import restarts
from lib.cluster import FaultyCluster
from lib.dirstream import Stream
from lib.harness import errno_of, expect, has_exited, load, save, scaled, sh, try_close, until
from lib.observers import ObservedCluster
from lib.recorder import Recorder
from lib.runner import Group, run_groups

FILES = 30
LISTED_FILES = 300  # with long names, more than one request returns
LEDGER_FIRST_RECORD = 16384 + 48
SECONDS = 30


class CrashingCluster(FaultyCluster):
    def __init__(self, bug=None, **options):
        super().__init__(bug)
        self.victim_options = {"supervise": True, **options}

    def start(self):
        self[2].options.update(self.victim_options)
        self[2].prefix = ["env", f"FAULTY_CRASH={self[2].folder}", *self[2].prefix]
        super().start()


def _directory(cluster, name, **files):
    """A new directory with these files, as n1 and as n2 show it."""
    there, here = cluster[1] / name, cluster[2] / name
    os.mkdir(there)
    for file, text in files.items():
        save(there / file, text)
    os.mkdir(there / "marks")
    until((here / "marks").exists, SECONDS, f"n2 has {name}")
    cluster[2].wait_idle()
    return there, here


@contextlib.contextmanager
def _crashing(node, moment):
    """The daemon crashes at this moment of faulty.c, to which the block must lead."""
    restarts.wait_settled(node)
    served = restarts.serves(node)
    (node.folder / f"crash-{moment}").touch()
    yield
    restarts.wait_served(node, served)


def _crash(node):
    restarts.wait_settled(node)
    restarts.crash(node)


@contextlib.contextmanager
def _opened(path, flags=os.O_RDONLY):
    fd = os.open(path, flags)
    try:
        yield fd
    finally:
        try_close(fd)


def _in_flight(action, *arguments):
    """Before Linux 6.9, the call that a crash interrupts fails once."""
    try:
        return action(*arguments)
    except ConnectionAbortedError:
        expect(not restarts.KERNEL_RESENDS, "the interrupted call is repeated")
        return action(*arguments)


def directories_bind_mounts_and_mappings_stay(cluster):
    there, here = _directory(cluster, "stay", file="old")
    bound = cluster.folder / "bound"
    bound.mkdir()
    sh(f"mount --bind '{here}' '{bound}'")
    try:
        with _opened(here, os.O_PATH) as directory, _opened(here / "file") as fd, \
                mmap.mmap(fd, 0, prot=mmap.PROT_READ) as mapping:
            restarts.restart(cluster[2])  # a daemon must also record what it has taken over, or recovered
            _crash(cluster[2])
            _crash(cluster[2])
            expect(mapping[:] == b"old", "the mapping stays")
            save(there / "file", "newer")
            until(lambda: load(bound / "file") == "newer", SECONDS, "the bind mount shows a later change")
            expect(os.stat("file", dir_fd=directory).st_size == len("newer"), "so does a working directory")
    finally:
        sh(f"umount -l '{bound}'")


def a_replaced_file_stays_readable_without_its_history(cluster):
    there, here = _directory(cluster, "replaced", file="old", new="new")
    with _opened(here / "file") as fd:
        os.rename(there / "new", there / "file")
        save(there / "file", "newest")
        sh(f"etcdctl --endpoints {cluster[1].client_url} compaction {cluster[1].status()['revision']}")
        cluster.wait_applied()
        _crash(cluster[2])
        expect(os.read(fd, 100) == b"old" and os.fstat(fd).st_nlink == 0, "the open file has its last content")


def a_reader_finishes_the_version_that_it_began(cluster):
    """Older kernels read through the page cache, where a reader keeps its version only for a moment."""
    there, here = _directory(cluster, "halfway", file="0123456789")
    with _opened(here / "file") as fd:
        parts = [os.read(fd, 5)]
        if restarts.KERNEL_RESENDS:
            save(there / "file", "another and longer content")
        for _ in ("the rest", "the end"):
            with _crashing(cluster[2], "before-data"):
                parts.append(os.read(fd, 100))
                _in_flight(os.listdir, here)
        expect(parts == [b"01234", b"56789", b""], f"it reads {parts}")
        expect(os.pread(fd, 100, 1).decode() == load(there / "file")[1:], "another read gets the current content")


def a_listing_continues(cluster):
    names = [f"{number:0200}" for number in range(LISTED_FILES)]
    _, here = _directory(cluster, "listed", **dict.fromkeys(names, ""))
    stream = Stream(here)
    listed = stream.read(1)
    _crash(cluster[2])
    listed += stream.read()
    stream.close()
    expect(listed == [*names, "marks"], f"each name is listed once: {len(listed)}")


def unsaved_writes_and_locks_get_errors(cluster):
    there, here = _directory(cluster, "writers", file="good", locked="", unlocked="", log="")
    restarts.wait_settled(cluster[2])
    with contextlib.ExitStack() as stack:
        locked, unlocked = (stack.enter_context(_opened(here / name)) for name in ("locked", "unlocked"))
        for fd, action in (locked, fcntl.LOCK_EX), (unlocked, fcntl.LOCK_EX), (unlocked, fcntl.LOCK_UN):
            fcntl.flock(fd, action)
        log = stack.enter_context(_opened(here / "log", os.O_WRONLY | os.O_APPEND))
        os.write(log, b"1")
        os.fsync(log)
        emptied = stack.enter_context(_opened(here / "file", os.O_WRONLY | os.O_TRUNC))
        for event in restarts.crash, restarts.restart, _crash:
            event(cluster[2])
            errors = [errno_of(os.write, emptied, b"x"), errno_of(os.fsync, emptied),
                      errno_of(os.close, os.dup(emptied)), errno_of(fcntl.flock, locked, fcntl.LOCK_EX)]
            expect(set(errors) == {errno.EIO}, f"after {event.__name__}: {errors}")
        fcntl.flock(unlocked, fcntl.LOCK_EX)
        os.write(log, b"2")
        os.rename(here / "log", here / "log.1")
    expect(load(there / "file") == load(here / "file") == "good", "the file keeps its saved content")
    expect(load(there / "log.1") == "12", "a writer that had saved everything continues")


def a_file_that_lost_writes_replaces_no_other(cluster):
    """The shell ignores the error of close(2)."""
    there, here = _directory(cluster, "script", good="good", tmp="")
    script = "{ echo opened >&2; read -r go; } >tmp && mv tmp good"
    with subprocess.Popen(["bash", "-c", script], cwd=here, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as shell:
        shell.stderr.readline()
        _crash(cluster[2])
        shell.communicate(b"\n", scaled(SECONDS))
    expect(load(there / "good") == "good" and shell.returncode != 0, "the good file stays, and the script fails")
    restarts.restart(cluster[2])
    expect(errno_of(os.link, here / "tmp", here / "link") == errno.EIO, "it cannot be linked, even after a reload")
    sh("echo new >tmp && mv tmp good", cwd=here)


def the_old_helper_deletes_nothing(cluster):
    there, here = _directory(cluster, "helper", file="old")
    recorder = Recorder({"d": here}, here / "marks")
    helpers = cluster[2].helpers()
    with _crashing(cluster[2], "replayed-lookup"), cluster[2].without_replay():
        os.unlink(there / "file")
        save(there / "file", "new")
    until(lambda: all(map(has_exited, helpers)), SECONDS, "the old helper has ended")
    recorder.end(there / "marks")
    expect((there / "file").exists(), "the newer file stays")


def an_interrupted_change_is_made_once_and_reported(cluster):
    there, here = _directory(cluster, "once")
    recorder = Recorder({"d": here}, here / "marks")
    with _crashing(cluster[2], "before-answer"):
        error = errno_of(os.mkdir, here / "made")
    events = recorder.end(there / "marks")
    expect(error in (errno.EIO, errno.ECONNABORTED), f"the caller learns that the outcome is unknown: {error}")
    expect(any(line.endswith(" made") for line in events), f"the watcher gets the change: {events}")


def cached_names_and_sizes_are_not_stale(cluster):
    """This case comes first, because the leader gives a node no read leases for a while after a crash."""
    names = [str(number) for number in range(FILES)]
    there, here = _directory(cluster, "cached", **dict.fromkeys(names, "1"))

    def sizes():
        return [os.stat(here / name).st_size if (here / name).exists() else None for name in names]

    restarts.wait_settled(cluster[2])
    until(lambda: cluster[2].requests_for(sizes, times=3) < FILES / 2, SECONDS, "the kernel caches the files")
    with _opened(here / names[0], os.O_PATH) as fd:
        restarts.crash(cluster[2])
        # Both helpers start with the same name, and the one that expires names must be told apart.
        until(lambda: cluster[2].helpers("etcfs-names") and cluster[2].helpers(), SECONDS, "n2 has both helpers")
        with cluster[2].without_replay():
            # Expiring the file's name would also drop its attributes, and hide that they have outlived the crash.
            expirer, = cluster[2].helpers("etcfs-names")
            os.kill(expirer, signal.SIGSTOP)
            try:
                for name in names[::2]:
                    save(there / name, "22")
                cluster.wait_applied()
                expect(os.fstat(fd).st_size == 2, "a file that is not looked up again has its new size")
            finally:
                os.kill(expirer, signal.SIGCONT)
            for name in names[1::2]:
                os.unlink(there / name)
            cluster.wait_applied()
            expect(sizes() == [2, None] * (FILES // 2), "the names are current")


def queued_events_are_raised(cluster):
    there, here = _directory(cluster, "queued", deleted="", moved="")
    recorder = Recorder({"d": here, "file": here / "deleted"}, here / "marks")
    for pid in cluster[2].helpers():
        os.kill(pid, signal.SIGSTOP)
    os.unlink(there / "deleted")
    os.rename(there / "moved", there / "there")
    cluster.wait_applied()
    _crash(cluster[2])
    events = [line.split()[1] for line in recorder.end(there / "marks")]
    expect([event for event in events if "DELETE" in event or "MOVE" in event] ==
           ["DELETE_SELF", "DELETE", "MOVED_FROM", "MOVED_TO"], f"the watcher gets the queued events: {events}")


def a_change_that_was_being_followed_raises_its_events(cluster):
    there, here = _directory(cluster, "followed", file="old", new="new")
    recorder = Recorder({"d": here, "file": here / "file", "new": here / "new"}, here / "marks")
    with _crashing(cluster[2], "before-events"):
        os.rename(there / "new", there / "file")
    events = {" ".join(line.split()[:2]) for line in recorder.end(there / "marks")}
    expect(events >= {"d MOVED_TO", "file DELETE_SELF", "new MOVE_SELF"}, f"the watcher gets the change: {events}")
    expect(load(here / "file") == "new", "the name has the new file")


def hard_links_that_were_being_deleted_keep_the_mount(cluster):
    there, here = _directory(cluster, "linked", file="text")
    os.link(there / "file", there / "link")
    cluster[2].wait_idle()
    with _opened(here / "link") as fd, _opened(here) as directory:
        for name, left in (("link", ["file", "marks"]), ("file", ["marks"])):
            with _crashing(cluster[2], "before-events"):
                os.unlink(there / name)
            expect(sorted(os.listdir(directory)) == left, f"the open directory has {left}")
            expect(os.pread(fd, 10, 0) == b"text", "the open file is still readable")
            cluster[2].wait_idle()
            expect(os.fstat(fd).st_nlink == len(left) - 1, "its link count is right")


def the_close_of_a_remote_writer_is_reported(cluster):
    there, here = _directory(cluster, "closed", file="")
    recorder = Recorder({"d": here}, here / "marks")
    with _opened(there / "file", os.O_WRONLY) as fd:
        os.write(fd, b"1")
        os.fsync(fd)
        recorder.begin(there / "marks")
        _crash(cluster[2])
    until(lambda: any("CLOSE_WRITE" in line for line in recorder.lines), SECONDS, "the watcher gets the close")
    recorder.stop()


def _is_ledger(fd):
    """The supervisor opens and closes other descriptors while we look at them."""
    with contextlib.suppress(FileNotFoundError):
        return "etcfs-ledger" in os.readlink(fd)
    return False


def a_damaged_ledger_leads_to_a_new_mount(cluster):
    _, here = _directory(cluster, "damaged", file="good")
    node = cluster[2]
    restarts.wait_settled(node)
    expect(not node.logged("mount_not_taken_over"), "no other crash has lost the mount")
    ledger = next(fd for fd in Path(f"/proc/{node.process.pid}/fd").iterdir() if _is_ledger(fd))
    os.kill(node.daemon_pid(), signal.SIGSTOP)
    with _opened(ledger, os.O_WRONLY) as fd:
        os.pwrite(fd, b"damage" * 100, LEDGER_FIRST_RECORD)
    restarts.crash(node)
    node.wait_ready()
    expect(node.logged("left is damaged") == 1 and load(here / "file") == "good", "the filesystem is mounted again")


def a_new_observer_keeps_its_mount(cluster):
    with cluster.observing("fleet", supervise=True) as observer:
        recorder = Recorder({"d": observer / "fleet/a"}, observer / "fleet/b")
        os.kill(observer.daemon_pid(), signal.SIGSTOP)
        save(cluster[1] / "fleet/a/file", "2")
        _crash(observer)
        events = recorder.end(cluster[1] / "fleet/b")
        expect(any("CLOSE_WRITE" in line for line in events), f"the watcher gets the change: {events}")
        expect(load(observer / "fleet/a/file") == "2", "the file has it")


IN_ALL_MODES = (directories_bind_mounts_and_mappings_stay, a_listing_continues, unsaved_writes_and_locks_get_errors,
                a_change_that_was_being_followed_raises_its_events)

if __name__ == "__main__":
    run_groups(Group(CrashingCluster(), cached_names_and_sizes_are_not_stale, *IN_ALL_MODES,
                     a_replaced_file_stays_readable_without_its_history, queued_events_are_raised,
                     a_reader_finishes_the_version_that_it_began, a_file_that_lost_writes_replaces_no_other,
                     the_old_helper_deletes_nothing, an_interrupted_change_is_made_once_and_reported,
                     hard_links_that_were_being_deleted_keep_the_mount,
                     the_close_of_a_remote_writer_is_reported, a_damaged_ledger_leads_to_a_new_mount),
               Group(CrashingCluster(reads="local"), *IN_ALL_MODES, label="local"),
               Group(ObservedCluster(1), a_new_observer_keeps_its_mount), needs=["etcdctl"])
