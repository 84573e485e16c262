#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With --reads=open the kernel caches names and attributes. Programs open the newest files all the same.

The helper of the reading node is stopped, so nothing but the checks of `open` corrects the kernel's caches.
"""

import errno
import os
import struct
import time

import watched
from cluster import Cluster
from harness import Worker, errno_of, expect, load, require, run, save, sh, until

ALICE = 1000
ROUNDS = 8
CACHE_SECONDS = 1
READERS, REPLACEMENTS = 4, 100


def opened(path):
    """The size and the content, or the name of the error."""
    try:
        with open(path, "rb", buffering=0) as file:
            return os.fstat(file.fileno()).st_size, file.read()
    except OSError as error:
        return errno.errorcode[error.errno]


def _replace(at, text):
    save(at / "d/new", text)
    os.rename(at / "d/new", at / "d/file")


def _swap_directories(at, text):
    os.mkdir(at / "next")
    save(at / "next/file", text)
    save(at / "next/added", text)
    os.rename(at / "d", at / "former")
    os.rename(at / "next", at / "d")


def _swap_links(at, text):
    os.mkdir(at / "next")
    save(at / "next/file", text)
    os.rename(at / "link", at / "former")
    os.symlink("next", at / "link")


# Each with the path that is opened afterwards.
CHANGES = {
    "a save": (lambda at, text: save(at / "d/file", text), "d/file"),
    "a rename over the file": (_replace, "d/file"),
    "a rename of the file": (lambda at, _: os.rename(at / "d/file", at / "d/other"), "d/file"),
    "a removal": (lambda at, _: os.unlink(at / "d/file"), "d/file"),
    "a new file": (lambda at, text: save(at / "d/added", text), "d/added"),
    "another directory": (_swap_directories, "d/file"),
    "another directory with a new file": (_swap_directories, "d/added"),
    "a rename of the directory": (lambda at, _: os.rename(at / "d", at / "e"), "d/file"),
    "another link": (_swap_links, "link/file"),
}


def prepared(writer, reader, name):
    """The same directory on both nodes. The reader's kernel has all of it."""
    there, here = writer / name, reader / name
    os.makedirs(there / "d")
    save(there / "d/file", "old")
    os.symlink("d", there / "link")
    opened(here / "link/file")
    until(lambda: reader.requests_for(os.stat, here / "d/file") < 0.5, 30, "the kernel caches the path")
    os.stat(here / "link/file")
    return there, here


def a_file_is_opened_as_it_is_now(cluster):
    writer, reader = cluster.followers()
    for number, (what, (change, path)) in enumerate(CHANGES.items()):
        there, here = prepared(writer, reader, f"change{number}")
        with reader.without_replay():
            change(there, "the new content")
            seen = opened(here / path)
        expect(seen == opened(there / path), f"after {what}, {path} is {seen}, not {opened(there / path)}")


def a_file_is_made_in_the_directory_that_is_there_now(cluster):
    writer, reader = cluster.followers()
    for name, flags in (("plain", os.O_TRUNC), ("exclusive", os.O_EXCL)):
        there, here = prepared(writer, reader, name)
        with reader.without_replay():
            _swap_directories(there, "new")
            save(here / "d/made", "made", os.O_WRONLY | os.O_CREAT | flags)
        expect(opened(there / "d/made") == (4, b"made") and not os.path.exists(there / "former/made"), name)


def a_name_that_was_removed_can_be_made_at_once(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "lock")
    with reader.without_replay():
        os.unlink(there / "d/file")
        save(here / "d/file", "mine", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        os.rename(there / "d", there / "e")
        os.mkdir(here / "e/below")
        os.unlink(there / "link")
        expect(os.listdir(here) == ["e"], f"a listing is new: {os.listdir(here)}")


def _as_alice(action):
    os.seteuid(ALICE)
    try:
        return action()
    finally:
        os.seteuid(0)


def permissions_count_at_once(cluster):
    writer, reader = cluster.followers()
    cluster.folder.chmod(0o755)
    for number, closed in enumerate(("d/file", "d", ".")):
        there, here = prepared(writer, reader, f"closed{number}")
        look = lambda here=here: _as_alice(lambda: opened(here / "d/file"))  # noqa: E731
        expect(look() == (3, b"old"), "alice reads the file")
        with reader.without_replay():
            os.chmod(there / closed, 0o700)
            expect(look() == "EACCES", f"{closed} is closed to alice")
            os.chmod(there / closed, 0o755)
            expect(look() == (3, b"old"), f"{closed} is open again")


def attributes_follow_soon_without_events(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "soon")
    with reader.without_replay():
        os.chmod(there / "d/file", 0o600)
        ends = time.monotonic() + CACHE_SECONDS + 0.05  # the kernel counts in ticks
        while True:
            begun = time.monotonic()
            if os.stat(here / "d/file").st_mode & 0o777 == 0o600:
                break
            expect(begun < ends, "the kernel shows the old mode for too long")


def readers_of_a_changing_path_get_no_error(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "busy")
    seen = []
    readers = [Worker(lambda: seen.append(opened(here / "d/file"))) for _ in range(READERS)]
    for turn in range(REPLACEMENTS):
        _replace(there, f"{turn:03}")
        os.utime(there / "d")
    for worker in readers:
        worker.stop()
    expect(seen and not {found for found in seen if isinstance(found, str)}, f"the readers got {set(seen)}")


def fanotify_opens_the_file_of_an_event(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "marked")
    events = watched.fanotify_of_the_folder(here / "d", None)
    save(there / "d/file", "new")
    (fd,) = struct.unpack_from("i", os.read(events, 4096), 16)  # struct fanotify_event_metadata
    os.close(events)
    expect(fd >= 0 and os.read(fd, 10) == b"new", "the event has the file")
    os.close(fd)


def whoever_watches_gets_the_event(cluster):
    writer, reader = cluster.followers()
    watched.prepare(writer / "watched", ROUNDS)
    sh(f"ls -lR {reader / 'watched'}")
    missed = watched.missed_events(reader / "watched", writer / "watched", ROUNDS, 2, 1)
    expect(not missed, "missed events:\n" + "\n".join(missed))


def a_node_that_is_cut_off_soon_shows_nothing(cluster):
    alone, others = cluster[1], [cluster[2], cluster[3]]
    _, here = prepared(others[0], alone, "alone")
    for node in others:
        node.kill()
    until(lambda: errno_of(os.stat, here / "d/file") == errno.EIO, 30, "the caches have expired")
    expect(opened(here / "d/file") == "EIO" and errno_of(os.listdir, alone.mount) == errno.EIO, "reads fail")
    expect(load(alone / ".etcfs/health"), "the health can be read")
    cluster.start()


if __name__ == "__main__":
    require()
    run(Cluster(3, reads="open", read_timeout="3s"), a_file_is_opened_as_it_is_now,
        a_file_is_made_in_the_directory_that_is_there_now, a_name_that_was_removed_can_be_made_at_once,
        permissions_count_at_once, attributes_follow_soon_without_events, readers_of_a_changing_path_get_no_error,
        fanotify_opens_the_file_of_an_event, whoever_watches_gets_the_event, a_node_that_is_cut_off_soon_shows_nothing)
