#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Makes random changes with modes, ACLs and links twice: with system calls on the mount, and with the commands or
etcd's API. The kernel must then give each user the same access to both trees. TEST_SEEDS=FIRST-LAST chooses the seeds.
"""

import os
import random
import shutil
import stat

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, expect, load, save, sh
from lib.runner import run
from lib.users import GID, UID, User

FIRST, LAST = map(int, os.environ.get("TEST_SEEDS", "1-2").split("-"))
STEPS = 40
UMASKS = 0, 0o022, 0o027, 0o077
USERS = {1001: [], 1002: [2001], 1003: [2001, 2002], 1004: []}
RIGHTS = {"r": os.R_OK, "w": os.W_OK, "x": os.X_OK}
FILE_MODES = 0o666, 0o644, 0o664, 0o640, 0o600, 0o604, 0o777, 0o755, 0o750, 0o444
DIRECTORY_MODES = 0o777, 0o755, 0o755, 0o775, 0o750, 0o711, 0o700


def _names(top):
    return sorted(str(path.relative_to(top)) for path in top.rglob("*"))


def _access(top):
    """The set of (name, uid, right) that the kernel allows, without following links."""
    names, allowed = [name for name in _names(top) if not (top / name).is_symlink()], set()
    for uid, groups in USERS.items():
        asked = [(name, uid, right) for name in names for right in RIGHTS]
        reader, writer = os.pipe()
        if (pid := os.fork()) == 0:
            os.setgroups(groups)
            os.setresgid(uid, uid, uid)
            os.setresuid(uid, uid, uid)
            os.write(writer, bytes(os.access(top / name, RIGHTS[right]) for name, _, right in asked))
            os._exit(0)
        os.close(writer)
        with open(reader, "rb") as answers:
            allowed |= {one for one, answer in zip(asked, answers.read(), strict=True) if answer}
        os.waitpid(pid, 0)
    return allowed


def _state(top):
    def describe(path):
        facts = path.lstat()
        if path.is_symlink():
            return os.readlink(path)
        return (oct(facts.st_mode), facts.st_uid, facts.st_gid, path.is_file() and load(path),
                [os.getxattr(path, name) for name in sorted(os.listxattr(path)) if name.startswith("system.")])
    return {name: describe(top / name) for name in _names(top)}


def _closed_mode(path, source):
    """The mode that the manual promises for an existing file."""
    present = path.stat().st_mode
    mode = present & source
    if path.is_dir():
        mode |= present & stat.S_ISGID
    else:
        mode |= source & (0o100 | (mode & 0o044) >> 2)
    if "system.posix_acl_access" in os.listxattr(path) and present & 0o070 and not mode & 0o070:
        mode &= ~0o007
    return mode


class Trees:
    NAME = "seed"

    def __init__(self, node, seed):
        self.node, self.chance, self.key = node, random.Random(seed), f"/{self.NAME}{seed}"
        self.mounted, self.commanded = node / f"{self.NAME}{seed}.mounted", node / self.key[1:]
        self.local = node.folder / "local"
        for top in self.mounted, self.commanded:
            (top / "n0").mkdir(parents=True)
        self.count, self.log = 0, []

    def _etcfs(self, words, before=""):
        self.log.append(f"{before}etcfs {words}")
        sh(f"{before}{BUILDDIR}/etcfs --data-dir {self.node.data} {words}", env={"TMPDIR": str(self.node.folder)})

    def _choose(self, test):
        return self.chance.choice([name for name in [".", *_names(self.mounted)]
                                   if not (self.mounted / name).is_symlink() and test(self.mounted / name)] or [None])

    def _new_name(self):
        self.count += 1
        return os.path.normpath(f"{self._choose(os.path.isdir)}/n{self.count}")

    def _script(self):
        chance, file, directory = self.chance, self._choose(os.path.isfile), self._choose(os.path.isdir)
        entry = f"{chance.choice(['u:1001', 'u:1002', 'g:2002'])}:{chance.choice(['rwx', 'rw', 'rx', '-'])}"
        scripts = [f"mkdir {self._new_name()}", f"setfacl -m {entry} {directory}",
                   f"setfacl -d -m {entry},o::{chance.choice(['-', 'rx'])} {directory}",
                   f"chgrp 2001 {directory}; chmod g+s {directory}",
                   f"chmod {chance.choice(DIRECTORY_MODES):o} {directory}"]
        return chance.choice(scripts + ([
            f"setfacl -m {entry} {file}", f"setfacl -m {entry} {file}", f"chmod {chance.choice(FILE_MODES):o} {file}",
            f"chown 1004:2001 {file}", f"ln {file} {self._new_name()}", f"ln -s {file} {self._new_name()}",
            f"mv {file} {self._new_name()}"] if file else []))

    def together(self):
        script = f"umask 022; {self._script()}"
        sh(script, cwd=self.mounted)
        self._etcfs(f"together {self.commanded} sh -ec 'cd {self.commanded}; {script}'")

    def archive(self):
        script = f"umask 022; {self._script()}"
        sh(script, cwd=self.mounted)
        self.log.append(script)
        command = self.chance.choice(["import", "apply --archive"])
        self._etcfs(f"{command} --yes --delete --to {self.key} {self.mounted}")

    def _create(self, name, mask, owner=(0, 0)):
        """Creates a file as a shell would, except that nothing becomes writable for the group or others."""
        path = self.mounted / name
        for missing in [*reversed([parent for parent in path.parents if not parent.exists()]), path]:
            if missing == path:
                os.umask(mask)
                os.close(os.open(path, os.O_CREAT, 0o644))
                os.umask(0)
                save(path, "new\n")
            else:
                missing.mkdir(0o755)
            os.chown(missing, owner[0], -1 if missing.parent.stat().st_mode & stat.S_ISGID else owner[1])

    def write(self):
        name, mask = self._new_name(), self.chance.choice(UMASKS)
        self._create(name, mask)
        self._etcfs(f"{self.chance.choice(['edit', 'put'])} {self.key}/{name}",
                    f"umask {mask:03o}; echo new | VISUAL= EDITOR='cat >' ")

    def _copy(self, name, is_directory):
        """Adds a file to the checkout, and does on the mount what etcfs apply should do with it."""
        source, target = self.local / name, self.mounted / name
        if source.exists():
            return
        self._copy(os.path.dirname(name), True)
        mode = self.chance.choice(DIRECTORY_MODES if is_directory else FILE_MODES)
        self.log.append(f"the checkout has {name} with mode {mode:o}")
        self.count += 1
        for path, new_mode in (source, mode), (target, mode & ~0o022):
            if path.exists():
                if not is_directory:  # It loses its other names.
                    sh(f"cp -a {path} {path}.new && mv {path}.new {path}")
                path.chmod(_closed_mode(path, mode))
            elif is_directory:
                path.mkdir(new_mode)
            else:
                os.close(os.open(path, os.O_CREAT, new_mode))
            if not is_directory:
                save(path, f"{self.count}\n")

    def apply(self):
        shutil.rmtree(self.local, ignore_errors=True)
        self.local.mkdir()
        before, existing = _access(self.commanded), _names(self.commanded)
        for _ in range(self.chance.randint(1, 3)):
            name = self.chance.choice([self._choose(os.path.isfile), self._new_name(), f"{self._new_name()}/deep"])
            self._copy(name or self._new_name(), False)
        self._etcfs(f"apply --to {self.key} {self.local}")
        gained = {one for one in _access(self.commanded) - before if one[0] in existing and one[2] != "x"}
        expect(not gained, "\n".join([*self.log, f"a copy has widened access: {gained}"]))

    def steps(self):
        return [self.together, self.together, self.archive, self.write, self.apply]

    def expect_equal(self):
        access = _access(self.mounted) ^ _access(self.commanded)
        wanted, found = _state(self.mounted), _state(self.commanded)
        states = {name: (wanted.get(name), found.get(name)) for name in {*wanted, *found}
                  if wanted.get(name) != found.get(name)}
        expect(not access and not states, "\n".join([*self.log, f"the trees differ in {access} and in {states}"]))


class NewFiles(Trees):
    """Creates files in every way, in directories with random owners, groups and default ACLs."""

    NAME = "new_files"

    def __init__(self, node, seed):
        super().__init__(node, seed)
        self.user = User(node)

    def prepare(self):
        chance, directory = self.chance, self._choose(os.path.isdir)
        entry = f"{chance.choice(['u:1001', f'u:{UID}', 'g:2002'])}:{chance.choice(['rwx', 'rx', '-'])},"
        default = f"{chance.choice([entry, entry, ''])}g::{chance.choice(['-', 'rx'])},o::{chance.choice(['-', 'rx'])}"
        script = chance.choice([
            f"mkdir {self._new_name()}", f"setfacl -d -m {default} {directory}", f"setfacl -k {directory}",
            f"setfacl -d -m {default} {directory}", f"chmod {chance.choice(['g+s', 'g-s'])} {directory}",
            f"chown -R {chance.choice([0, UID, UID, 1002])}:{chance.choice([0, 2001])} {directory}"])
        self.log.append(script)
        for top in self.mounted, self.commanded:
            sh(f"umask 022; {script}", cwd=top)

    def by_root(self):
        """A put gives the key to the directory's owner. An etcd client has no umask."""
        way, name, mask = self.chance.choice(["put", "edit", "etcd"]), self._new_name(), self.chance.choice(UMASKS)
        directory = (self.mounted / name).parent.stat()
        owner = (directory.st_uid, directory.st_gid) if way != "edit" and directory.st_uid else (0, 0)
        name += self.chance.choice(["", "", "/deep", "/very/deep"])
        self._create(name, 0 if way == "etcd" else mask, owner)
        if way == "etcd":
            self.log.append(f"etcdctl put {self.key}/{name}")
            etcdctl.put(self.node, f"{self.key}/{name}", b"new\n")
        else:
            self._etcfs(f"{way} {self.key}/{name}", f"umask {mask:03o}; echo new | VISUAL= EDITOR='cat >' ")

    def in_an_edited_directory(self):
        name, mask = self._new_name(), self.chance.choice(UMASKS)
        self._create(name, mask)
        editor = f"""f() {{ echo new >"$1/{name}"; }}; f"""
        self._etcfs(f"edit {self.key}", f"umask {mask:03o}; VISUAL= EDITOR='{editor}' ")

    def by_a_user(self):
        program, name, mask = self.chance.choice(["etcfs", "etcdctl"]), self._new_name(), self.chance.choice(UMASKS)
        self.log.append(f"as a user: umask {mask:03o}; {program} put {self.key}/{name}")
        directory = (self.mounted / name).parent
        is_allowed = self.user.run("test", "-w", directory, "-a", "-x", directory)[0] == 0
        if is_allowed:
            self._create(name, mask if program == "etcfs" else 0, (UID, GID))
        os.umask(mask)
        (self.user.does if is_allowed else self.user.is_refused)(program, "put", f"{self.key}/{name}", data="new\n")
        os.umask(0)

    def steps(self):
        return [self.prepare, self.prepare, self.by_root, self.by_root, self.in_an_edited_directory, self.by_a_user]


def _case_of(kind, seed):
    def case(cluster):
        os.chmod(cluster.folder, 0o755)
        os.chmod(cluster[1].folder, 0o755)
        os.umask(0o022)
        trees = kind(cluster[1], seed)
        os.umask(0)
        expect(("n0", 1001, "r") in _access(trees.commanded), "the users can reach the mount")
        for _ in range(STEPS):
            trees.chance.choice(trees.steps())()
            trees.expect_equal()
    case.__name__ = f"{kind.NAME}_{seed}"
    return case


if __name__ == "__main__":
    run(SteadyCluster(1), *(_case_of(kind, seed) for kind in (Trees, NewFiles) for seed in range(FIRST, LAST + 1)),
        needs=["setfacl", "etcdctl", "setpriv"])
