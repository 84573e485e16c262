#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""By default, programs see the newest files and permissions, even if the kernel has cached older ones.

The replay of the reading node is stopped, so it does not correct the kernel's caches.
"""

import errno
import fcntl
import os
import struct

from lib import watched
from lib.cluster import Cluster
from lib.harness import Worker, errno_of, expect, load, save, until
from lib.runner import run

ALICE = 1000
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


def _swap_directories_of_links(at, text):
    os.mkdir(at / "next")
    save(at / "target", text)
    os.symlink("../target", at / "next/enabled")
    os.rename(at / "links", at / "former")
    os.rename(at / "next", at / "links")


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
    "another directory of links": (_swap_directories_of_links, "links/enabled"),
}


def prepared(writer, reader, name):
    """The same directory on both nodes. The reader's kernel has all of it."""
    there, here = writer / name, reader / name
    os.makedirs(there / "d")
    save(there / "d/file", "old")
    os.symlink("d", there / "link")
    os.mkdir(there / "links")
    os.symlink("../d/file", there / "links/enabled")
    opened(here / "link/file")
    until(lambda: reader.requests_for(os.stat, here / "d/file") < 0.5, 30, "the kernel caches the path")
    os.stat(here / "link/file")
    os.stat(here / "links/enabled")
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


def _make_directory_again(at, text):
    os.unlink(at / "d/file")
    os.rmdir(at / "d")
    os.mkdir(at / "d")
    save(at / "d/added", text)


def the_directory_that_is_there_now_is_listed(cluster):
    writer, reader = cluster.followers()
    for change in (_swap_directories, _make_directory_again):
        there, here = prepared(writer, reader, change.__name__)
        with reader.without_replay():
            change(there, "new")
            listed = os.listdir(here / "d")
        expect(listed == os.listdir(there / "d"), f"after {change.__name__}, the listing is {listed}")


def a_path_without_names_opens_the_file_as_it_is_now(cluster):
    """Like a bind mount of one file, with which containers get their configuration."""
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "bound")
    fd = os.open(here / "d/file", os.O_PATH)
    with reader.without_replay():
        save(there / "d/file", "the new content")
        seen = opened(f"/proc/self/fd/{fd}")
    os.close(fd)
    expect(seen == opened(there / "d/file"), f"the file is {seen}")


def a_name_that_was_removed_can_be_made_at_once(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "lock")
    with reader.without_replay():
        os.unlink(there / "d/file")
        save(here / "d/file", "mine", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        os.rename(there / "d", there / "e")
        os.mkdir(here / "e/below")
        os.unlink(there / "link")
        expect(sorted(os.listdir(here)) == ["e", "links"], f"a listing is new: {os.listdir(here)}")


def a_lock_shows_what_its_last_holder_has_saved(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "locked")
    with open(here / "d/file", "rb", buffering=0) as file, reader.without_replay():
        with open(there / "d/file", "ab", buffering=0) as other:
            fcntl.flock(other, fcntl.LOCK_EX)
            os.fstat(file.fileno())
            other.write(b" and new")
        fcntl.flock(file, fcntl.LOCK_EX)
        expect(file.seek(0, os.SEEK_END) == len("old and new"), f"the file ends at {file.tell()}")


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


def permissions_count_where_the_path_begins(cluster):
    writer, reader = cluster.followers()
    cluster.folder.chmod(0o755)
    there, here = prepared(writer, reader, "begins")
    fd = os.open(here / "d", os.O_PATH)
    looks = {"a working directory": (there / "d", lambda: os.close(os.open("file", os.O_RDONLY, dir_fd=fd))),
             "a listed directory": (there / "d", lambda: os.listdir(here / "d")),
             "the top of the mount": (writer.mount, lambda: load(here / "d/file"))}
    for what, (closed, look) in looks.items():
        until(lambda look=look: errno_of(_as_alice, look) == 0, 30, f"{what} is open to alice")
        with reader.without_replay():
            os.chmod(closed, 0o700)
            error = errno_of(_as_alice, look)
            os.chmod(closed, 0o755)
        expect(error == errno.EACCES, f"{what} is closed to alice")
    os.close(fd)


def readers_of_a_changing_path_get_no_error(cluster):
    writer, reader = cluster.followers()
    there, here = prepared(writer, reader, "busy")
    seen = []

    def read():
        seen.extend(opened(here / path) for path in ("d/file", "link/../links/enabled"))
        errors = [errno_of(os.listdir, here / path) for path in ("d", "link", "links/..")]
        seen.extend(errno.errorcode[error] for error in errors if error)

    readers = [Worker(read) for _ in range(READERS)]
    for turn in range(REPLACEMENTS):
        _replace(there, f"{turn:03}")
        os.utime(there / ("d", ".")[turn % 2])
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


if __name__ == "__main__":
    run(Cluster(3), a_file_is_opened_as_it_is_now, a_file_is_made_in_the_directory_that_is_there_now,
        a_name_that_was_removed_can_be_made_at_once, the_directory_that_is_there_now_is_listed,
        a_path_without_names_opens_the_file_as_it_is_now, permissions_count_where_the_path_begins,
        a_lock_shows_what_its_last_holder_has_saved, permissions_count_at_once, readers_of_a_changing_path_get_no_error,
        fanotify_opens_the_file_of_an_event)
