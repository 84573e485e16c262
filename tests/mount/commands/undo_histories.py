# SPDX-License-Identifier: Apache-2.0
"""Random histories for etcfs undo. Several people edit a few files, somebody undoes an edit, and the result is judged
only from the files, by rules that an administrator would state.

Every line has a mark such as m12x, which stays the same when somebody types the line again. A seed decides the whole
history: its theme, the edits, the nodes and the undos."""

import collections
import itertools
import os
import random
import re
import shlex
import stat
import struct
import subprocess

from lib.harness import BUILDDIR, expect, scaled
from terminal import converse

File = collections.namedtuple("File", "mode uid gid acl text")
Step = collections.namedtuple("Step", "revisions before after undoer undone link")
# Each reader is a uid and its group. The machines of lib/synced.py have accounts with these ids.
READERS = (111, 111), (101, 4), (102, 100), (65534, 65534)
ACL, ACL_USER, ACL_OWN_GROUP, ACL_GROUP = "system.posix_acl_access", 2, 4, 8
UNDOERS = 7001, 7002
MEMBERS = {"anna": " m901x", "bert": " m902x"}  # the marks of their group memberships
AUTHORS = itertools.count(20000)  # A new login user begins a new edit, without a pause.

# ---- what the files say ----


def snapshot(top, prefix=""):
    files = {}
    for entry in os.scandir(top):
        name, status = prefix + entry.name, entry.stat(follow_symlinks=False)
        acl, text = b"", None
        if entry.is_symlink():
            text = os.readlink(entry.path)
        else:
            acl = os.getxattr(entry.path, ACL) if ACL in os.listxattr(entry.path) else b""
            if entry.is_dir():
                files.update(snapshot(entry.path, name + "/"))
            else:
                with open(entry.path, encoding="ascii") as file:
                    text = file.read()
        files[name] = File(status.st_mode, status.st_uid, status.st_gid, acl, text)
    return files


def regular(tree):
    return sorted(name for name, file in tree.items() if stat.S_ISREG(file.mode))


def above(name):
    parts = name.split("/")
    return ["/".join(parts[:end]) for end in range(1, len(parts))]


def copies(tree, names=None):
    """How often the files contain each marked line."""
    texts = (tree[name].text for name in regular(tree) if names is None or name in names)
    return collections.Counter(re.findall(r"m\d+x", "".join(texts)))


def marks(tree, names=None):
    return set(copies(tree, names))


def changed(one, other):
    return {name for name in {*one, *other} if one.get(name) != other.get(name)}


def _permits(file, reader, right):
    """The algorithm of acl(5)."""
    uid, gid = reader
    entries = list(struct.iter_unpack("<HHI", file.acl[4:])) or [(ACL_OWN_GROUP, 7, 0)]
    if uid == file.uid:
        return file.mode >> 6 & right
    rights = ([allowed for tag, allowed, who in entries if (tag, who) == (ACL_USER, uid)] or
              [allowed for tag, allowed, who in entries
               if (tag, who) == (ACL_GROUP, gid) or (tag, file.gid) == (ACL_OWN_GROUP, gid)])
    return any(allowed & file.mode >> 3 & right for allowed in rights) if rights else file.mode & right


def readable(tree, reader):
    def can_read(name):
        return _permits(tree[name], reader, 4) and all(_permits(tree[each], reader, 1) for each in above(name))
    return marks(tree, [name for name in regular(tree) if can_read(name)])


# ---- where the people work ----


class OnMount:
    """Edits and undos happen on any node."""

    has_terminal = True
    node = None  # If it is set, everything happens there.

    def __init__(self, site, chance, seed):
        self.site, self.chance, self.key = site, chance, f"/h{seed}"
        (site[1] / self.key[1:]).mkdir()

    def look(self):
        return snapshot(self.site[1] / self.key[1:])

    def _command(self, login, script):
        node = self.node or self.chance.choice(self.site.nodes)
        return ["env", f"PATH={BUILDDIR}:{os.environ['PATH']}", f"ETCFS_DATA_DIR={node.data}", "sh", "-ec",
                f"echo {login} >/proc/self/loginuid; cd {node.mount}{self.key}; {script}"]

    def run(self, login, script, on_terminal=False):
        command = self._command(login, f"umask 022; {script}")
        if on_terminal:
            return converse(command, "y")
        done = subprocess.run(command, check=False, text=True, timeout=scaled(60), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

    def edit(self, login, script):
        return self.run(login, script)

    def undo(self, login, words, on_terminal):
        return self.run(login, f"etcfs undo {words}", on_terminal)


class Synced(OnMount):
    """Edits happen in the real /etc of a machine, where an undo is judged too."""

    has_terminal = False

    def __init__(self, machine, key, what):
        self.machine, self.key, self.what = machine, key, what

    def look(self):
        return snapshot(self.machine / "app")

    def _command(self, login, script):
        return ["env", f"PATH={self.machine.root}/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                f"ETCFS_DATA_DIR={self.machine.node.data}",
                *self.machine.enter("sh", "-ec", f"echo {login} >/proc/self/loginuid; cd /etc/app; {script}")]

    def edit(self, login, script):
        return self.run(login, f"{script}; etcfs sync push --yes {self.what}")

    def undo(self, login, words, on_terminal):
        return self.run(login, f"etcfs undo {words} || status=$?; etcfs sync pull --yes {self.what} >/dev/null; "
                               "exit ${status:-0}")


class Accounts(Synced):
    def look(self):
        """Each account is seen as a file with its password and its groups."""
        groups = [line.split(":") for line in self.machine.text("group").splitlines()]
        members = next(group[3] for group in groups if group[0] == "team1").split(",")
        accounts = (line.split(":") for line in self.machine.text("shadow").splitlines())
        return {f"{name}:account": File(stat.S_IFREG | 0o600, 0, 0, b"", password + MEMBERS[name] * (name in members))
                for name, password, *_ in accounts if name in MEMBERS}


# ---- the edits ----


class Editor:
    """Mistakes come in chains: a lost line is typed again and then revoked, and a secret follows a chmod."""

    CONTENT = "append append replace delete delete retype retype create rm mv copy unchanged"
    KINDS = {"keys": CONTENT + " retype retype delete", "sudoers": CONTENT + " retype retype delete",
             "conf": CONTENT + " link link every chmod hardlink folder folder nest rmtree",
             "secrets": "append replace delete create rm mv chmod chmod chgrp chown acl acl hardlink folder folder "
                        "close close nest rmtree"}
    SEQUELS = {"delete": "retype chmod", "rm": "retype", "retype": "delete rm", "copy": "rm delete",
               "chmod": "replace", "chgrp": "replace", "chown": "replace", "acl": "replace", "close": "replace create",
               "replace": "chmod close acl unchanged", "append": "unchanged", "mv": "rm replace",
               "nest": "folder close", "folder": "replace rm close folder"}

    def __init__(self, chance, theme, is_synced):
        self.chance, self.theme, self.numbers, self.homes = chance, theme, itertools.count(1), {}
        self.kinds = [kind for kind in self.KINDS[theme].split() if not (is_synced and kind in ("acl", "hardlink"))]
        self.kind = self.name = None

    def line(self, mark=None):
        mark = mark or f"m{next(self.numbers)}x"
        return {"keys": f"ssh-ed25519 AAAA{mark}", "sudoers": f"# {mark}"}.get(self.theme, f"set {mark}")

    def _new(self, name, count=1):
        return f"printf '%s\\n' {shlex.join(self.line() for _ in range(count))} >{name}"

    def _permissions(self, kind, name, is_directory=False):
        choose = self.chance.choice
        right = "x" if is_directory else "r"
        return {"chmod": f"chmod {choose((700, 750, 755) if is_directory else (600, 640, 644))} {name}",
                "chgrp": f"chgrp {choose((0, 4, 100))} {name}", "chown": f"chown {choose((0, 111, 101))} {name}",
                "acl": f"setfacl -m {choose(('u:111', 'u:101', 'g:100'))}:{choose((right, right, '-'))} {name}"}[kind]

    def begin(self):
        first = "sudoers.d" if self.theme == "sudoers" else "one"
        lines = 7 if self.theme == "conf" else 2
        script = [f"mkdir {first} two", *(self._new(f"{first}/{name}", lines) for name in "ab")]
        if self.theme in ("conf", "secrets"):
            script += ["mkdir -p one/in/deep", self._new("one/in/c", lines), self._new("one/in/deep/d", lines)]
        if self.theme == "conf":
            script.append("ln -s ../one/a two/link")
        if self.theme == "secrets":
            script += [self._permissions(kind, name, name in ("one", "one/in"))
                       for name in ("one", "one/in", "one/a", "one/b") for kind in ("chgrp", "chmod")]
        return "; ".join(script)

    def _reshape(self, kind, directory, directories, names):
        """Creates, moves or removes a directory at any depth. Sync would hold the removal of the last file."""
        new = f"d{next(self.numbers)}"
        if kind == "rmtree" and any(directory not in above(name) for name in names):
            return f"rm -r {directory}"
        if kind == "folder":
            parents = ["", *(f"{other}/" for other in directories if directory not in (other, *above(other)))]
            return f"mv {directory} {self.chance.choice(parents)}{new}"
        self.name = f"{directory}/{new}/f"
        return f"mkdir {directory}/{new}; {self._new(self.name, 2)}"

    def leak(self, tree):
        """Returns three scripts: a secret is stored behind one barrier, it is removed, and the barrier falls."""
        choose, name = self.chance.choice, self.chance.choice(regular(tree))
        way = [name, *above(name)]
        barrier = choose(way)
        private, public, right = ("600", "644", "r") if barrier == name else ("700", "755", "rx")
        opened = f"chmod 755 {' '.join(way[1:])}; chmod 644 {name}; setfacl -b {' '.join(way)}"
        openings = [f"chmod {public} {barrier}", f"chown 111 {barrier}",
                    f"chgrp 4 {barrier}; chmod g+{right} {barrier}"]
        if "acl" in self.kinds:
            openings.append(f"setfacl -m u:101:{right} {barrier}")
        removals = [f"sed -i '$d' {name}", f"sed -i '$c {self.line()}' {name}"]
        if barrier != name and len(regular(tree)) > 1:
            removals += [f"rm {name}"] * 2
        return (f"{opened}; chown 0:0 {barrier}; chmod {private} {barrier}; echo '{self.line()}' >>{name}",
                choose(removals), choose(openings))

    def next(self, tree):
        """Returns a script, and the link through which it saves, if any."""
        chance, names = self.chance, regular(tree)
        self.homes.update({mark: name for name in names for mark in marks(tree, [name])})
        sequels = [kind for kind in self.SEQUELS.get(self.kind, "").split() if kind in self.kinds]
        kind = self.kind = chance.choice(sequels if sequels and chance.random() < 0.65 else self.kinds)
        directories = sorted(name for name, file in tree.items() if stat.S_ISDIR(file.mode))
        directory = directories[0] if self.theme == "sudoers" else chance.choice(directories)
        new = f"{directory}/n{next(self.numbers)}"
        lost = sorted(mark for mark in set(self.homes) - marks(tree) if os.path.dirname(self.homes[mark]) in tree)
        if kind == "retype" and lost:
            mark = chance.choice(lost)
            self.name = self.homes[mark]
            return f"echo '{self.line(mark)}' >>{self.name}", None
        if kind == "create" or not names:
            return self._new(new), None
        if kind in ("folder", "nest", "rmtree"):
            return self._reshape(kind, directory, directories, names), None
        if kind == "link" and "two/link" in tree and "one/a" in tree:
            return f"echo '{self.line()}' >>two/link", "two/link"
        name = self.name if self.name in names and chance.random() < 0.8 else chance.choice(names)
        self.name = new if kind in ("mv", "copy") else name
        at = chance.randint(1, max(1, tree[name].text.count("\n")))
        if kind in ("chmod", "chgrp", "chown", "acl"):
            return self._permissions(kind, name), None
        return {"replace": f"sed -i '{at}c {self.line()}' {name}", "rm": f"rm {name}", "mv": f"mv {name} {new}",
                "delete": f"sed -i '{chance.choice((at, '$'))}d' {name}",
                "copy": f"cp -p {name} {new}; rm {name}", "hardlink": f"ln {name} {new}",
                "unchanged": f"sed -i s/absent/x/ {name}",
                "every": "; ".join(f"sed -i '1i {self.line()}' {each}" for each in names),
                "close": self._permissions(chance.choice(("chmod", "chmod", "chgrp")), chance.choice(above(name)),
                                           True),
                }.get(kind, f"echo '{self.line()}' >>{name}"), None


class AccountEditor:
    def __init__(self, chance):
        self.chance, self.passwords = chance, ["m1x", "m2x"]

    @staticmethod
    def begin():
        return "useradd -u 1001 -N -G team1 -p m1x anna; useradd -u 1002 -N -p m2x bert"

    def next(self, tree):
        chance, name = self.chance, self.chance.choice(("anna", "anna", "anna", "bert"))
        self.passwords.append(f"m{len(self.passwords) + 1}x")
        password = chance.choice(self.passwords[:1] * 3 + self.passwords) if name == "anna" else "m2x"
        if f"{name}:account" not in tree:
            return f"useradd -u {1001 + (name == 'bert')} -N -p {password} {name}", None
        command = chance.choice([f"usermod -p {password}"] * 4 + ["usermod -G team1", "usermod -G ''", "userdel"])
        return f"{command} {name}", None


# ---- the history ----


class History:
    def __init__(self, site, chance, place, editor, theme):
        self.site, self.chance, self.place, self.editor, self.theme = site, chance, place, editor, theme
        self.tree, self.steps, self.log, self.checked = place.look(), [], [], collections.Counter()
        self.revision = self._revision()

    def _revision(self):
        """The node has applied every change once the files have been read."""
        return int((self.site[1] / ".etcfs/revision").read_text())

    def _step(self, action, what, undoer=None, undone=None, link=None):
        first, before = self.revision + 1, self.tree
        status, said = action()
        self.tree, self.revision = self.place.look(), self._revision()
        self.log.append(f"[{first}-{self.revision}] {what}  # {status}: " + " ".join(re.findall("etcfs: .*", said)))
        if self.revision >= first:
            self.steps.append(Step(f"{first}-{self.revision}", before, self.tree, undoer, undone, link))
        return status, said

    def require(self, rule, holds, detail=""):
        self.checked[rule] += 1
        expect(holds, "\n".join([f"broken: {rule} {detail}", *self.log]))

    def edit(self, script, link=None, author=None):
        """Returns the step, if it has changed anything."""
        before = self.tree
        status, said = self._step(lambda: self.place.edit(author or next(AUTHORS), script), script, link=link)
        expect(status == 0, "\n".join([said, *self.log]))
        return self.steps[-1] if self.tree != before else None

    def undo(self, undoer, words, on_terminal, step=None):
        words, revision = words if on_terminal else f"--yes {words}", self.revision
        status, said = self._step(lambda: self.place.undo(undoer, words, on_terminal), f"{undoer}: undo {words}",
                                  undoer, step)
        self.require("it ends in a documented way", status in (0, 1, 3), said)
        self.require("status 0 means that something was undone", status != 0 or self.revision > revision, said)
        return status, said

    def play(self):
        self.edit(self.editor.begin())
        self.steps.clear()
        for turn in range(3):
            for _ in range(self.chance.randint(3, 4) if turn == 0 else self.chance.randint(0, 1)):
                self.edit(*self.editor.next(self.tree))
            real = [step for step in self.steps if step.before != step.after]
            is_tricky = real and (real[-1].link or real[-1] is not self.steps[-1])
            if real and real[-1].undoer is None and self.chance.random() < (0.7 if is_tricky else 0.12):
                self.undo_newest(real[-1])
            elif real:
                self.undo_by_range(self.chance.choice(real + real[:2]))
        if self.theme == "secrets" and regular(self.tree):
            self.undo_removal_of_secret()
        elif self.chance.random() < 0.5:
            self.undo_behind_colleague()
        if "two/link" in self.tree and "one/a" in self.tree:
            self.undo_newest(self.edit(f"echo '{self.editor.line()}' >>two/link", "two/link"))

    def undo_removal_of_secret(self):
        store, remove, open_up = self.editor.leak(self.tree)
        self.edit(store)
        step = self.edit(remove)
        self.edit(open_up)
        secrets, old = marks(step.before) - marks(step.after), self.tree
        self.undo_by_range(step)
        for reader in READERS:
            seen = secrets & readable(self.tree, reader) - readable(step.before, reader) - readable(old, reader)
            self.require("content that comes back gains no reader", not seen, (reader, seen))

    def undo_behind_colleague(self):
        undoer, self.place.node = self.chance.choice(UNDOERS), self.chance.choice(self.site.nodes)
        own = self.edit(*self.editor.next(self.tree), author=undoer)
        if own and self.edit(*self.editor.next(self.tree)):
            old = self.tree
            status, said = self.undo(undoer, self.place.key, False)
            self.require("--yes does not choose between one's own edit and a colleague's newer one",
                         (status, self.tree) == (1, old), said)
            self.undo_by_range(own)

    def undo_newest(self, step):
        undoer, other = self.chance.sample(UNDOERS, 2)
        old, on_terminal = self.tree, self.place.has_terminal and not step.link and self.chance.random() < 0.5
        status, _ = self.undo(undoer, f"{self.place.key}/{step.link or ''}", on_terminal, step)
        if step.link:
            self.require("an undo through a link takes back that save, or fails",
                         self.tree == (step.before if status == 0 else old))
        elif on_terminal:
            self.require("a person gets the newest edit that changed something", self.tree == step.before)
        if status == 0 and self.tree != old:
            undone = self.tree
            self.undo(self.chance.choice((undoer, other)), self.place.key, False)
            self.require("a second undo with --yes does not bring the mistake back", self.tree == undone)

    def undo_by_range(self, step):
        undoer, old = self.chance.choice(UNDOERS), self.tree
        later = self.steps[[each.revisions for each in self.steps].index(step.revisions) + 1:]
        on_terminal = self.place.has_terminal and self.chance.random() < 0.3
        status, said = self.undo(undoer, f"--edit {step.revisions} {self.place.key}", on_terminal, step)
        self.judge_safety(step, later, undoer, old)
        self.judge_effect(step, later, old, status)
        touched = changed(old, self.tree)
        if status != 0:
            self.require("only a person can undo a part of an edit", on_terminal or not touched)
        if self.theme != "accounts":
            self.require("only files that were shown change",
                         all(f"{self.place.key}/{name}" in said for name in touched))

    def judge_safety(self, step, later, undoer, old):
        new, files = self.tree, changed(step.before, step.after)
        # The manual advises undoing later edits first, so the caller's own undos revoke nothing.
        own = [each for each in later if each.undoer == undoer]
        counted = [each for each in later if not any(each is undo or each is undo.undone for undo in own)]
        if self.theme in ("keys", "sudoers", "accounts"):
            revoked = set().union(*(marks(each.before, files) - marks(each.after) for each in counted))
            back = (marks(new) - marks(old)) & revoked
            self.require("revoked access stays revoked", not back, back)
        for reader in READERS:
            seen = readable(new, reader) - readable(old, reader) - readable(step.before, reader)
            self.require("nobody can read what they could read neither before the edit nor now", not seen,
                         (reader, seen))
        added_later = set().union(*(marks(each.after) - marks(each.before) for each in later))
        lost = (added_later & marks(old)) - marks(step.after) - marks(new)
        self.require("the lines of later edits stay", not lost, lost)

    def judge_effect(self, step, later, old, status):
        files = changed(step.before, step.after)
        since = set().union(*(changed(each.before, each.after) for each in later))
        is_touched = any(f"{one}/".startswith(f"{other}/") or other.startswith(f"{one}/")
                         for one in files for other in since)
        if not since:
            self.require("undoing the newest edit gives the earlier files", (status, self.tree) == (0, step.before))
        elif not is_touched:
            self.require("an edit that nobody has touched since is not refused", status == 0)
        if status != 0:
            return
        # A copy of the line that a later edit has added is that edit's line, and has to stay.
        typed_again = set().union(*(copies(each.after, [name]) - copies(each.before, [name])
                                    for each in later for name in regular(each.after)))
        left = (marks(step.after) - marks(step.before) - typed_again) & marks(self.tree, files)
        self.require("after status 0, the edit's lines are gone from its files", not left, left)


def play(site, seed, kind=History):
    """Returns how often each rule was checked."""
    chance = random.Random(seed)
    theme = chance.choice(["keys", "keys", "sudoers", "conf", "conf", "secrets", "secrets", "secrets", "accounts"])
    if theme != "accounts" and chance.random() < 0.85:
        history = kind(site, chance, OnMount(site, chance, seed), Editor(chance, theme, False), theme)
        history.play()
        return history.checked
    with site.machines(1) as (machine,):
        if theme == "accounts":
            machine.sh("mkdir app; groupadd team1; etcfs sync add --yes --users")
            place, editor = Accounts(machine, "/etcfs-users", "--users"), AccountEditor(chance)
        else:
            machine.sh("mkdir app; etcfs sync add --yes /etc/app")
            place, editor = Synced(machine, "/app", "/etc/app"), Editor(chance, theme, True)
        history = kind(site, chance, place, editor, theme)
        history.play()
    return history.checked
