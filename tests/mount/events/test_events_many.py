#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Events in large numbers: a thousand watched directories and ten thousand changes on another node. Also new
directories below watched ones, other mount namespaces, and fanotify."""

import contextlib
import ctypes
import os
import selectors
import struct
import threading

from lib.cluster import Cluster, is_sanitized
from lib.harness import Skip, expect, load, save, scaled, spawn, until
from lib.runner import run

DIRECTORIES, FILES, CHANGES, WRITERS = 1000, 2, 10000, 8
SETTLE_SECONDS = 90
MEMORY_GROWTH_KIB_MAX = 150 << 10

LIBC = ctypes.CDLL(None, use_errno=True)
IN_CLOSE_WRITE, IN_MOVED_TO, IN_Q_OVERFLOW = 0x8, 0x80, 0x4000
FAN_CLASS_NOTIF, FAN_MARK_ADD, FAN_MARK_FILESYSTEM, FAN_CLOSE_WRITE = 0, 0x1, 0x100, 0x8
FAN_EVENT = struct.Struct("=IBBHQii")


class Follower(threading.Thread):
    """A program that reads a file after each event, as daemons do. At the end it must know the final content."""

    def __init__(self, root):
        super().__init__(daemon=True)
        self.fd, self.known, self.overflows, self.paths, self.ending = LIBC.inotify_init(), {}, 0, {}, threading.Event()
        for folder in sorted(os.listdir(root)):
            path = str(root / folder)
            watch = LIBC.inotify_add_watch(self.fd, path.encode(), IN_CLOSE_WRITE | IN_MOVED_TO)
            expect(watch > 0, f"{path} cannot be watched: {os.strerror(ctypes.get_errno())}")
            self.paths[watch] = path
        self.start()

    def look(self, path):
        with contextlib.suppress(FileNotFoundError):
            self.known[path] = load(path)

    def run(self):
        selector = selectors.DefaultSelector()
        selector.register(self.fd, selectors.EVENT_READ)
        while not self.ending.is_set():
            if selector.select(0.2):
                self.take(os.read(self.fd, 1 << 16))

    def take(self, events):
        changed = set()
        while events:
            watch, mask, _, size = struct.unpack_from("iIII", events)
            if mask & IN_Q_OVERFLOW:  # inotify(7) says: read everything again
                self.overflows += 1
                changed |= {f"{path}/f{number}" for path in self.paths.values() for number in range(FILES)}
            else:
                changed.add(f"{self.paths[watch]}/{events[16:16 + size].rstrip(bytes(1)).decode()}")
            events = events[16 + size:]
        for path in changed:
            self.look(path)

    def stop(self):
        self.ending.set()
        self.join()
        os.close(self.fd)


def resident_kib(node):
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS"))


def ten_thousand_changes_lose_no_final_state(cluster):
    root = cluster[1] / "many"
    for number in range(DIRECTORIES):
        os.makedirs(root / f"d{number}")
    until(lambda: len(os.listdir(cluster[2] / "many")) == DIRECTORIES, 60, "the other node has all directories")
    follower, final, before = Follower(cluster[2] / "many"), {}, resident_kib(cluster[2])

    def write(writer):
        for number in range(writer, CHANGES, WRITERS):
            name = f"d{number % DIRECTORIES}/f{number // DIRECTORIES % FILES}"
            save(root / name, f"{number}\n")
            final[name] = f"{number}\n"
    writers = [threading.Thread(target=write, args=(writer,)) for writer in range(WRITERS)]
    for thread in writers:
        thread.start()
    for thread in writers:
        thread.join()
    wanted = {str(cluster[2] / "many" / name): text for name, text in final.items()}

    def missing():
        return [path for path, text in wanted.items() if follower.known.get(path) != text]
    until(lambda: not missing(), SETTLE_SECONDS, f"the follower knows the final state; {len(missing())} are missing")
    follower.stop()
    grown = resident_kib(cluster[2]) - before
    print(f"     {follower.overflows} overflows; the daemon's memory grew by {grown >> 10} MiB", flush=True)
    expect(is_sanitized() or grown < MEMORY_GROWTH_KIB_MAX, f"the daemon's memory grew by {grown} KiB")


@contextlib.contextmanager
def listening(command, log, ready):
    with open(log, "w", encoding="utf-8") as file:
        process = spawn(command, file)
    try:
        until(lambda: ready in log.read_text(), 20, f"the program is listening: {log.read_text()}")
        yield log
    finally:
        process.kill()
        process.wait()


def a_recursive_watcher_follows_into_new_directories(cluster):
    os.makedirs(cluster[1] / "deep")
    command = ["inotifywait", "-m", "-r", "--format", "%w%f %e", cluster[2] / "deep"]
    with listening(command, cluster.folder / "recursive.log", "established") as log:
        path = "deep"
        for name in ("a", "b", "c"):
            path = f"{path}/{name}"
            os.mkdir(cluster[1] / path)
            until(lambda path=path: f"{cluster[2] / path} CREATE,ISDIR" in log.read_text(), 20, f"the event of {path}")
            # Once it reports events in the new directory, it watches that directory.
            turn = iter(range(1000))
            until(lambda path=path, turn=turn: save(cluster[1] / f"{path}/file{next(turn)}", "x") or
                  f"{cluster[2] / path}/file" in log.read_text(), 20, f"the event of a file in it: {log.read_text()}")


def another_mount_namespace_gets_events_through_a_bind_mount(cluster):
    os.makedirs(cluster[1] / "bound")
    place = cluster.folder / "container"
    place.mkdir()
    inside = f"mount --bind {cluster[2].mount}/bound {place} && exec inotifywait -m --format '%f %e' {place}"
    command = ["unshare", "--mount", "--propagation", "private", "sh", "-ec", inside]
    with listening(command, cluster.folder / "container.log", "established") as log:
        save(cluster[1] / "bound/file", "x")
        until(lambda: "file CLOSE_WRITE" in log.read_text(), 20, f"the event: {log.read_text()}")


def fanotify_on_the_filesystem_gets_events(cluster):
    save(cluster[1] / "marked", "0")
    # The first event must be that of the second save, so the replay of this one has to end before the mark is set.
    cluster.wait_applied()
    cluster[2].wait_idle()
    fd = LIBC.fanotify_init(FAN_CLASS_NOTIF, os.O_RDONLY)
    if fd < 0:
        raise Skip(f"fanotify: {os.strerror(ctypes.get_errno())}")
    path = str(cluster[2].mount).encode()
    if LIBC.fanotify_mark(fd, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, ctypes.c_uint64(FAN_CLOSE_WRITE), -100, path) < 0:
        raise Skip(f"this kernel cannot mark FUSE filesystems: {os.strerror(ctypes.get_errno())}")
    load(cluster[2] / "marked")
    save(cluster[1] / "marked", "1")
    selector = selectors.DefaultSelector()
    selector.register(fd, selectors.EVENT_READ)
    expect(selector.select(scaled(20)), "there is an event")
    _, _, _, _, mask, file, _ = FAN_EVENT.unpack_from(os.read(fd, 4096))
    expect(mask & FAN_CLOSE_WRITE and os.path.samestat(os.fstat(file), os.stat(cluster[2] / "marked")),
           "the event is for the saved file")
    shown = os.readlink(f"/proc/self/fd/{file}")
    expect(shown == "/marked", f"the path of the file begins at the root of the mount: {shown}")
    os.close(file)
    os.close(fd)


if __name__ == "__main__":
    run(Cluster(3), a_recursive_watcher_follows_into_new_directories,
        another_mount_namespace_gets_events_through_a_bind_mount, fanotify_on_the_filesystem_gets_events,
        ten_thousand_changes_lose_no_final_state, needs=["inotifywait", "unshare"])
