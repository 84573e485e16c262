#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A snapshot replaces the state of a node, which was away or has found itself damaged. Watchers there get events for
the differences, and for nothing else."""

import ctypes
import os
import signal
import time

from lib.cluster import Cluster, expect_alike
from lib.harness import BUILDDIR, errno_of, expect, load, save, sh, spawn, until
from lib.recorder import Recorder
from lib.runner import run

FILLER_SAVES, FILLER_BYTES = 600, 16384  # more than the messages under way to a node, with which it would continue
SNAPSHOT_SECONDS = 90

BEFORE = """mkdir -p listed/gone listed/old far/folder far/removed marks
for name in same written touched chmod removed replaced type left right gone/inner; do echo 1 > listed/$name; done
for name in same written removed replaced renamed linked folder/inner removed/in; do echo 1 > far/$name.f; done
ln far/linked.f far/other-name; ln -s old listed/link"""
CHANGES = """cd listed; echo 2 > written; chmod 600 chmod; rm -r removed gone type; echo 2 > new; echo 2 > tmp
mv tmp replaced; mkdir -p type made/below; mv old moved; ln -sfn moved link; mv left tmp; mv right left; mv tmp right
cd ../far; echo 2 > written.f; rm -r removed.f removed; echo 2 > tmp; mv tmp replaced.f; mv renamed.f renamed.f~
echo 2 > other-name; mv folder ../folder; echo 2 > ../folder/inner.f; touch ../listed/touched"""
WATCHED = {"dir": "listed", "gone": "listed/gone", "folder": "far/folder", "in": "far/removed/in.f",
           **{name: f"far/{name}.f" for name in ("same", "written", "removed", "replaced", "renamed", "linked")}}
WANTED = ["dir CLOSE_WRITE written", "dir MODIFY written", "dir ATTRIB chmod", "dir DELETE removed",
          "dir CLOSE_WRITE new", "dir CLOSE_WRITE replaced", "dir DELETE|ISDIR gone", "dir CREATE|ISDIR made",
          "dir DELETE type", "dir CREATE|ISDIR type", "dir MOVED_FROM|ISDIR old", "dir MOVED_TO|ISDIR moved",
          "dir MOVED_TO link", "dir CLOSE_WRITE left", "dir CLOSE_WRITE right", "gone DELETE inner", "gone DELETE_SELF",
          "folder MOVE_SELF", "folder CLOSE_WRITE inner.f", "in DELETE_SELF", "written CLOSE_WRITE",
          "removed DELETE_SELF", "replaced DELETE_SELF", "renamed MOVE_SELF", "linked CLOSE_WRITE",
          "dir MOVED_TO replaced", "dir CLOSE_WRITE touched"]


def _member(asked, name):
    return asked.members()[name]


def _follow(names, lines):
    """The names in a directory, for a watcher that has only followed the events."""
    for _, mask, name in (line.split()[:3] for line in lines if line.startswith("dir ") and len(line.split()) > 2):
        if mask.startswith(("CREATE", "MOVED_TO")):
            names.add(name)
        elif mask.startswith(("DELETE", "MOVED_FROM")):
            names.discard(name)
    return names


def _watch(node, folder):
    sh(f"mkdir {folder}; cd {folder}; {BEFORE}", cwd=node.mount)
    paths = {label: node / folder / path for label, path in WATCHED.items()}
    return Recorder(paths, node / folder / "marks"), set(os.listdir(paths["dir"]))


def _expect_differences(node, leader, recorder, names):
    folder = node.name
    lines = [line.split(" cookie=")[0] for line in recorder.end(leader / folder / "marks")]
    told = f"{node.name} has raised:\n" + "\n".join(lines)
    expect(not (missing := [line for line in WANTED if line not in lines]), f"{missing} are missing. {told}")
    expect(not [line for line in lines if "same" in line.split()], f"an unchanged file has no event. {told}")
    expect(not {"dir DELETE replaced", "dir DELETE link"} & set(lines), f"a replaced name is not deleted. {told}")
    expect(_follow(names, lines) == set(os.listdir(leader / folder / "listed")), f"the names are known. {told}")
    expect(errno_of(os.stat, node / folder / "listed/removed") != 0, "a removed name is gone")
    expect_alike(node / folder, leader / folder)


def _run_on_changes(node, path):
    """Returns the process, and a function that counts the runs of its command."""
    runs = node.folder / "runs"
    runs.write_text("")
    with open(node.folder / "watch.log", "a", encoding="utf-8") as log:
        process = spawn([BUILDDIR / "etcfs", "--data-dir", node.data, "watch", "--exec", f"echo >>{runs}", path], log)
    until(runs.read_text, 20, "the command runs at the start")
    return process, lambda: len(runs.read_text())


def a_node_that_catches_up_reports_the_differences(cluster):
    """Two nodes at once, one of them with names in the kernel's cache. The history is gone by then."""
    def have_dropped():
        for _ in range(5):
            save(leader / "filler", "x")
        time.sleep(0.25)
        return all(_member(voter, voter.name)["first_index"] > last for voter in voters)

    leader, voters = cluster.leader(), list(cluster)
    behind = [cluster.join(leader, reads=reads).wait_ready() for reads in ("linearizable", "local")]
    watches = [_watch(node, node.name) for node in behind]
    command, runs = _run_on_changes(behind[0], f"/{behind[0].name}/listed/")
    installed = [node.logged(" snapshot_installed ") for node in behind]
    for node in behind:
        node.signal(signal.SIGSTOP)
    try:
        for number in range(FILLER_SAVES):
            save(leader / "filler", f"{number:0{FILLER_BYTES}}")
        for node in behind:
            sh(CHANGES, cwd=leader / node.name)
        last = _member(leader, leader.name)["last_index"]
        leader.etcfs("compact", "--yes")
        until(have_dropped, SNAPSHOT_SECONDS, "each voter has dropped these changes from its log")
    finally:
        for node in behind:
            node.signal(signal.SIGCONT)
    for node, before, watch in zip(behind, installed, watches):
        node.wait_logged(" snapshot_installed ", before, SNAPSHOT_SECONDS)
        _expect_differences(node, leader, *watch)
    until(lambda: runs() > 1, 20, "watch --exec runs its command")
    expect(command.poll() is None, "watch --exec continues")
    command.terminate()
    command.wait()
    for node in behind:
        leader.etcfs("member", "remove", node.name)
        node.wait_removed()


def _replace_in_row(database, key, old, new):
    """Changes the record of a key in a closed store, behind the back of all checksums of RocksDB."""
    rocks = ctypes.CDLL(sh(f"ldd {BUILDDIR / 'etcfsd'} | grep -o '/[^ ]*librocksdb[^ ]*'").strip())

    def call(name, *arguments, result=ctypes.c_void_p):
        function, error = getattr(rocks, f"rocksdb_{name}"), ctypes.c_char_p()
        function.restype = result
        value = function(*arguments, ctypes.byref(error))
        expect(not error.value, f"{name}: {error.value}")
        return ctypes.c_void_p(value) if result is ctypes.c_void_p else value

    options, size, path = call("options_create"), ctypes.c_size_t(), os.fsencode(database)
    names = call("list_column_families", options, path, ctypes.byref(size), result=ctypes.POINTER(ctypes.c_char_p))
    families, each = (ctypes.c_void_p * size.value)(), (ctypes.c_void_p * size.value)(*[options] * size.value)
    store = call("open_column_families", options, path, size.value, names, each, families)
    row = ctypes.c_void_p(families[names[:size.value].index(b"head")]), key, ctypes.c_size_t(len(key))
    value = ctypes.string_at(call("get_cf", store, call("readoptions_create"), *row, ctypes.byref(size)), size.value)
    expect(value.endswith(old), f"the row of {key} ends with the content: {value}")
    call("put_cf", store, call("writeoptions_create"), *row, value.removesuffix(old) + new, size)
    call("flush_cf", store, call("flushoptions_create"), row[0])
    for family in families:
        call("column_family_handle_destroy", ctypes.c_void_p(family))
    call("close", store)


def a_node_that_repairs_itself_reports_the_differences(cluster):
    """The wrong content has the revision, the size and the times of the right one."""
    node, leader = cluster.followers()[0], cluster.leader()
    sh("mkdir -p repair/marks; cd repair; printf right | tee watched same ../unwatched", cwd=leader.mount)
    load(node / "unwatched")
    node.stop()
    for key in (b"/repair/watched", b"/unwatched"):
        _replace_in_row(next((node.data / "store").glob("db-*")), key, b"right", b"wrong")
    copy = node.folder / "copy"
    node.options.update(copy_to=copy, reads="local")
    node.start().wait_ready()
    recorder = Recorder({"dir": node / "repair"}, node / "repair/marks", "MODIFY|ATTRIB|CREATE|DELETE")
    expect(load(node / "repair/watched") == load(node / "unwatched") == "wrong", "the node shows the damage")
    command, runs = _run_on_changes(node, "/repair/watched")
    until(lambda: errno_of(os.stat, copy / "files/unwatched") == 0, 20, "the node has a local copy")
    with node.without_replay():
        node.wait_logged(" state_mended ", seconds=SNAPSHOT_SECONDS)
        expect(load(node / "unwatched") == "right", "an open drops the kernel's pages of the damaged content")
    lines = recorder.end(leader / "repair/marks")
    expect(lines == ["dir MODIFY watched"], f"the repaired file has an event: {lines}")
    expect(load(node / "repair/watched") == load(node / "unwatched") == "right", "the node shows the right contents")
    until(lambda: load(copy / "files/unwatched") == "right", 20, "the local copy has the right content")
    until(lambda: runs() > 1, 20, "watch --exec runs its command")
    command.terminate()
    command.wait()


if __name__ == "__main__":
    run(Cluster(3, snapshot_count=50, voters=3), a_node_that_catches_up_reports_the_differences,
        a_node_that_repairs_itself_reports_the_differences)
