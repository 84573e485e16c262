#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A program changes something on one node and sends a message to a program on another node, which looks at once. It
must see the change.

Only the message orders the two. So outdated data in a kernel or a daemon shows. The second program has looked at
everything before. It looks in another order each time, because only the first look is certain to find nothing
refreshed.
"""

import contextlib
import multiprocessing
import os
import random
import threading
import time

from lib.cluster import SteadyCluster
from lib.harness import errno_of, expect, save, until
from lib.runner import run

ROUNDS = 4
KEPT_TURNS = 40
STAT_TURNS = 100
SEED = 7


def _or_errno(look):
    def looks(eyes):
        try:
            return look(eyes)
        except OSError as error:
            return f"errno {error.errno}"
    return looks


class Eyes:
    """Everything that a program can see of one name and its directory. It keeps the first file open."""

    def __init__(self, folder):
        self.folder, self.path, self.held = folder, folder / "name", None

    def status(self):
        found = os.lstat(self.path)
        return found.st_ino, found.st_mode, found.st_size, found.st_mtime_ns, found.st_nlink

    def content(self):
        with open(self.path, "rb") as file:
            return file.read()

    def through_the_open_file(self):
        """fstat(2) sees everything that was acknowledged. The data of read(2) is never older."""
        if self.held is None:
            self.held = os.open(self.folder / "held", os.O_RDONLY)
        size = os.fstat(self.held).st_size
        return size, os.pread(self.held, 4096, 0)

    def walk_on(self):
        """The name is a directory inside the path, and the kernel may remember it."""
        return sorted(os.listdir(self.folder / "name"))

    LOOKS = {
        "access": lambda eyes: os.access(eyes.path, os.F_OK),
        "stat": _or_errno(status),
        "open and read": _or_errno(content),
        "readlink": _or_errno(lambda eyes: os.readlink(eyes.path)),
        "readdir": _or_errno(lambda eyes: sorted(os.listdir(eyes.folder))),
        "readdir of it": _or_errno(walk_on),
        "the open file": _or_errno(through_the_open_file),
        "stat of its directory": _or_errno(lambda eyes: os.stat(eyes.folder).st_mtime_ns),
    }


def _listen(pipe, folder):
    """The second program: looks in the order that it gets."""
    eyes = Eyes(folder)
    while (order := pipe.recv()) is not None:
        pipe.send({name: Eyes.LOOKS[name](eyes) for name in order})


class Listener:
    def __init__(self, folder):
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=_listen, args=(theirs, folder), daemon=True)
        self.process.start()

    def look(self, order):
        self.pipe.send(order)
        return self.pipe.recv()

    def end(self):
        self.pipe.send(None)
        self.process.join()


def _changes(folder):
    """Each change is one system call or one save, and has a visible effect. At the end everything is as before."""
    name, other = folder / "name", folder / "other"
    return [
        ("create", lambda: save(name, "new")),
        ("replace", lambda: save(name, "NEW")),
        ("append", lambda: save(name, " and more", os.O_WRONLY | os.O_APPEND)),
        ("chmod", lambda: os.chmod(name, 0o600)),
        ("utime", lambda: os.utime(name, ns=(1, 1))),
        ("truncate", lambda: os.truncate(name, 2)),
        ("rename away", lambda: os.rename(name, other)),
        ("create again", lambda: save(name, "another")),
        ("rename over it", lambda: os.rename(other, name)),
        ("unlink", lambda: os.unlink(name)),
        ("symlink", lambda: os.symlink("nowhere", name)),
        ("symlink to the file", lambda: (os.symlink("held", other), os.rename(other, name))),
        ("save through it", lambda: save(name, str(time.monotonic_ns()))),
        ("unlink the symlink", lambda: os.unlink(name)),
        ("mkdir", lambda: os.mkdir(name)),
        ("create in it", lambda: save(name / "child", "1")),
        ("unlink in it", lambda: os.unlink(name / "child")),
        ("rmdir", lambda: os.rmdir(name)),
        ("save what the other has open", lambda: save(folder / "held", str(time.monotonic_ns()))),
    ]


def _talk(speaker, listener, folder):
    """The speaker makes a change and sends a message. Then the listener must see the same as the speaker."""
    dice, here = random.Random(SEED), Eyes(speaker / folder)
    there = Listener(listener / folder)
    names = list(Eyes.LOOKS)
    before = there.look(names)
    for turn in range(ROUNDS):
        for what, change in _changes(speaker / folder):
            dice.shuffle(names)
            change()
            seen = there.look(names)
            true = {name: Eyes.LOOKS[name](here) for name in names}
            expect(true != before, f"{what} has no visible effect")
            wrong = [f"{name}: {seen[name]!r}, not {true[name]!r}" for name in names if seen[name] != true[name]]
            expect(not wrong,
                   f"round {turn}, {what} on {speaker.name}: {listener.name} looks in the order {names}, and sees "
                   + "; ".join(wrong))
            before = true
    there.end()


def _pair(speaker, listener, tag=""):
    folder = f"{speaker.name}-{listener.name}{tag}"
    os.mkdir(speaker / folder)
    save(speaker / folder / "held", "held")
    _talk(speaker, listener, folder)


def a_follower_sees_saves_of_the_leader_at_once(cluster):
    _pair(cluster.leader(), cluster.followers()[0])


def the_leader_sees_saves_of_a_follower_at_once(cluster):
    _pair(cluster.followers()[0], cluster.leader())


def a_follower_sees_saves_of_another_follower_at_once(cluster):
    _pair(*cluster.followers())


def _saves_and_reads(speaker, listener, flags):
    """The listener keeps the file open. No other request comes between the save and the read."""
    save(speaker / "kept", "0")
    until(lambda: errno_of(os.stat, listener / "kept") == 0, 10, "the listener has the file")
    kept = os.open(listener / "kept", flags)
    old = []
    for turn in range(KEPT_TURNS):
        text = f"{turn}\n" * (turn % 7 + 1)
        save(speaker / "kept", text)
        seen = os.pread(kept, 4096, 0).decode()
        if seen != text:
            old.append((text, seen))
    os.close(kept)
    expect(not old, f"{len(old)} of {KEPT_TURNS} reads on {listener.name} return the content "
                    f"before a save on {speaker.name}: {old[:3]}")


def a_program_that_keeps_a_file_open_reads_new_saves(cluster):
    for speaker, listener in ((cluster.leader(), cluster.followers()[0]), cluster.followers()):
        _saves_and_reads(speaker, listener, os.O_RDONLY)
        _saves_and_reads(speaker, listener, os.O_RDWR)


def a_read_behind_the_start_is_new_too(cluster):
    """The listener has read up to the end, or has also been told of the end, or reads somewhere else."""
    speaker, listener = cluster.followers()
    for flags in (os.O_RDONLY, os.O_RDWR):
        save(speaker / "grows", "begin")
        follows, jumps = (os.open(listener / "grows", flags) for _ in range(2))
        os.read(follows, 100)
        for turn in range(KEPT_TURNS * 2):
            end, text = os.lseek(follows, 0, os.SEEK_CUR), f"{turn}\n"
            save(speaker / "grows", text, os.O_WRONLY | os.O_APPEND)
            seen = [os.pread(jumps, 100, end)] if turn % 2 else []
            seen.append(os.read(follows, 100))
            expect(set(seen) == {text.encode()}, f"after the append of {text!r}, {listener.name} reads {seen}")
            if turn > KEPT_TURNS:
                expect(os.read(follows, 100) == b"", "then the file ends")
        os.close(follows)
        os.close(jumps)


def a_file_that_was_created_for_reading_is_there_after_its_close(cluster):
    """flock(1) and `touch` of some systems create files like this."""
    speaker, listener = cluster.followers()
    os.close(os.open(speaker / "only read", os.O_RDONLY | os.O_CREAT))
    expect(os.path.exists(listener / "only read"), f"{listener.name} has the file")


def _expect_new_times(there, looks, what):
    """looks(): a context that has just walked the path, and gives a function that returns the attributes."""
    old = 0
    for turn in range(1, STAT_TURNS + 1):
        with looks() as status:
            os.utime(there, ns=(turn, turn))
            old += status().st_mtime_ns != turn
    expect(not old, f"{old} of {STAT_TURNS} times are old: {what}")


@contextlib.contextmanager
def _opened(path, looks_up_again=False):
    fd = os.open(path, os.O_RDONLY)
    if looks_up_again:
        os.stat(path)
    yield lambda: os.fstat(fd)
    os.close(fd)


@contextlib.contextmanager
def _entered(path):
    with contextlib.chdir(path):
        yield lambda: os.stat(".")


def attributes_that_came_with_a_name_are_not_shown_later(cluster):
    """The helper is stopped, because its calls would soon refresh the attributes, too."""
    speaker, listener = cluster.followers()
    os.mkdir(speaker / "fresh")
    there, here = speaker / "fresh/file", listener / "fresh/file"
    save(there, "")
    with listener.without_replay():
        _expect_new_times(there, lambda: _opened(here), "fstat after open")
        _expect_new_times(there, lambda: _opened(here, True), "fstat after a lookup of the open file")
        _expect_new_times(there.parent, lambda: _opened(here.parent), "fstat of a directory")
        _expect_new_times(there.parent, lambda: _entered(here.parent), "stat of the working directory")


def _expect_requests(node, count):
    os.makedirs(node / "deep/er", exist_ok=True)
    save(node / "deep/er/file", "")
    until(lambda: node.requests_for(os.stat, node / "deep/er/file") < count + 0.5, 30, f"a stat is {count} requests")


def the_kernel_asks_once_for_the_attributes_of_a_file(cluster):
    _expect_requests(cluster.leader(), 6)


def paths_stay_exact_if_attributes_of_directories_are_reused(cluster):
    for node in cluster:
        node.stop()
        node.options["reuse_directory_attributes"] = True
        node.start().wait_ready()
    _expect_requests(cluster.leader(), 4)
    speaker, listener = cluster.followers()
    _pair(speaker, listener, "-reused")
    with contextlib.chdir(listener / "deep"), listener.without_replay():
        for turn in range(STAT_TURNS):
            os.stat(".")
            other = threading.Thread(target=os.stat, args=(listener / "deep",))  # lends the attributes
            other.start()
            other.join()
            os.symlink("nowhere", speaker / f"deep/{turn}")
            expect(os.path.lexists(str(turn)), f"the working directory has the new name {turn}")


if __name__ == "__main__":
    run(SteadyCluster(3), a_follower_sees_saves_of_the_leader_at_once, the_leader_sees_saves_of_a_follower_at_once,
        a_follower_sees_saves_of_another_follower_at_once, a_program_that_keeps_a_file_open_reads_new_saves,
        a_read_behind_the_start_is_new_too, a_file_that_was_created_for_reading_is_there_after_its_close,
        attributes_that_came_with_a_name_are_not_shown_later, the_kernel_asks_once_for_the_attributes_of_a_file,
        paths_stay_exact_if_attributes_of_directories_are_reused)
