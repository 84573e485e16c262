#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The command line and the daemon work together across releases: the previous etcfs with the current daemon, and
the current etcfs with the previous daemon.

    BUILDDIR=build tests/clients/test_former_commands.py

Each pair runs the same commands on a new node. A field that both versions know must have the same value.
"""

import contextlib
import json
import os
import subprocess
import tempfile
from pathlib import Path

from lib import former
from lib.cluster import Cluster
from lib.harness import BUILDDIR, expect, load, save, scaled, sh, until
from lib.runner import run

# (words, standard input). {lease} is the last granted lease.
COMMANDS = (
    ("put /a one", None), ("put /d/b -", b"two\0\xff"), ("put /d/c three", None), ("put /d/e/f four", None),
    ("get /a --json", None), ("get /d/b --json", None), ("get /d/b", None), ("get /absent", None),
    ("get /a --revision 99999", None), ("put a/b no-file", None),
    ("ls / --json", None), ("ls --recursive /d --json", None), ("ls /absent", None),
    ("log --json", None), ("log --limit 2 /d --json", None), ("locks --json", None),
    ("lease grant 60s", None), ("put --lease {lease} /leased x", None), ("lease list --json", None),
    ("lease keep-alive {lease} --json", None), ("lease revoke {lease} --json", None), ("lease revoke {lease}", None),
    ("get /leased", None),
    ("apply --to /t {folder} --json", None), ("ls --recursive /t --json", None),
    ("diff 4 now --json", None), ("restore -y --at 4 /d --json", None), ("restore --at 4 /d --dry-run --json", None),
    ("restore --at 99999 /d", None), ("del /a --json", None), ("del /a", None), ("del -r /d --json", None),
    ("status --json", None), ("members --json", None), ("leader --json", None), ("leader move", None),
    ("member promote n1 --json", None), ("member remove n7", None),
    ("get --local /t/file", None), ("frobnicate", None),
)
# Fields that differ for each node or each start.
VOLATILE = {"id", "member_id", "cluster_id", "inode", "time", "at_time", "granted", "up_since", "heard", "version",
            "keys", "checksum", "checksum_index", "peer_urls", "client_urls", "store_bytes", "log_bytes",
            "memory_bytes", "cluster_version", "commit", "applied", "first_index", "last_index", "lag", "term",
            "mount", "since"}


class Session:
    """Runs all commands on a new node, and keeps the exit status and the JSON of each."""

    def __init__(self, commands, node, folder):
        self._start = [str(commands / "etcfs"), "--data-dir", str(node.data)]
        self._told = []
        lease = ""
        for text, given in COMMANDS:
            done = self._ask(text.format(lease=lease, folder=folder).split(), given)
            if text.startswith("lease grant"):
                lease = done.stdout.decode().strip()
            expect(done.returncode in (0, 1, 2, 3), f"{text} must get an answer: {done.stderr.decode()}")
            self._told.append((text, done.returncode, _parsed(done.stdout) if "--json" in text else []))
        self._watch()

    def _ask(self, words, given=None):
        return subprocess.run([*self._start, *words], input=given or b"", timeout=scaled(60), check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def _watch(self):
        """A watch that begins in the past continues with the present."""
        words = ["watch", "--revision", "2", "--json", "/w"]
        with subprocess.Popen([*self._start, *words], stdout=subprocess.PIPE) as watch:
            self._ask(["put", "/w/x", "seen"])
            self._told.append(("watch", 0, json.loads(watch.stdout.readline())["change"]["events"]))
            watch.terminate()

    def expect_like(self, newer):
        """Both sessions must have the same values in all fields that this version knows."""
        for (text, status, told), (_, other_status, other_told) in zip(self._told, newer._told):
            expect(status == other_status, f"{text} ended with status {status}, and now with {other_status}")
            expect(_is_part(told, other_told), f"{text} printed\n{told}\nand now prints\n{other_told}")


def _parsed(output):
    decoder, text, values = json.JSONDecoder(), output.decode().strip(), []
    while text:
        value, end = decoder.raw_decode(text)
        values.append(value)
        text = text[end:].strip()
    return values


def _is_part(value, other):
    if isinstance(value, dict):
        return isinstance(other, dict) and all(
            name in VOLATILE or (name in other and _is_part(each, other[name])) for name, each in value.items())
    if isinstance(value, list):
        return isinstance(other, list) and len(value) == len(other) and all(map(_is_part, value, other))
    return value == other


class Versions:
    """The programs of both versions, and a local folder for `etcfs apply`."""

    def __enter__(self):
        self.former, self._cluster = former.programs(), None
        self._folder = tempfile.TemporaryDirectory()
        Path(self._folder.name, "file").write_text("from a folder", encoding="ascii")
        return self

    def __exit__(self, *_):
        self._folder.cleanup()

    @contextlib.contextmanager
    def node(self, daemon):
        with Cluster(1, starts=False) as self._cluster:
            node = self._cluster[1]
            node.program = daemon / "etcfsd"
            self._cluster.start()
            until(lambda: not node.status()["trouble"], 30, "the node has finished its start")
            yield node

    def session(self, commands, daemon):
        with self.node(daemon) as node:
            return Session(commands, node, self._folder.name)

    def kill_all(self):
        self._cluster.kill_all()


def a_former_command_line_works_with_the_daemon(versions):
    versions.session(versions.former, BUILDDIR).expect_like(versions.session(BUILDDIR, BUILDDIR))


def the_command_line_works_with_a_former_daemon(versions):
    versions.session(versions.former, versions.former).expect_like(versions.session(BUILDDIR, versions.former))


def a_copy_widens_no_access_across_releases(versions):
    for commands, daemon in (versions.former, BUILDDIR), (BUILDDIR, versions.former):
        with versions.node(daemon) as node:
            etcfs = f"{commands}/etcfs --data-dir {node.data}"
            apply = f"{etcfs} apply --to /app {node.folder}/checkout"
            sh("umask 0; mkdir -p checkout/sub; echo new | tee checkout/key checkout/sub/file", cwd=node.folder)
            sh(f"mkdir app; install -m 600 /dev/null app/key; {apply}", cwd=node.mount)
            modes = [os.stat(node / "app" / name).st_mode & 0o777 for name in ("key", "sub", "sub/file")]
            expect(modes == [0o600, 0o755, 0o644] and load(node / "app/key") == "new\n", f"{etcfs}: {modes}")
            save(node.folder / "checkout/sub/secret", "new")
            sh(f"setfacl -d -m o::- app/sub; {apply}; umask 077; {etcfs} put /app/put x", cwd=node.mount)
            sh(f"umask 077; echo x | VISUAL= EDITOR='cat >' {etcfs} edit /app/edited")
            public = sh("find app/sub/secret app/put app/edited -perm -o+r", cwd=node.mount)
            expect(not public, f"{etcfs}: {public}")


if __name__ == "__main__":
    run(Versions(), a_former_command_line_works_with_the_daemon, the_command_line_works_with_a_former_daemon,
        a_copy_widens_no_access_across_releases, needs=["git", "autoreconf", "setfacl"],
        prepare=former.programs)
