#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A program that reads a file from its start gets one save, while another node saves in place. Before Linux 6.6, reads
go through the kernel's page cache. The second group makes them do so on any kernel."""

import contextlib
import fcntl
import mmap
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from lib.cluster import FaultyCluster, SteadyCluster
from lib.harness import IS_EMULATED, Worker, expect, load, save, until
from lib.recorder import Recorder
from lib.runner import Group, run_groups

SAVES = 30 if IS_EMULATED else 200
TRIES = 20
MOMENT_SECONDS = 0.2  # for which a reader stays in its content before Linux 6.6
LEASE_SECONDS = 1  # in a SteadyCluster
PAGE = 4096


def _open(cluster, name, text):
    save(cluster[1] / name, text)
    return open(cluster[2] / name, "rb", buffering=0)


def _across_a_save(cluster, name, old, new, go_on, opener=_open, begin=lambda file: file.read(3)):
    """Reads a part of `old`, saves `new`, and returns what `go_on` reads. Tries again if the machine was too slow, or
    if `begin` returns None."""
    for _ in range(TRIES):
        with opener(cluster, name, old) as file:
            began = time.monotonic()
            first = begin(file)
            save(cluster[1] / name, new)
            os.listdir(cluster[2].mount)
            is_in_time = time.monotonic() - began < MOMENT_SECONDS * 3 / 4
            found = first, go_on(file)
        if is_in_time and first is not None:
            return found
    return expect(False, f"one of {TRIES} saves takes less than {MOMENT_SECONDS} s, and follows the wanted read")


def a_reader_stays_in_its_save(cluster):
    for old, new in ((9, 5), (9, 9), (9, 20), (40 * PAGE, 50 * PAGE)):
        found = b"".join(_across_a_save(cluster, "stays", "a" * old, "b" * new, lambda file: file.read()))
        expect(found == b"a" * old, f"{len(found)} bytes of {set(found.decode())}, after {old} were replaced by {new}")


def a_reader_goes_on_into_what_was_appended(cluster):
    found = _across_a_save(cluster, "grows", "one", "one two", lambda file: file.read())
    expect(found == (b"one", b" two"), f"it reads {found}")


def a_reader_that_begins_again_gets_the_new_save(cluster):
    def again(file):
        file.seek(0)
        return file.read()

    _, found = _across_a_save(cluster, "again", "old text", "the new text", again)
    expect(found == b"the new text", f"it reads {found}")


def a_reader_that_takes_a_lock_gets_the_new_save(cluster):
    def locked(file):
        fcntl.flock(file, fcntl.LOCK_SH)
        return file.read()

    _, found = _across_a_save(cluster, "locks", "old text", "the new text", locked)
    expect(found == b" new text", f"it reads {found}")


def others_get_the_new_save_meanwhile(cluster):
    path, new = cluster[2] / "others", b"the new text"
    save(cluster[1] / "others", "")
    with open(path, "rb", buffering=0) as reading, open(path, "r+b", buffering=0) as writing:
        for what, look in (("stat", lambda _: os.stat(path).st_size == len(new)),
                           ("a new reader", lambda _: load(path) == new.decode()),
                           ("an earlier reader", lambda _: os.pread(reading.fileno(), 99, 0) == new),
                           ("a writer", lambda _: os.pread(writing.fileno(), 99, 0) == new)):
            expect(_across_a_save(cluster, "others", "old text", new.decode(), look)[1], f"{what} gets the new save")


def a_read_that_waited_for_a_reader_gets_the_new_size(cluster):
    """The requests of the reader make the kernel ignore the answer to the older one. In up to a quarter of the rounds,
    the kernel learns the new size from another request just in time, so one round would not always show a bug."""
    def beside(file):
        late = pool.submit(os.pread, earlier.fileno(), 99, 0)
        time.sleep(MOMENT_SECONDS / 8)
        file.read()
        file.close()
        return late.result()

    with _open(cluster, "waited", "") as earlier, ThreadPoolExecutor(1) as pool:
        for _ in range(10):
            found = _across_a_save(cluster, "waited", "old text", "the new text", beside)[1]
            expect(found == b"the new text", f"it reads {found}")


def a_mapping_follows_when_the_reader_is_done(cluster):
    with _open(cluster, "mapped", "old text") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapping:
        file.read(3)
        save(cluster[1] / "mapped", "new text")
        until(lambda: mapping[:] == b"new text", 10, "the mapping has the new save")


def the_attributes_of_a_file_are_cached_after_it_was_read(cluster):
    node = cluster[2]
    with _open(cluster, "read", "text") as file:
        file.read()
    until(lambda: node.requests_for(os.stat, node / "read", times=1000) < 0.1, 20, "the kernel answers stat by itself")


def a_file_that_got_a_name_on_another_node_can_be_read(cluster):
    """Unlike link(2), together does not write the file. So the event has a later revision than the content."""
    (cluster[1] / "links").mkdir()
    save(cluster[1] / "links/first", "text")
    recorder = Recorder({}, cluster[2] / "links")
    cluster[1].etcfs("together", ".", "ln", "first", "second", cwd=cluster[1] / "links")
    recorder.end(cluster[1] / "links")
    for name in ("first", "second"):
        expect((cluster[2] / "links" / name).read_text() == "text", f"{name} has the content")


def readers_beside_saves_get_whole_files(cluster):
    """Each save has its own letter and size."""
    def text(number):
        return bytes([65 + number % 26]) * (100 + number % 26 * 700)

    def read(node, piece):
        with open(node / "busy", "rb", buffering=0) as file:
            began = time.monotonic()
            found = b"".join(iter(lambda: file.read(piece), b""))
        if time.monotonic() - began < MOMENT_SECONDS:
            expect(found == text(found[0] - 65), f"{len(found)} bytes of {set(found.decode())}")
            reads.append(node)

    reads, chance = [], random.Random(1)
    (cluster[1] / "busy").write_bytes(text(0))
    readers = [Worker(partial(read, cluster[node], piece)) for node, piece in ((2, 1 << 16), (2, PAGE), (3, 1 << 16))]
    try:
        for _ in range(SAVES):
            (cluster[1] / "busy").write_bytes(text(chance.randrange(26)))
    finally:
        for reader in readers:
            reader.stop()
    expect(len(reads) >= SAVES // 3, f"there were only {len(reads)} reads")
    print(f"{len(reads)} reads")


# ---- only through the page cache, where reads send no request while the attributes are cached ----

def _read_whole(path):
    descriptor = os.open(path, os.O_RDONLY)
    os.read(descriptor, os.fstat(descriptor).st_size)
    os.close(descriptor)


def _cache(node, name):
    until(lambda: node.requests_for(_read_whole, node / name, times=20) < 2.5, 20, "a read takes two requests")


def _open_under_a_lease(cluster, name, text):
    """Returns when the node has a lease for the file's directory again."""
    file, node = _open(cluster, name, text), cluster[2]
    until(lambda: node.requests_for(os.stat, node.mount, times=20) < 0.5, 20, "the node has a lease")
    return file


def _expect_old_text(cluster, name, **ways):
    found = b"".join(_across_a_save(cluster, name, "old text", "the new text", lambda file: file.read(), **ways))
    expect(found == b"old text", f"it reads {found}")


def a_reader_of_cached_pages_stays_in_its_save(cluster):
    """The daemon has seen only the open, and that was longer ago than it waits for a reader. The kernel can lose the
    attributes during that pause: the lease may end, and a daemon drops them all shortly after its start. The read then
    sends a request, which makes it an ordinary reader, so that try does not count."""
    def begin(file):
        parts = []
        requests = cluster[2].requests_for(lambda: parts.append(file.read(3)), times=1)
        return parts[0] if requests == 0 else None

    @contextlib.contextmanager
    def opener(_, name, text):
        save(cluster[1] / name, text)
        _cache(cluster[2], name)
        with open(cluster[2] / name, "rb", buffering=0) as file:
            time.sleep(MOMENT_SECONDS * 1.2)
            yield file

    _expect_old_text(cluster, "cached", opener=opener, begin=begin)


def a_reader_that_opened_before_the_others_stays_in_its_save(cluster):
    def opener(_, name, text):
        file = _open_under_a_lease(cluster, name, text)
        for _ in range(3):
            _read_whole(cluster[2] / name)
        return file

    _expect_old_text(cluster, "early", opener=opener)


def an_open_file_does_not_delay_readers_for_a_whole_lease(cluster):
    def is_quick():
        save(cluster[1] / "idle", "old text")
        time.sleep(LEASE_SECONDS * 1.2)  # so that the next lease begins now
        began = time.monotonic()
        _cache(cluster[2], "idle")
        with open(cluster[2] / "idle", "rb", buffering=0):
            save(cluster[1] / "idle", "the new text")
            expect(load(cluster[2] / "idle") == "the new text", "a new reader gets the new save")
        return time.monotonic() - began < LEASE_SECONDS

    until(is_quick, 15, "a new reader waits only for a moment")


def the_first_reader_of_a_save_asks_for_the_size(cluster):
    """If that answer were cached, a recall could make the kernel ignore it, and the read would use the old size."""
    with _open_under_a_lease(cluster, "first", "text") as file:
        requests = cluster[2].requests_for(os.pread, file.fileno(), 99, 0)
    expect(requests >= 0.99, f"a read takes {requests} requests")


LEASED_CASES = (a_reader_of_cached_pages_stays_in_its_save, a_reader_that_opened_before_the_others_stays_in_its_save,
                an_open_file_does_not_delay_readers_for_a_whole_lease, the_first_reader_of_a_save_asks_for_the_size)
CASES = (a_reader_stays_in_its_save, a_reader_goes_on_into_what_was_appended,
         a_reader_that_begins_again_gets_the_new_save, a_reader_that_takes_a_lock_gets_the_new_save,
         others_get_the_new_save_meanwhile, a_read_that_waited_for_a_reader_gets_the_new_size,
         a_mapping_follows_when_the_reader_is_done, the_attributes_of_a_file_are_cached_after_it_was_read,
         a_file_that_got_a_name_on_another_node_can_be_read, readers_beside_saves_get_whole_files)

if __name__ == "__main__":
    run_groups(Group(SteadyCluster(3), *CASES),
               Group(FaultyCluster(old_kernel=True), *CASES, *LEASED_CASES, label="page cache"))
