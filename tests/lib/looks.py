# SPDX-License-Identifier: Apache-2.0
"""Random changes on one node, and looks on the others that begin when a change has ended. The same changes are made in
a local directory, which says what the nodes must show.

A directory that was just changed gets no read lease. So there are many, they take turns, and each node has looked at a
directory shortly before it changes.
"""

import contextlib
import errno
import os
import random
import stat
import struct

from lib.harness import expect, save

NAMES = ("a", "b", "d", "e", "d/a", "e/a", "d/e")
NOBODY = 65534
LIST = "system.posix_acl_access"


def list_for_nobody(rights):
    """An access control list as the kernel takes it: owner, nobody, group, mask, others."""
    entries = ((0x01, 7, -1), (0x02, rights, NOBODY), (0x04, 5, -1), (0x10, 7, -1), (0x20, 5, -1))
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


def _refuse_links(path):
    if os.path.islink(path):
        raise OSError("a link")
    return path


def _replace(folder, name, text):
    save(folder / "new", text)
    try:
        os.rename(folder / "new", folder / name)
    except OSError:
        os.unlink(folder / "new")
        raise


def random_change(chance):
    """Its description, and a function that makes it in a directory."""
    name, other, text = chance.choice(NAMES), chance.choice(NAMES), "x" * chance.randrange(1, 2000)
    mode, rights = chance.choice((0o700, 0o755)), chance.choice((0, 5))
    entries = list_for_nobody(rights)
    changes = {
        f"save {name}": lambda folder: save(_refuse_links(folder / name), text),
        "save held": lambda folder: save(folder / "held", text),
        f"replace {name}": lambda folder: _replace(folder, name, text),
        f"mkdir {name}": lambda folder: os.mkdir(folder / name),
        f"rmdir {name}": lambda folder: os.rmdir(folder / name),
        f"unlink {name}": lambda folder: os.unlink(folder / name),
        f"rename {name} {other}": lambda folder: os.rename(folder / name, folder / other),
        f"link {name} {other}": lambda folder: os.link(folder / name, folder / other, follow_symlinks=False),
        f"symlink {name}": lambda folder: os.symlink("held", folder / name),
        f"chmod {mode:o} {name}": lambda folder: os.chmod(_refuse_links(folder / name), mode),
        f"chmod {mode:o} .": lambda folder: os.chmod(folder, mode),
        f"list {rights} {name}": lambda folder: os.setxattr(_refuse_links(folder / name), LIST, entries),
        f"list {rights} .": lambda folder: os.setxattr(folder, LIST, entries),
    }
    return chance.choice(list(changes.items()))


@contextlib.contextmanager
def as_nobody():
    os.setresuid(NOBODY, NOBODY, 0)
    try:
        yield
    finally:
        os.setresuid(0, 0, 0)


def _facts(found):
    return (found.st_mode,) if stat.S_ISDIR(found.st_mode) else (found.st_mode, found.st_size, found.st_nlink)


class Eyes:
    """A program that looks at one directory. It keeps the directory and one file open."""

    def __init__(self, folder):
        self.folder = folder
        self.directory, self.held = os.open(folder, os.O_RDONLY), os.open(folder / "held", os.O_RDONLY)

    def close(self):
        os.close(self.directory)
        os.close(self.held)

    def by_path(self, name):
        return _facts(os.lstat(f"{self.folder}/{name}"))

    def by_descriptor(self, name):
        return _facts(os.lstat(name, dir_fd=self.directory))

    def open_objects(self, _):
        return _facts(os.fstat(self.held)), _facts(os.fstat(self.directory))

    def listing(self, name):
        return sorted(found for found in os.listdir(f"{self.folder}/{os.path.dirname(name)}") if found[0] != "~")

    def open_listing(self, _):
        return sorted(found for found in os.listdir(self.directory) if found[0] != "~")

    def walk(self, _):
        """Listings bring the files along once the thread has looked one up. A hard-linked one is never cached."""
        os.stat(self.folder.parent / "linked")
        return sorted(self._walk(""))

    def _walk(self, path):
        for name in os.listdir(f"{self.folder}/{path}"):
            if name[0] != "~":
                facts = self.by_path(path + name)
                yield path + name, facts
                if stat.S_ISDIR(facts[0]):
                    yield from self._walk(f"{path}{name}/")

    def rights(self, name):
        return os.getxattr(f"{self.folder}/{name}", LIST)

    def by_nobody(self, name):
        with as_nobody():
            return os.access(name, os.R_OK, dir_fd=self.directory)

    def by_nobody_after_stat(self, name):
        os.fstat(self.directory)
        return self.by_nobody(name)

    def content(self, name):
        with open(f"{self.folder}/{name}", "rb", buffering=0) as file:
            return len(file.read())

    def look(self, way, name):
        try:
            return way(self, name)
        except OSError as error:
            return os.strerror(error.errno)


# The kernel keeps the attributes of files that were opened only briefly. So half of the directories get no `content`.
WAYS = (Eyes.by_path, Eyes.by_descriptor, Eyes.open_objects, Eyes.listing, Eyes.open_listing, Eyes.walk,
        Eyes.rights, Eyes.by_nobody, Eyes.by_nobody_after_stat, Eyes.content)


class Talk:
    """Names that begin with ~ are left to other programs. `readers`: nodes that make no changes."""

    def __init__(self, nodes, local, name, seed, count=12, readers=()):
        self.chance, self.checks, self.turn, self.areas = random.Random(seed), 0, 0, []
        self.writers, self.changed, nodes = len(nodes), None, [*nodes, *readers]
        for top in (local, nodes[0].mount):
            os.makedirs(top / name)
            save(top / name / "linked", "")
            os.link(top / name / "linked", top / name / "linked-too")
        for at in range(count):
            for top in (local, nodes[0].mount):
                os.makedirs(top / name / str(at) / "d")
                for file in ("a", "held", "d/a"):
                    save(top / name / str(at) / file, file)
            self.areas.append([Eyes(top / name / str(at)) for top in (local, *(node.mount for node in nodes))])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for area in self.areas:
            for eyes in area:
                eyes.close()

    def _check(self, area, looks, what):
        truth, *nodes = area
        for way, name in looks:
            wanted = truth.look(way, name)
            for eyes in self.chance.sample(nodes, len(nodes)):
                found = eyes.look(way, name)
                expect(found == wanted, f"{what}: {way.__name__} of {eyes.folder}/{name} gives {found}, not {wanted}")
                self.checks += 1

    def check_without_quorum(self, at):
        """For `disturb`, after the change: this node shows it, or nothing."""
        area, name, what = self.changed
        found = area[1 + at].look(Eyes.by_path, name)
        expect(found in (area[0].look(Eyes.by_path, name), os.strerror(errno.EIO)),
               f"after {what}: node {at + 1} shows {found} for {name} without a quorum")

    def step(self, disturb=contextlib.nullcontext):
        """One change. `disturb` gets the number of a node that does not make it, and surrounds the change."""
        self.turn += 1
        area = self.areas[self.turn % len(self.areas)]
        ways = WAYS if self.turn % len(self.areas) % 2 else WAYS[:-1]
        if self.chance.random() < 0.5:
            self._check(area, [(Eyes.walk, "")], "before a change")
        while True:
            what, change = random_change(self.chance)
            names = [name for name in NAMES if name.split("/")[0] in what.split() or name in what.split()] or ["a"]
            looks = [(way, name) for way in ways for name in names]
            self._check(area, [(way, name) for way, name in looks if way in (Eyes.by_path, Eyes.by_nobody)],
                        f"before {what}")
            with contextlib.suppress(OSError):
                change(area[0].folder)
                break
        writer, other = self.chance.sample(range(self.writers), 2)
        self.changed = area, names[-1], what
        with disturb(other):
            change(area[1 + writer].folder)
        self._check(area, self.chance.sample(looks, min(len(looks), 8)), f"after {what} on node {writer + 1}")
