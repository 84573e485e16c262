#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Every way on which a name can reach a user, for directories that hide their names: present ones, removed ones,
renamed ones, and those that are open now. Names with "secret" must never show, and "public" must."""

import fcntl
import json
import os
import re
import shutil

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import expect, save, until
from lib.runner import run
from lib.users import UID, User

FATES = ("present", "removed", "renamed", "opened")
FOLDERS = [f"{fate}-{mode:o}" for fate in FATES for mode in (0o711, 0o700)]


class Site(Cluster):
    """`first`: a revision before all files. `full`: one at which they all exist."""

    def __enter__(self):
        super().__enter__()
        self.node, self.locked = self[1], []
        try:
            until(lambda: self.node.status()["cluster_version"] >= 10, 30, "the cluster has the newest rules")
            self.user = User(self.node)
            os.mkdir(self.node / "d")
            self.first = etcdctl.revision(self.node)
            self.lease = etcdctl.run(self.node, "lease", "grant", 600).split()[1]
            for folder in FOLDERS:
                self._fill(folder)
            self._lock("d/public")
            self.full = etcdctl.revision(self.node)
            for folder in FOLDERS:
                self._meet_fate(folder)
            save(self.node / "d/public-last", "x")
        except BaseException:
            self._clean()
            raise
        return self

    def __exit__(self, *failure):
        for fd in self.locked:
            os.close(fd)
        super().__exit__(*failure)

    def _lock(self, name):
        save(self.node / name, "x")
        self.locked.append(os.open(self.node / name, os.O_RDONLY))
        fcntl.flock(self.locked[-1], fcntl.LOCK_EX)

    def _fill(self, folder):
        os.mkdir(self.node / "d" / folder)
        os.chmod(self.node / "d" / folder, int(folder[-3:], 8))
        self._lock(f"d/{folder}/secret-locked")
        save(self.node / f"d/{folder}/secret-own", "x")
        os.chown(self.node / f"d/{folder}/secret-own", UID, UID)  # an owner may read a removed file
        etcdctl.run(self.node, "put", "--lease", self.lease, f"/d/{folder}/secret-leased", "x")

    def _meet_fate(self, folder):
        path = self.node / "d" / folder
        if folder.startswith("removed"):
            shutil.rmtree(path)
        elif folder.startswith("renamed"):
            os.rename(path, f"{path}-new")
        elif folder.startswith("opened"):
            for name in os.listdir(path):
                os.unlink(path / name)
            os.chmod(path, 0o755)


def keeps(said, way):
    expect("secret" not in said, f"{way} tells a hidden name:\n{said}")
    return said


def shows_only_public(said, way):
    expect("public" in keeps(said, way), f"{way} leaves out a public name:\n{said}")


def the_log_has_no_hidden_name(site):
    for path in ([], ["/"], ["/d"]):
        for view in ("--edits", "--revisions"):
            shows_only_public(site.user.does("etcfs", "log", view, *path), f"log {view} {path}")
    for folder in FOLDERS:
        keeps(site.user.run("etcfs", "log", f"/d/{folder}")[1], f"log {folder}")
    shows_only_public(site.user.does("cat", site.node / ".etcfs/log"), ".etcfs/log")
    named = "/d/present-711/secret-own"
    expect(named in site.user.does("etcfs", "log", named), "a known name can be asked for")


def watches_have_no_hidden_name(site):
    shows_only_public(site.user.watches("public-last", "etcfs", "watch", "--revision", site.first, "/d"), "etcfs watch")
    for folder in FOLDERS:
        if folder.startswith(("removed", "renamed", "opened")):
            os.makedirs(site.node / "d" / folder, exist_ok=True)
            save(site.node / f"d/{folder}/public", "x")
            said = site.user.watches("public", "etcdctl", "watch", "--rev", site.first, "--prefix", f"/d/{folder}/")
            keeps(said, f"a watch of {folder}")
            os.unlink(site.node / f"d/{folder}/public")
            if not folder.startswith("opened"):
                os.rmdir(site.node / "d" / folder)


def locks_and_leases_have_no_hidden_name(site):
    shows_only_public(site.user.does("etcfs", "locks"), "locks")
    shows_only_public(site.user.does("cat", site.node / ".etcfs/locks"), ".etcfs/locks")
    expect(site.lease.lstrip("0") in keeps(site.user.does("etcfs", "lease", "list"), "lease list"), "the lease shows")
    lease = etcdctl.run(site.node, "lease", "grant", 600).split()[1]
    etcdctl.run(site.node, "put", "--lease", lease, "/d/present-711/secret-alone", "x")
    for words in (["timetolive", "--keys", lease], ["revoke", lease]):
        keeps(site.user.is_refused("etcdctl", "lease", *words), f"lease {words}")


def old_revisions_have_no_hidden_name(site):
    for folder in FOLDERS:
        path, then = f"/d/{folder}", f"get --rev={site.full} --prefix /d/{folder}/"
        keeps(site.user.is_refused("etcdctl", *then.split()), then)
        keeps(site.user.is_refused("etcdctl", "txn", data=f"\nput /mark x\n{then}\n\n\n"), f"txn {then}")
        keeps(site.user.is_refused("etcfs", "export", "--at", site.full, path, site.folder / "copy"), "export")
        keeps(site.user.is_refused("ls", site.node / f".etcfs/at/{site.full}{path}"), f"ls {folder}")
    keeps(site.user.is_refused("etcdctl", "get", "--rev", site.full, "--prefix", "/d/"), "the whole past")


def nobody_can_guess_the_names_of_the_past(site):
    """A refusal for a name that existed must not differ from the answer for one that did not."""
    for folder in FOLDERS:
        site.user.is_refused("etcdctl", "get", "--rev", site.full, "--prefix", f"/d/{folder}/absent")
        if folder.endswith("700"):
            site.user.is_refused("etcdctl", "get", "--rev", site.full, f"/d/{folder}/absent")
            site.user.is_refused("etcfs", "get", "--revision", site.full, f"/d/{folder}/absent")


def counts_leave_out_hidden_names(site):
    entries = json.loads(site.user.does("etcfs", "ls", "--json", "/d"))["entries"]
    counts = {entry["name"]: int(entry["children"]) for entry in entries if entry["directory"]}
    expect(counts["present-711"] == counts["present-700"] == -1 and counts["opened-700"] == 0, f"{counts}")
    os.makedirs(site.node / "c/closed", 0o700)
    for number in range(20):
        save(site.node / f"c/closed/secret-{number}", "x")
    for name in ("a-public", "b-public"):
        save(site.node / "c" / name, "x")
        os.chown(site.node / "c" / name, UID, UID)
    os.chown(site.node / "c", UID, UID)
    site.node.etcfs("del", "--recursive", "/c")
    change = json.loads(site.user.does("etcfs", "log", "--json", "--limit", 1, "/c"))
    expect(int(change["event_count"]) == len(change["events"]), f"{change}")
    said = site.user.does("cat", site.node / ".etcfs/log")
    expect("and more" in said and not re.search(r"and \d+ more", said), said)


def the_oldest_revision_has_no_hidden_name(site):
    """The history has the deletions of this revision, but not the permissions before it."""
    os.makedirs(site.node / "old/closed", 0o700)
    save(site.node / "old/closed/secret", "x")
    site.node.etcfs("del", "--recursive", "/old/closed")
    revision = etcdctl.revision(site.node)
    save(site.node / "old/public", "x")
    site.node.etcfs("compact", "--yes", revision)
    keeps(site.user.watches("public", "etcdctl", "watch", "--rev", revision, "--prefix", "/old/"), "the watch")


if __name__ == "__main__":
    run(Site(1), the_log_has_no_hidden_name, locks_and_leases_have_no_hidden_name, old_revisions_have_no_hidden_name,
        nobody_can_guess_the_names_of_the_past, watches_have_no_hidden_name, counts_leave_out_hidden_names,
        the_oldest_revision_has_no_hidden_name, needs=["etcdctl", "setpriv"])
