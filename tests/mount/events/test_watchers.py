#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Programs of others that watch files get the same events for a change on another node as for a local one. Also tests
that npm's programs can distinguish files.

--table prints the events that each program reported.
"""

import functools
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lib.cluster import Cluster
from lib.harness import Skip, expect, load, need, save, scaled, sh, spawn, until
from lib.runner import run

READY_SECONDS, QUIET_SECONDS, EVENT_SECONDS = 60, 0.7, 15
PROGRAMS = Path(__file__).resolve().parent / "watchers"
CHOKIDAR, TAR = "chokidar@6.0.1", "tar@8.2.9"

CHANGES = {
    "create a file": "echo x > new",
    "save over it": "echo y > file",
    "append": "echo z >> file",
    "replace by rename": "echo v > ../.file && mv ../.file file",
    "save what has replaced it": "echo uu > file",
    "chmod": "chmod 600 other",
    "rename": "mv other renamed",
    "remove a file": "rm file",
    "make a directory": "mkdir dir",
    "remove a directory": "rmdir empty",
    "link": "ln -s new symlink",
}


def inotifywait(events):
    return lambda folder, _: (["inotifywait", "-m", "--format", "%e %f", *events, folder], "Watches established")


def chokidar(name=""):
    return lambda folder, modules: (["env", f"NODE_PATH={modules}", "node", PROGRAMS / "chokidar_watch.js", "chokidar",
                                     folder / name], "ready")

SYSTEMD_MASK = "close_write", "attrib", "create", "delete", "moved_from", "moved_to", "delete_self", "move_self"

WATCHERS = {
    "inotifywait": (inotifywait([]), ["inotifywait"]),
    "systemd .path": (inotifywait([word for event in SYSTEMD_MASK for word in ("-e", event)]), ["inotifywait"]),
    "Python watchdog": (lambda folder, _: (["/usr/bin/python3", PROGRAMS / "watchdog_watch.py", folder], "ready"),
                        ["/usr/bin/python3"]),
    "GFileMonitor": (lambda folder, _: (["gio", "monitor", "-d", folder], None), ["gio"]),
    "Node fs.watch": (lambda folder, _: (["node", PROGRAMS / "chokidar_watch.js", "fs", folder], "ready"), ["node"]),
    "chokidar": (chokidar(), ["node", "npm"]),
    "chokidar of a file": (chokidar("file"), ["node", "npm"]),
    "Java WatchService": (lambda folder, _: (["java", PROGRAMS / "Watch.java", folder], "ready"), ["java", "javac"]),
}


class Watcher:
    """One watcher of one folder. Returns its new reports as a set of (event, name)."""

    def __init__(self, name, folder, modules, log):
        self.folder, self.log, self.seen = folder, log, 0
        command, ready = WATCHERS[name][0](folder, modules)
        with open(log, "w", encoding="utf-8") as file:
            self.process = spawn(["stdbuf", "-oL", *command], file)
        if ready:
            until(lambda: ready in log.read_text(), READY_SECONDS, f"{name} has not begun to watch: {log.read_text()}")
        else:
            time.sleep(2)
        self.take()

    def take(self):
        lines = self.log.read_text().split("\n")[:-1]
        new, self.seen = lines[self.seen:], len(lines)
        names = (line.replace(f"{self.folder}/", "").replace(str(self.folder), ".") for line in new)
        return {re.sub(r"\s+", " ", name).strip() for name in names}

    def stop(self):
        self.process.kill()
        self.process.wait()


def prepare(folder):
    os.makedirs(folder / "empty")
    for name in ("file", "other"):
        save(folder / name, "0\n")


@functools.cache
def node_modules(cluster):
    """A folder with the packages chokidar and tar."""
    need("node", "npm")
    folder = cluster.folder / "npm"
    if not succeeds("npm", "install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", CHOKIDAR, TAR):
        raise Skip(f"npm cannot fetch {CHOKIDAR} and {TAR}")
    return f"{folder}/node_modules"


def succeeds(*command):
    return subprocess.run(command, check=False, timeout=scaled(READY_SECONDS), stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


class Pair:
    """Two watchers of the same kind: one for a folder on tmpfs, and one on the mount of a node that does not make the
    changes."""

    def __init__(self, name, cluster, local, modules):
        self.name, slug = name, re.sub(r"\W+", "-", name)
        self.folders = local / slug, cluster[1] / slug
        for folder in self.folders:
            prepare(folder)
        until(lambda: (cluster[2] / slug / "other").exists(), EVENT_SECONDS, "the other node has the folder")
        self.watchers = [Watcher(name, folder, modules, cluster.folder / f"{slug}.{side}")
                         for side, folder in (("local", self.folders[0]), ("remote", cluster[2] / slug))]

    def change(self, command):
        self.told = set(), set()
        for folder in self.folders:
            sh(command, cwd=folder)

    def listen(self):
        """Whether there are new reports, or the remote watcher lacks some of the local one."""
        new = [watcher.take() for watcher in self.watchers]
        self.told = self.told[0] | new[0], self.told[1] | new[1]
        return any(new) or not self.told[0] <= self.told[1]

    def stop(self):
        for watcher in self.watchers:
            watcher.stop()


def tell_all(pair):
    """The reports for each change: (change, local, remote)."""
    rows = []
    for change, command in CHANGES.items():
        pair.change(command)
        end = time.monotonic() + scaled(EVENT_SECONDS)
        while True:
            time.sleep(QUIET_SECONDS)
            if not pair.listen() or time.monotonic() > end:
                break
        rows.append((change, *pair.told))
    return rows


def case_of(name):
    def case(cluster):
        need(*WATCHERS[name][1])
        if name == "Python watchdog" and not succeeds("/usr/bin/python3", "-c", "import watchdog"):
            raise Skip("not installed: python3-watchdog")
        modules = node_modules(cluster) if "chokidar" in name else None
        with tempfile.TemporaryDirectory(prefix="etcfs-watch.", dir="/dev/shm") as local:
            pair = Pair(name, cluster, Path(local), modules)
            try:
                compare(name, tell_all(pair))
            finally:
                pair.stop()
    case.__name__ = re.sub(r"\W+", "_", f"{name.lower()} gets the same events for remote and local changes")
    return case


def compare(name, rows):
    if "--table" in sys.argv:
        for change, here, there in rows:
            print("|", " | ".join([name, change, said(here), "the same" if here == there else said(there)]), "|")
    expect(any(here for _, here, _ in rows), "there is nothing to compare: the watcher reports no local change")
    differing = [f"{change}: local: {said(here)}, remote: {said(there)}"
                 for change, here, there in rows if not here <= there]
    expect(not differing, "\n".join(differing))


def the_tar_of_npm_distinguishes_files(cluster):
    """npm's tar finds hard links by inode numbers, which JavaScript holds as doubles."""
    folder, modules = cluster[1] / "tar", node_modules(cluster)
    os.makedirs(folder / "from")
    os.mkdir(folder / "to")
    for name in ("a", "b", "c"):
        save(folder / "from" / name, name)
        os.link(folder / "from" / name, folder / "from" / f"{name}-too")
    sh("node -e 'const tar = require(\"tar\"); tar.createSync({ file: \"all.tar\" }, [\"from\"]); "
       "tar.extractSync({ file: \"all.tar\", cwd: \"to\" })'", cwd=folder, env={**os.environ, "NODE_PATH": modules})
    contents = {name: load(folder / "to/from" / name) for name in sorted(os.listdir(folder / "to/from"))}
    expect(contents == {name: name[0] for name in ("a", "a-too", "b", "b-too", "c", "c-too")},
           f"each file must have its own content: {contents}")


def said(events):
    return "; ".join(sorted(events)) or "nothing"


if __name__ == "__main__":
    run(Cluster(3), *map(case_of, WATCHERS), the_tar_of_npm_distinguishes_files, flags=["--table"])
