#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Access control lists work on every node: a list that is set on one node is valid on the others at once. Copies,
restore and the history keep it."""

import errno
import os
import subprocess
import time

from lib.cluster import Cluster
from lib.harness import errno_of, expect, load, sh, until
from lib.runner import run

ALICE, BOB = 1001, 1002
WRITES_MIN = 100


def as_user(uid, action, *arguments):
    """The errno of a call as another user; 0: success."""
    pid = os.fork()
    if pid == 0:
        os.setgroups([])
        os.setresgid(uid, uid, uid)
        os.setresuid(uid, uid, uid)
        os._exit(errno_of(action, *arguments))
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def may(node, path, uid):
    error = as_user(uid, load, node / path)
    expect(error in (0, errno.EACCES), f"{path} on {node.name}: {os.strerror(error)}")
    return error == 0


def lists(folder):
    return sh("getfacl -R -n -p .", cwd=folder)


def a_list_set_on_one_node_is_valid_on_all(cluster):
    n1, n2, local = cluster
    sh("mkdir d && echo secret > d/f && chmod 600 d/f", cwd=n1.mount)
    until((local / "d/f").exists, 10, "the node with local reads has the file")
    for turn in range(10):
        sh("setfacl -m u:1001:r d/f", cwd=n1.mount)
        expect(may(n2, "d/f", ALICE) and not may(n2, "d/f", BOB), f"a right granted on n1 is valid on n2, turn {turn}")
        until(lambda: may(local, "d/f", ALICE), 10, "the node with local reads gets the new right")
        sh("setfacl -x u:1001 d/f", cwd=n2.mount)
        expect(not may(n1, "d/f", ALICE), f"a right removed on n2 is gone on n1, turn {turn}")
        until(lambda: not may(local, "d/f", ALICE), 10, "the node with local reads drops the removed right")


def default_lists_are_inherited_on_every_node(cluster):
    n1, n2, _ = cluster
    sh("mkdir given && setfacl -d -m u:1001:rwX,o::- given", cwd=n1.mount)
    sh("echo 1 > given/f && mkdir -p given/a/b && echo 2 > given/a/b/f", cwd=n2.mount)
    expect(may(n1, "given/f", ALICE) and not may(n1, "given/f", BOB), "a new file inherits the default list")
    expect(may(n1, "given/a/b/f", ALICE) and not may(n1, "given/a/b/f", BOB),
           "new directories pass the default list on")
    expect(lists(n1 / "given") == lists(n2 / "given"), "both nodes show the same lists")


def open_soon(path, seconds):
    """Tries for this time, and raises the error of open if no try succeeds. stat makes the kernel keep the
    attributes."""
    end = time.monotonic() + seconds
    while errno_of(os.open, path, os.O_RDONLY) != 0:
        os.stat(path)
        if time.monotonic() > end:
            os.open(path, os.O_RDONLY)


def a_list_holds_while_others_write_the_file(cluster):
    """Each write is replayed on the other nodes, by a helper that opens the file, too."""
    n1, _, local = cluster
    sh("echo secret > barred && chown 1002:1002 barred && setfacl -m o::r,u:1001:- barred", cwd=n1.mount)
    until((local / "barred").exists, 10, "the node with local reads has the file")
    until(lambda: may(local, "barred", BOB) and not may(local, "barred", ALICE), 10, "the list is valid")

    def is_refused_during_enough_writes():
        expect(as_user(ALICE, open_soon, local / "barred", 8) == errno.EACCES, "no open succeeds that the list forbids")
        return load(local / "barred").count("more") >= WRITES_MIN

    with subprocess.Popen("while echo more >> barred; do :; done", shell=True, cwd=n1.mount) as writer:
        try:
            until(is_refused_during_enough_writes, 60, f"the file is written {WRITES_MIN} times")
        finally:
            writer.kill()


def copies_keep_the_lists(cluster):
    n1, n2, _ = cluster
    sh("mkdir tree tree/d && echo 1 > tree/f && setfacl -m u:1001:rw,g:7:r tree/f && setfacl -d -m u:5:rwx tree/d"
       " && touch tree/d/g", cwd=n1.mount)
    sh("cp -a tree by-cp && rsync -aAX tree/ by-rsync && mkdir by-tar"
       " && tar --acls -cf - tree | tar --acls -C by-tar --strip 1 -xf -", cwd=n2.mount)
    for copy in ("by-cp", "by-rsync", "by-tar"):
        expect(lists(n1 / "tree") == lists(n1 / copy), f"{copy}:\n{lists(n1 / copy)}")


def the_past_is_protected_by_the_lists_of_then_and_of_today(cluster):
    n1, n2, _ = cluster
    sh("echo 1 > past && chmod 600 past && setfacl -m u:1001:r past", cwd=n1.mount)
    then = n1.status()["revision"]
    path = f".etcfs/at/{then}/past"
    expect(may(n2, path, ALICE) and not may(n2, path, BOB), "the list of the past counts for a file of the past")
    sh("setfacl -m u:1001:-,u:1002:r past", cwd=n1.mount)
    expect(not may(n2, path, ALICE), "a user without the right now cannot read the past")
    expect(may(n2, "past", BOB) and not may(n2, path, BOB), "a user without the right then cannot read the past")
    before = sh("getfacl -n -c past", cwd=n1 / f".etcfs/at/{then}")
    n2.etcfs("restore", "--yes", "--at", then, "/past")
    expect(sh("getfacl -n -c past", cwd=n1.mount) == before, "restore restores the list")
    expect(may(n2, "past", ALICE) and not may(n2, "past", BOB), "the restored list is valid")


class WithLocalReader(Cluster):
    """The third node uses local reads."""

    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        os.chmod(self.folder, 0o755)
        self[3].options["reads"] = "local"
        self.start()
        return self


if __name__ == "__main__":
    run(WithLocalReader(), a_list_set_on_one_node_is_valid_on_all,
        default_lists_are_inherited_on_every_node, a_list_holds_while_others_write_the_file, copies_keep_the_lists,
        the_past_is_protected_by_the_lists_of_then_and_of_today, needs=["setfacl", "getfacl", "rsync"],
        essential=[a_list_set_on_one_node_is_valid_on_all, default_lists_are_inherited_on_every_node])
