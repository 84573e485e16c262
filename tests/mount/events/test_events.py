#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Compares the events of a change on another node with those of the same change on tmpfs, made locally.

--table prints all of them. docs/inotify.md explains the differences."""

import contextlib
import os
import socket
import subprocess
import sys
import time

from lib.cluster import Cluster
from lib.harness import IS_EMULATED, LINUX, Failure, expect, load, save, scaled, sh, until
from lib.metrics import Metrics
from lib.recorder import Recorder
from lib.restarts import restart
from lib.runner import run


def create(path, text=""):
    save(path, text, os.O_WRONLY | os.O_CREAT | os.O_EXCL)


def write_over(path, text):
    save(path, text, os.O_WRONLY)


def replace(path, text):
    """As sed -i, vim and most careful programs save."""
    create(f"{path}.new", text)
    os.rename(f"{path}.new", path)


def exchange(left, right):
    sh(f"mv --exchange -T {left} {right} 2>/dev/null || {sys.executable} -c '"
       "import ctypes, sys; libc = ctypes.CDLL(None, use_errno=True); "
       f"sys.exit(libc.renameat2(-100, b\"{left}\", -100, b\"{right}\", 2))'")


def bind(path):
    with socket.socket(socket.AF_UNIX) as end:
        end.bind(str(path))


def lock(folder):
    create(folder / "mine", "pid")
    os.link(folder / "mine", folder / "lock")
    os.unlink(folder / "mine")
    os.unlink(folder / "lock")


# The changes, in a tree with d/ (file, other, full/inside, empty/, twin) and e/ (twin, the same file).
CHANGES = {
    "create, empty (touch)": lambda at: save(at / "d/new", "", os.O_WRONLY | os.O_CREAT),
    "create, with content (echo > new)": lambda at: save(at / "d/new", "content"),
    "create with O_EXCL, with content": lambda at: create(at / "d/new", "content"),
    "create with O_EXCL, and leave empty": lambda at: create(at / "d/new"),
    "save over (truncate, write)": lambda at: save(at / "d/file", "other content"),
    "write without truncating": lambda at: write_over(at / "d/file", "CON"),
    "append": lambda at: save(at / "d/file", "more", os.O_WRONLY | os.O_APPEND),
    "truncate by path": lambda at: os.truncate(at / "d/file", 2),
    "empty by opening (: > file)": lambda at: save(at / "d/file", ""),
    "replace by rename (sed -i)": lambda at: replace(at / "d/file", "other content"),
    "delete": lambda at: os.unlink(at / "d/file"),
    "mkdir": lambda at: os.mkdir(at / "d/new"),
    "rmdir": lambda at: os.rmdir(at / "d/empty"),
    "rename": lambda at: os.rename(at / "d/file", at / "d/new"),
    "rename over a file": lambda at: os.rename(at / "d/file", at / "d/other"),
    "rename to another directory": lambda at: os.rename(at / "d/file", at / "e/new"),
    "rename a directory": lambda at: os.rename(at / "d/full", at / "d/new"),
    "rename a directory to another directory": lambda at: os.rename(at / "d/full", at / "e/full"),
    "rename a directory over an empty one": lambda at: os.rename(at / "d/full", at / "d/empty"),
    "exchange": lambda at: exchange(at / "d/file", at / "d/other"),
    "exchange with a directory": lambda at: exchange(at / "d/file", at / "d/full"),
    "chmod": lambda at: os.chmod(at / "d/file", 0o600),
    "chmod of a directory": lambda at: os.chmod(at / "d", 0o700),
    "chown": lambda at: os.chown(at / "d/file", 1, 1),
    "utimes": lambda at: os.utime(at / "d/file", (1, 1)),
    "touch": lambda at: sh(f"touch {at}/d/file"),
    "symlink": lambda at: os.symlink("file", at / "d/new"),
    "mkfifo": lambda at: os.mkfifo(at / "d/new"),
    "socket": lambda at: bind(at / "d/new"),
    "link": lambda at: os.link(at / "d/file", at / "d/new"),
    "link into another directory": lambda at: os.link(at / "d/file", at / "e/new"),
    "delete one name of two": lambda at: os.unlink(at / "d/twin"),
    "delete both names": lambda at: (os.unlink(at / "d/twin"), os.unlink(at / "e/twin")),
    "save by one name of two": lambda at: save(at / "d/twin", "other content"),
    "rename one name of two": lambda at: os.rename(at / "d/twin", at / "d/new"),
    "exchange one name of two with a directory": lambda at: exchange(at / "d/twin", at / "d/full"),
    "rename over one name of two": lambda at: os.rename(at / "d/file", at / "d/twin"),
    "a lock made of links, and given back": lambda at: lock(at / "d"),
}
# A close that saves nothing is not a change in the log, so its event can arrive after the recorder's mark.
CLOSED_LATER = {CHANGES["create with O_EXCL, and leave empty"], CHANGES["touch"]}
# The differences that docs/inotify.md explains: the events on another node.
DIFFERENT = {"touch": ["D ATTRIB file", "D OPEN file", "D CLOSE_WRITE file", "F ATTRIB", "F OPEN", "F CLOSE_WRITE"]}
WATCHED = {"D": "d", "E": "e", "F": "d/file", "O": "d/other", "S": "d/full", "I": "d/full/inside", "M": "d/empty",
           "T": "e/twin"}

# Changes that a client of the API makes on the other node, and the same changes by hand.
CLIENT_CHANGES = {
    "put of a new key": ("put /{at}/d/new content", lambda at: create(at / "d/new", "content")),
    "put of an old key": ("put /{at}/d/file content", lambda at: save(at / "d/file", "content")),
    "put of a deep key": ("put /{at}/d/a/b/c content", lambda at: os.makedirs(at / "d/a/b")),
    "delete of a key": ("del /{at}/d/file", lambda at: os.unlink(at / "d/file")),
    "delete of the last key of a directory without a marker":
        ("del /{at}/d/only/key", lambda at: (os.unlink(at / "d/only/key"), os.rmdir(at / "d/only"))),
}
CLIENT_WATCHED = {"D": "d", "F": "d/file", "L": "d/only", "K": "d/only/key"}


def prepare(at):
    """Creates the tree for a change, and a directory for the marks of the recording."""
    for folder in ("d/full", "d/empty", "e", "marks"):
        os.makedirs(at / folder)
    create(at / "e/twin", "content")
    os.link(at / "e/twin", at / "d/twin")
    for name in ("d/other", "d/full/inside", "d/file"):
        create(at / name, "content")


def prepare_client(node, at):
    prepare(node / at)
    node.etcfs("put", f"/{at}/d/only/key", "content")


def prepare_client_locally(at):
    prepare(at)
    os.mkdir(at / "d/only")
    create(at / "d/only/key", "content")


def record(watched, there, change, here, mask="all"):
    """The events of paths on one node (here) for a change on another (there)."""
    recorder = Recorder({label: here / path for label, path in watched.items()}, here / "marks", mask)
    recorder.begin(there / "marks")
    change(there)
    if change in CLOSED_LATER and masked(["D CLOSE_WRITE"], mask):
        until(lambda: _closed(recorder.lines), 10, "the close is reported")
    return recorder.end(there / "marks")


def normal(lines):
    """The events that programs can rely on: those of each watch, in order. Events of reads are left out, because they
    are not replayed. inotify merges repeated events only if no event of another watch came between. And a save that
    truncates and writes is one commit here, so it causes one MODIFY."""
    kept = {}
    for line in lines:
        label, event = line.split(maxsplit=1)
        if event.startswith(("ACCESS", "CLOSE_NOWRITE", "OPEN|ISDIR")):
            continue
        events = kept.setdefault(label, [])
        if LINUX < (6, 6) and event.startswith("OPEN") and events[-1:] == [event.replace("OPEN", "MODIFY", 1)]:
            events.insert(-1, event)  # these kernels report O_TRUNC before the open
        elif events[-1:] != [event]:
            events.append(event)
    return kept


def masked(lines, mask):
    return [line for line in lines if mask == "all" or set(line.split()[1].split("|")) & set(mask.split("|"))]


def compare(name, remote, local, mask="all"):
    if name in DIFFERENT:
        local = masked(DIFFERENT[name], mask)
    expect(normal(remote) == normal(local),
           f"{name}:\n  on another node: {'; '.join(remote)}\n  expected:        {'; '.join(local)}")


@contextlib.contextmanager
def places(cluster):
    """Mounts a tmpfs next to the nodes' directories."""
    tmpfs = cluster.folder / "tmpfs"
    tmpfs.mkdir(exist_ok=True)
    sh(f"mount -t tmpfs tmpfs {tmpfs}")
    try:
        yield tmpfs
    finally:
        sh(f"umount {tmpfs}")


def both(cluster, tmpfs, number, name, mask="all"):
    """The events of a change on tmpfs, and on n2 if the change is made on n1."""
    at = f"case{number}-{len(mask)}"
    prepare(cluster[1] / at)
    prepare(tmpfs / at)
    until(lambda: os.path.exists(cluster[2] / at / "d/file"), 10, "n2 sees the tree")
    remote = record(WATCHED, cluster[1] / at, CHANGES[name], cluster[2] / at, mask)
    local = record(WATCHED, tmpfs / at, CHANGES[name], tmpfs / at, mask)
    expect(mask != "all" or normal(local), f"{name}: no event was recorded on tmpfs, so there is nothing to compare")
    return remote, local


def compare_all(cluster, mask):
    failures = []
    with places(cluster) as tmpfs:
        for number, name in enumerate(CHANGES):
            try:
                compare(name, *both(cluster, tmpfs, number, name, mask), mask)
            except Failure as failure:
                failures.append(str(failure))
    expect(not failures, "\n".join(failures))


def each_change_raises_the_same_events_as_on_tmpfs(cluster):
    compare_all(cluster, "all")


def changes_by_clients_raise_the_events_of_their_result(cluster):
    failures = []
    with places(cluster) as tmpfs:
        for number, (name, (command, by_hand)) in enumerate(CLIENT_CHANGES.items()):
            at = f"client{number}"
            prepare_client(cluster[1], at)
            prepare_client_locally(tmpfs / at)
            until(lambda: os.path.exists(cluster[2] / at / "d/only/key"), 10, "n2 sees the tree")
            remote = record(CLIENT_WATCHED, cluster[1] / at,
                            lambda _: cluster[1].etcfs(*command.format(at=at).split()), cluster[2] / at)
            local = record(CLIENT_WATCHED, tmpfs / at, by_hand, tmpfs / at)
            try:
                compare(name, remote, local)
            except Failure as failure:
                failures.append(str(failure))
    expect(not failures, "\n".join(failures))


def a_change_by_a_client_of_this_node_raises_events(cluster):
    at = "here"
    prepare(cluster[2] / at)
    lines = record(WATCHED, cluster[2] / at, lambda _: cluster[2].etcfs("put", f"/{at}/d/file", "other"),
                   cluster[2] / at)
    expect("F MODIFY" in lines and "D CLOSE_WRITE file" in lines, f"the put causes events: {lines}")


def a_local_change_raises_its_events_once(cluster):
    """The events are only those of the call itself. Nothing is replayed."""
    with places(cluster) as tmpfs:
        for number, name in enumerate(CHANGES):
            for place in (cluster[2].mount, tmpfs):
                prepare(place / f"local{number}")
            there = cluster[2] / f"local{number}"
            local = record(WATCHED, there, CHANGES[name], there)
            expected = record(WATCHED, tmpfs / f"local{number}", CHANGES[name], tmpfs / f"local{number}")
            expect(normal(local) == normal(expected), f"{name}: {'; '.join(local)}, and on tmpfs {'; '.join(expected)}")


def a_save_is_repeated_with_six_requests(cluster):
    """One change saves all files. The rest of the limit is for the marks."""
    def apply(text):
        for number in range(count):
            save(tree / str(number), text)
        cluster[1].etcfs("apply", "--yes", "--to", "/counted", tree)

    def requests():
        return sum(value for _, value in Metrics(cluster[2]).all("etcfs_mount_requests_total"))

    tree, count = cluster.folder / "counted", 100
    tree.mkdir()
    apply("old")
    os.mkdir(cluster[1] / "counted-marks")
    recorder = Recorder({"d": cluster[2] / "counted"}, cluster[2] / "counted-marks")
    recorder.begin(cluster[1] / "counted-marks")
    before = requests()
    apply("new")
    events = [line for line in recorder.end(cluster[1] / "counted-marks") if "CLOSE_WRITE" in line]
    each = (requests() - before) / count
    expect(len(events) == count, f"{count} saves raise {len(events)} events")
    expect(each <= 6.5, f"an event takes {each:.2f} requests")


def a_read_after_the_event_returns_the_new_content(cluster):
    prepare(cluster[1] / "fresh")
    here = cluster[2] / "fresh"
    until(lambda: os.path.exists(here / "d/file"), 10, "n2 sees the tree")
    load(here / "d/file")  # loads the file into the page cache
    for turn in range(30):
        content = f"turn {turn}" + "x" * turn
        recorder = Recorder({"F": here / "d/file"}, here / "marks", "MODIFY|CLOSE_WRITE")
        recorder.wait_mark(cluster[1] / "fresh/marks", f"begin{turn}")
        recorder.lines.clear()
        save(cluster[1] / "fresh/d/file", content)
        until(lambda: recorder.lines, 10, "the event of the change")
        expect(load(here / "d/file") == content, "a read after the event returns the new content")
        recorder.wait_mark(cluster[1] / "fresh/marks", f"end{turn}")
        recorder.stop()


def _write_on(path):
    """A program that syncs what it has written, and then continues."""
    with open(path, "w", encoding="ascii") as file:
        file.write("half")
        file.flush()
        os.fsync(file.fileno())
        yield
        file.write(" and half")
        file.flush()
        os.fsync(file.fileno())
        yield


def _write_by_children(path):
    """`{ a; b; } > file`: each command closes the file that it has inherited, but the shell still has it open."""
    script = "/bin/echo half; read go; /bin/echo and half; read go"
    shell = subprocess.Popen(["sh", "-c", f"{{ {script}; }} > '{path}'"], stdin=subprocess.PIPE)
    until(lambda: os.path.exists(path) and load(path) == "half\n", 10, "the first command has written")
    yield
    shell.stdin.write(b"\n")
    shell.stdin.flush()
    until(lambda: load(path) == "half\nand half\n", 10, "the second command has written")
    yield
    shell.stdin.close()
    shell.wait(scaled(10))


def _closed(lines):
    return [line for line in lines if line.split()[1].startswith("CLOSE_WRITE")]


def _closes_with_its_writer(cluster, writes, name):
    at = f"open-{name}-{writes.__name__}"
    here, there = cluster[2] / at, cluster[1] / at
    prepare(there)
    until(lambda: os.path.exists(here / "d/file"), 10, "n2 sees the tree")
    recorder = Recorder({"D": here / "d"}, here / "marks")
    recorder.begin(there / "marks")
    for step, _ in enumerate(writes(there / "d" / name)):
        until(lambda step=step: len([line for line in recorder.lines if "MODIFY" in line]) > step, 10,
              f"the event of the written data: {recorder.lines}")
        recorder.wait_mark(there / "marks", f"step{step}")
        expect(not _closed(recorder.lines), f"{name} is still open: {recorder.lines}")
    until(lambda: _closed(recorder.lines), 10, f"{name} is closed: {recorder.lines}")
    expect(recorder.end(there / "marks")[-1] == f"D CLOSE_WRITE {name}",
           f"the close is the last event: {recorder.lines}")


def a_close_is_reported_when_the_writer_closes_the_file(cluster):
    """The close must not be reported when written data is saved: a program that waits for it must not read half of the
    file."""
    for writes in (_write_on, _write_by_children):
        for name in ("file", "new"):
            _closes_with_its_writer(cluster, writes, name)


def a_close_does_not_overtake_the_last_save(cluster):
    """The two travel on different ways. The pauses let them arrive in each order, and at the same moment."""
    here, there, count = cluster[2] / "overtake", cluster[1] / "overtake", 21 if IS_EMULATED else 600
    prepare(there)
    until(lambda: os.path.exists(here / "d/file"), 10, "n2 sees the tree")
    recorder = Recorder({"D": here / "d"}, here / "marks")
    recorder.begin(there / "marks")
    for number in range(count):
        with open(there / f"d/{number}", "wb", buffering=0) as file:
            file.write(b"half")
            os.fsync(file)
            if number % 4 >= 2:
                file.write(b" and half")
            if number % 4 == 3:
                os.fsync(file)
            time.sleep(number % 7 / 5000)
        if number % 10 == 0:
            recorder.wait_mark(there / "marks", str(number))
    until(lambda: len(set(_closed(recorder.lines))) == count, 8, "all files are closed")
    lines = recorder.end(there / "marks")
    for number in range(count):
        own = [line for line in lines if line.endswith(f" {number}")]
        expect(_closed(own) == own[-1:], f"the only close is the last event: {own}")


def a_close_is_reported_after_a_restart_in_place(cluster):
    def restarting(path):
        with open(path, "wb", buffering=0) as file:
            file.write(b"all")
            os.fsync(file)
            yield
            for _ in range(2):
                sh(f"mount --internal-only -o remount '{cluster[2].mount}'")  # the kernel forgets the unused file
                restart(cluster[2])

    for name in ("file", "new"):
        _closes_with_its_writer(cluster, restarting, name)


def a_node_that_dies_closes_its_files(cluster):
    prepare(cluster[1] / "dies")
    here, there = cluster[2] / "dies", cluster[1] / "dies"
    until(lambda: os.path.exists(here / "d/file"), 10, "n2 sees the tree")
    recorder = Recorder({"D": here / "d"}, here / "marks")
    recorder.begin(there / "marks")
    writer = _write_on(there / "d/file")
    next(writer)
    until(lambda: "D MODIFY file" in recorder.lines, 10, "the event of the written data")
    expect(not _closed(recorder.lines), f"the file is still open: {recorder.lines}")
    cluster[1].kill()
    cluster[1].start()
    until(lambda: "D CLOSE_WRITE file" in recorder.lines, 30, "the files of the killed node are closed")
    with contextlib.suppress(OSError):
        writer.close()
    cluster[1].wait_ready()
    recorder.end(there / "marks")


def told(lines):
    text = "; ".join(f"{label}: {' '.join(events)}" for label, events in sorted(normal(lines).items()))
    return text.replace("|", ",").replace(" IGNORED", "")


def print_table(cluster):
    with places(cluster) as tmpfs:
        for number, name in enumerate(CHANGES):
            remote, local = both(cluster, tmpfs, number, name)
            print(f"| {name} | {told(local)} | {'the same' if normal(remote) == normal(local) else told(remote)} |")


if __name__ == "__main__":
    if "--table" in sys.argv:
        run(Cluster(2), print_table, flags=["--table"])
    else:
        options = {"reads": "local"} if "--local" in sys.argv else {}
        counted = [] if options else [a_save_is_repeated_with_six_requests]
        run(Cluster(2, **options), each_change_raises_the_same_events_as_on_tmpfs,
            changes_by_clients_raise_the_events_of_their_result,
            a_change_by_a_client_of_this_node_raises_events, a_local_change_raises_its_events_once,
            a_read_after_the_event_returns_the_new_content, a_close_is_reported_when_the_writer_closes_the_file,
            a_close_does_not_overtake_the_last_save, a_close_is_reported_after_a_restart_in_place,
            *counted, a_node_that_dies_closes_its_files, flags=["--local"],
            seconds=600)  # each comparison starts two recorders
