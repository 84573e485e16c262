#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""One user's open files pin only a limited amount of the daemon's memory. Beyond that, only that user is affected."""

import contextlib
import errno
import os
import re

from lib.cluster import SteadyCluster, is_sanitized
from lib.harness import LINUX, errno_of, expect, load, save, try_close, until
from lib.restarts import crash, restart, wait_settled
from lib.runner import run

SIZE, GREEDY, OTHER = 1000000, 61001, 61002
FILES = 80  # more than fit into one user's budget
SECONDS = 30


@contextlib.contextmanager
def acting_as(uid):
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)


@contextlib.contextmanager
def descriptors():
    held = []
    try:
        yield held
    finally:
        for fd in held:
            try_close(fd)


def shared_directory(cluster, name):
    node = cluster[1]
    os.mkdir(node / name)
    for folder, mode in ((cluster.folder, 0o755), (node.folder, 0o755), (node / name, 0o777)):
        folder.chmod(mode)
    return node / name


@contextlib.contextmanager
def growing_less_than(node, limit_mib):
    def mib():
        return int(re.search(r"RssAnon:\s*(\d+)", load(f"/proc/{node.daemon_pid()}/status")).group(1)) >> 10

    before = mib()
    yield
    expect(is_sanitized() or mib() - before < limit_mib, f"the daemon has grown by {mib() - before} MiB")


def begin_reading(path):
    fd = os.open(path, os.O_RDONLY)
    os.read(fd, 10)
    return fd


def rest_of(fd):
    return b"".join(iter(lambda: os.read(fd, SIZE), b""))


def first_error(step, times):
    """Repeats the step as the greedy user until it fails, and returns the errno."""
    with acting_as(GREEDY):
        return next(filter(None, (errno_of(step) for _ in range(times))), 0)


def descriptors_of_one_version_share_it_also_across_a_reload(cluster):
    node, path = cluster[1], shared_directory(cluster, "one") / "file"
    save(path, "a" * SIZE)
    with descriptors() as held, growing_less_than(node, 60):
        with acting_as(GREEDY):
            held += [begin_reading(path) for _ in range(150)]
        restart(node)
        if LINUX >= (6, 6):  # Older kernels keep a reader in its version only for a moment.
            save(path, "b" * SIZE)
        expect(all(os.read(fd, 10) == b"a" * 10 for fd in held), "every reader continues in its version")


def many_files_stay_readable_even_when_they_are_deleted(cluster):
    node, folder = cluster[1], shared_directory(cluster, "many")
    paths = [folder / f"{number:02}" for number in range(FILES)]
    for path in paths:
        save(path, path.name * (SIZE // 2))
        os.chown(path, GREEDY, -1)
    with descriptors() as held:
        with growing_less_than(node, 90), acting_as(GREEDY):
            held += [begin_reading(path) for path in paths]
            expect(load(paths[-1]) == paths[-1].name * (SIZE // 2), "plain reads work")
            save(folder / "small", "Reading alone does not keep the user from saving.")
            held.append(os.open(paths[-1], os.O_RDWR))
        for path in paths:
            path.unlink()
        node.wait_logged(f"open_files_limited uid={GREEDY}")
        os.pwrite(held[-1], b"new", 0)
        expect(rest_of(held[-1]) == b"new" + (paths[-1].name * (SIZE // 2)).encode()[3:], "a write keeps the rest")
        wait_settled(node)
        for index, event in ((0, None), (FILES - 2, None), (FILES - 3, restart), (FILES - 4, crash)):
            if event:
                event(node)
            expect(rest_of(held[index]) == paths[index].name.encode() * (SIZE // 2 - 5), f"file {index} is whole")


def beyond_the_limit_only_that_user_is_refused(cluster):
    node, folder = cluster[1], shared_directory(cluster, "full")
    path = folder / "conf"
    with acting_as(GREEDY):
        save(path, "old")
    with descriptors() as held:
        def fill_deleted_file():
            held.append(os.open(folder / "scratch", os.O_RDWR | os.O_CREAT))
            os.unlink(folder / "scratch")
            os.ftruncate(held[-1], SIZE)

        with acting_as(GREEDY):
            writer = os.open(path, os.O_WRONLY | os.O_TRUNC)
        expect(first_error(fill_deleted_file, FILES) == errno.ENOSPC, "deleted files count")
        with acting_as(GREEDY):
            expect(errno_of(os.write, writer, b"new") == errno_of(os.close, writer) == errno.ENOSPC, "a save fails")
            expect(load(path) == "old", "the file is not emptied, and can be read")
            expect(errno_of(os.listdir, folder) == errno_of(load, node / ".etcfs/status") == errno.ENOMEM, "no room")
        for uid in (OTHER, 0):
            with acting_as(uid):
                save(folder / str(uid), "x" * SIZE)
                expect(str(uid) in os.listdir(folder), "other users save and list")
    until(lambda: first_error(lambda: save(path, "new"), 1) == 0, SECONDS, "closing the files makes room")


def files_of_the_history_and_listings_count(cluster):
    node, folder = cluster[1], shared_directory(cluster, "past")
    save(folder / "file", "a" * SIZE)
    for number in range(100):
        os.mkdir(folder / f"{number:0250}")
    past = node / f".etcfs/at/{node.status()['revision']}/past/file"
    with descriptors() as held:
        def list_directory():
            held.append(os.open(folder, os.O_RDONLY))
            os.listdir(held[-1])

        expect(first_error(lambda: held.append(os.open(past, os.O_RDONLY)), FILES) == errno.ENOMEM, "old files count")
        os.close(held.pop())
        until(lambda: first_error(lambda: os.listdir(folder), 1) == 0, SECONDS, "there is a little room")
        expect(first_error(list_directory, 500) == errno.ENOMEM, "listings count")


if __name__ == "__main__":
    run(SteadyCluster(1, supervise=True), descriptors_of_one_version_share_it_also_across_a_reload,
        many_files_stay_readable_even_when_they_are_deleted, beyond_the_limit_only_that_user_is_refused,
        files_of_the_history_and_listings_count)
