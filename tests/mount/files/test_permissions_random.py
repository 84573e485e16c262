#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Random users make random requests to a tree whose modes, owners and ACLs keep changing. The kernel is the judge:
etcd's API must grant nothing that the mount refuses the same user, apart from keys in directories that root has shared.

TEST_SEED repeats one history.
"""

import base64
import collections
import http.client
import json
import os
import pwd
import random
import shutil
import stat

from lib.cluster import Cluster
from lib.harness import expect, save, scaled, sh
from lib.runner import run

SEEDS = [int(os.environ["TEST_SEED"])] if "TEST_SEED" in os.environ else range(1, 5)
STEPS = 300
USERS = [pwd.getpwnam(name) for name in ("games", "www-data", "man", "nobody")]
FOLDERS, FILES = ("a", "b", "sudoers.d"), ("x", "y")
FOLDER_MODES = 0o755, 0o755, 0o700, 0o711, 0o750, 0o770, 0o775, 0o733, 0o1777, 0o777
FILE_MODES = 0o644, 0o600, 0o640, 0o664, 0o666, 0o622, 0o444
PERMISSION_DENIED = 7


def _as_user(user, action):
    """Whether the action returns true in a process of this user."""
    pid = os.fork()
    if pid == 0:
        status = 2
        try:
            os.setgroups([])
            os.setgid(user.pw_gid)
            os.setuid(user.pw_uid)
            status = 0 if action() else 1
        finally:
            os._exit(status)
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    expect(status in (0, 1), "a request has failed for another reason than permissions")
    return status == 0


def _may_remove(path):
    """The kernel checks the directory and its sticky bit before it sees that this is no directory."""
    try:
        os.rmdir(path)
    except NotADirectoryError:
        return os.access(path.parent, os.X_OK)
    except PermissionError:
        return False
    raise AssertionError(path)


class History:
    def __init__(self, node, seed):
        self.node, self.random, self.steps, self.shared = node, random.Random(seed), [], set()
        self.counts = collections.Counter()

    def any_key(self):
        folders = self.random.choices(FOLDERS, k=self.random.choice((0, 1, 1, 1, 2, 2, 3)))
        return "/" + "/".join([*folders, self.random.choice(FILES)])

    def path(self, key):
        return self.node / key.lstrip("/")

    def nearest(self, key):
        return next(folder for folder in self.path(key).parents if folder.exists())

    # ---- root ----

    def change_something(self):
        path, choice = self.path(self.any_key()), self.random.random()
        if choice < 0.1 and path.parent != self.node.mount:
            self.steps.append(f"rm -r {path.parent}")
            shutil.rmtree(path.parent, ignore_errors=True)
            self.shared = {shared for shared in self.shared if shared.exists()}
            return
        path.parent.mkdir(parents=True, exist_ok=True)
        if choice < 0.5:
            save(path, "root's")
        else:
            path = path.parent
        owner, group = self.random.choices([pwd.getpwuid(0), pwd.getpwuid(0), *USERS], k=2)
        mode = self.random.choice(FOLDER_MODES if path.is_dir() else FILE_MODES)
        if path == self.node.mount:
            owner, mode = pwd.getpwuid(0), mode | 0o011
        before = os.stat(path)
        command = f"chown {owner.pw_uid}:{group.pw_gid} {path} && chmod {mode:o} {path}"
        os.chown(path, owner.pw_uid, group.pw_gid)
        os.chmod(path, mode)
        if (before.st_uid, before.st_gid, stat.S_IMODE(before.st_mode)) != (owner.pw_uid, group.pw_gid, mode):
            self.shared.discard(path)
        self.steps.append(command)
        if self.random.random() < 0.15:
            rights = self.random.choice(("---", "r-x", "rwx", "-wx"))
            self.steps.append(f"setfacl -m u:{self.random.choice(USERS).pw_uid}:{rights} {path}")
            sh(self.steps[-1])

    # ---- users ----

    def asks(self, method, key):
        connection = http.client.HTTPConnection("127.0.0.1", self.node.client_port, timeout=scaled(30))
        connection.request("POST", f"/v3/kv/{method}", json.dumps({"key": base64.b64encode(key.encode()).decode()}))
        code = json.load(connection.getresponse()).get("code")
        expect(code in (None, PERMISSION_DENIED), code)
        return code is None

    def mount_allows(self, method, key):
        path = self.path(key)
        exists, nearest = path.exists(), self.nearest(key)
        if not exists:
            return lambda: os.access(nearest, os.W_OK | os.X_OK if method == "put" else os.X_OK)
        if method == "deleterange":
            return lambda: _may_remove(path)
        return lambda: os.access(path, os.W_OK if method == "put" else os.R_OK)

    def try_something(self):
        user, key = self.random.choice(USERS), self.any_key()
        method, path = self.random.choice(("range", "put", "put", "deleterange")), self.path(key)
        nearest, existed = self.nearest(key), path.exists()
        found = os.stat(nearest)
        is_shared = path in self.shared or nearest in self.shared
        shares = is_shared or (found.st_uid, stat.S_IMODE(found.st_mode)) == (0, 0o777)
        on_mount = _as_user(user, self.mount_allows(method, key))
        by_api = _as_user(user, lambda: self.asks(method, key))
        self.steps.append(f"{user.pw_name}: {method} {key}: the mount says {on_mount}, and the API {by_api}")
        expect(by_api == on_mount or (by_api and is_shared), "\n".join(self.steps[-40:]))
        self.counts[method, by_api] += 1
        if by_api and method == "put" and not existed and shares:
            self.shared |= {path, *path.parents} - {nearest, *nearest.parents}
        self.shared = {shared for shared in self.shared if shared.exists()}


def the_api_grants_no_more_than_the_mount(cluster):
    node, counts = cluster[1], collections.Counter()
    os.chmod(cluster.folder, 0o755)
    "".encode("idna")  # The users may not be able to read Python's modules.
    for seed in SEEDS:
        print(f"     seed {seed}")
        sh("rm -rf -- * && setfacl -b . && chown 0:0 . && chmod 755 .", node.mount)
        history = History(node, seed)
        for _ in range(STEPS):
            if history.random.random() < 0.25:
                history.change_something()
            else:
                history.try_something()
        counts += history.counts
    expect(len(counts) == 6, f"each request must be both granted and refused at times: {counts}")


if __name__ == "__main__":
    run(Cluster(1), the_api_grants_no_more_than_the_mount, needs=["setfacl"])
