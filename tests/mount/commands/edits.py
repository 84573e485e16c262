# SPDX-License-Identifier: Apache-2.0
"""A cluster on which several people make edits, for the tests of etcfs log and etcfs undo."""

import collections
import itertools
import json
import os
import shlex
import stat

from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, expect, sh
from lib.users import logged_in

# Vim saves differently below /tmp unless backupskip is empty, and needs updatecount for a swap file in batch mode.
VIM_OPTIONS = "-u NONE -i NONE -N --cmd 'set backupskip=' -es -c 'set updatecount=200'"
VIM = f"vim.tiny {VIM_OPTIONS}"

File = collections.namedtuple("File", "mode uid gid xattrs content")


def snapshot(top):
    """Everything that an undo can change, by relative name."""
    files = {}
    for path in [top, *top.rglob("*")]:
        status = path.lstat()
        is_link = stat.S_ISLNK(status.st_mode)
        content = os.readlink(path) if is_link else path.read_bytes() if stat.S_ISREG(status.st_mode) else None
        xattrs = {} if is_link else {name: os.getxattr(path, name) for name in os.listxattr(path)}
        files[str(path.relative_to(top))] = File(status.st_mode, status.st_uid, status.st_gid, xattrs, content)
    return files


def differences(one, other):
    return {name: (one.get(name), other.get(name)) for name in {*one, *other} if one.get(name) != other.get(name)}


class Team(SteadyCluster):
    """Each script runs with another login user, so that it is a separate edit without waiting for a pause."""

    def __init__(self):
        super().__init__(2)
        self.numbers, self.key = itertools.count(20000), ""

    def begin(self, script):
        """Continues in a new directory, which the script fills."""
        self.key = f"/d{next(self.numbers)}"
        self.top.mkdir()
        self.edit(script)

    @property
    def top(self):
        return self[1] / self.key[1:]

    def revision(self):
        return json.loads(self[1].etcfs("ls", "--json"))["revision"]

    def edit(self, script, node=1):
        """Returns the range of revisions that the script has made."""
        first = self.revision() + 1
        variables = {"PATH": f"{BUILDDIR}:{os.environ['PATH']}", "ETCFS_DATA_DIR": str(self[node].data),
                     "HOME": str(self.folder), "KEY": self.key}
        sh(logged_in(next(self.numbers), f"umask 022; {script}"), cwd=self[node] / self.key[1:], env=variables)
        return f"{first}-{self.revision()}"

    def edits(self, name="", *words):
        said = self[1].etcfs("log", "--edits", "--json", *words, f"{self.key}/{name}".rstrip("/"))
        return [json.loads(line) for line in said.splitlines()]

    def listed(self, name="", *words):
        """The files of each edit as one string, the newest edit first."""
        return [", ".join(f"{file['action']} {file['key'].removeprefix(self.key + '/')}" for file in edit["files"])
                for edit in self.edits(name, *words)]

    def undo(self, *words, status=0):
        return self[1].etcfs("undo", "--yes", *words, status=status)

    def undo_newest(self, *words, status=0):
        """As somebody who has no edit of their own, and therefore no choice."""
        command = shlex.join(map(str, [BUILDDIR / "etcfs", "--data-dir", self[1].data, "undo", "--yes", *words]))
        return sh(logged_in(next(self.numbers), command), status=status, seconds=200)

    def expect_files(self, wanted, what):
        wrong = differences(snapshot(self.top), wanted)
        expect(not wrong, f"{what}: found and wanted: {wrong}")

    def expect_save_is_one_edit(self, command, leftovers=""):
        """The command replaces OLD with NEW in the file f. It runs twice without a pause."""
        self.begin("seq -f line%g 20 >f")
        self.edit("; ".join(command.replace("OLD", f"line{at}").replace("NEW", f"new{at}") for at in (3, 9)))
        listed = self.listed()
        wanted = ["changed f" + (leftovers and f", {action} {leftovers}") for action in ("changed", "added")]
        expect(listed == [*wanted, "added f", "added "], f"{command}: {listed}")
        expect(self.listed("f") == ["changed f", "changed f", "added f"], f"{command}: {self.listed('f')}")
        patch = self[1].etcfs("log", "--edits", "-p", "-n", 1, f"{self.key}/f")
        expect([line for line in patch.split("\n") if line[:2] in ("-l", "+l", "-n", "+n")] == ["-line9", "+new9"],
               patch)
        before = self[1].etcfs("get", "--revision", self.edits("f")[0]["before_revision"], f"{self.key}/f")
        self.undo(f"{self.key}/f")
        expect("new3" in before and "line9" in before and (self.top / "f").read_text() == before, command)
