#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Keys that do not begin with a slash are the files of .etcfs/keys/, in each read mode."""

import errno
import fcntl
import os
import shutil

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import errno_of, expect, load, save, until
from lib.recorder import Recorder
from lib.restarts import restart
from lib.runner import run
from lib.users import User
from mount.events import test_events

KEYS = ".etcfs/keys"


class Modes(Cluster):
    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        for node, mode in zip(self, ("linearizable", "open", "local")):
            node.options["reads"] = mode
        try:
            self.start()
            until(lambda: self[1].status()["cluster_version"] >= 10, 30, "the cluster has the newest rules")
            os.chmod(self.folder, 0o755)
        except BaseException:
            self._clean()
            raise
        return self


def empty(cluster):
    for name in os.listdir(cluster[1] / KEYS):
        path = cluster[1] / KEYS / name
        (shutil.rmtree if path.is_dir() else os.unlink)(path)


def each_key_is_a_file(cluster):
    names = {"a": "a", "traefik/http/rule": "traefik/http/rule", "traefik": ".etcfs:vtraefik",
             ".etcfs": ".etcfs:x.etcfs",
             "b//c": "b/.etcfs:x/c", "l" * 300: "/".join([".etcfs:l" + "l" * 60] * 2 + ["l" * 180]),
             **{f"many{number}": f"many{number}" for number in range(130)}}
    save(cluster[1] / "ordinary", "x")
    with open(cluster[1] / "ordinary", encoding="ascii") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)  # its record is a key without a slash, too
        for key in names:
            cluster[1].etcfs("put", key, f"of {key}")
        for node in cluster:
            def found(top=node / KEYS):
                return {str(path.relative_to(top)): load(path) for path in top.rglob("*") if path.is_file()}
            until(lambda: found() == {name: f"of {key}" for key, name in names.items()}, 10, f"{node.name} shows all")
            expect("keys" in os.listdir(node / ".etcfs"), ".etcfs lists the directory")
            expect(os.listdir(node.mount) == ["ordinary"], "rsync --delete to the mount does not meet these keys")
    empty(cluster)
    expect(etcdctl.keys(cluster[1], "") == ["/ordinary"], "rm -r has removed these keys, and only these")


def files_are_keys(cluster):
    node, top = cluster[2], cluster[2] / KEYS
    os.mkdir(top / "app")
    save(top / "app/rule", "one")
    save(top / "z", "two")
    expect(etcdctl.get(cluster[1], "app/rule")["value"] == b"one", "a save is a put")
    expect(node.etcfs("get", top / "z").strip() == "two", "commands take the path of a file")
    node.etcfs("put", top / "new", "three")
    expect(etcdctl.get(cluster[1], "new")["value"] == b"three", "commands take the path of a new file")
    node.etcfs("del", "--prefix", top, status=2)  # its empty key must not mean all keys
    with open(top / "app/rule", "a", encoding="ascii") as file:
        os.rename(cluster[1] / KEYS / "app", cluster[1] / "app")
        file.write(" more")
    expect(etcdctl.get(node, "/app/rule")["value"] == b"one more", "an open file follows its directory to the root")
    os.rename(node / "app", top / "back")
    expect(etcdctl.keys(node, "/app") + etcdctl.keys(node, "back") == ["back/rule"], "a rename moves it back")
    empty(cluster)


def the_directory_is_roots_alone(cluster):
    cluster[1].etcfs("put", "traefik/key", "secret")
    for node in cluster:
        top, user = node / KEYS, User(node)
        until(lambda: os.path.exists(top / "traefik/key"), 10, "root sees the key")
        expect((top.stat().st_mode, top.stat().st_uid) == (0o40700, 0), f"{top.stat()}")
        for command in (("ls", top), ("cat", top / "traefik/key"), ("touch", top / "new")):
            user.is_refused(*command)
        for action, *arguments in ((os.chmod, top, 0o755), (os.chown, top, 1, 1), (os.rmdir, top),
                                   (os.setxattr, top, "user.a", b"b"), (os.rename, top, node / "moved"),
                                   (os.mkdir, top / ".etcfs:x"), (save, top / ".etcfs:x%00etcfs.lock.1", "x")):
            expect(errno_of(action, *arguments) == errno.EPERM, f"{action.__name__}{arguments} is refused")
        for name in (".etcfs:x", ".etcfs:x%00etcfs.top"):
            expect(not os.path.exists(top / name), f"{name} leads nowhere")
    empty(cluster)


def a_listing_does_not_open_the_keys_of_kubernetes(cluster):
    """The kernel may keep the attributes that a listing gives it."""
    cluster[1].etcfs("put", "/registry/secrets/token", "secret")
    for node in cluster:
        until(lambda: "registry" in os.listdir(node.mount), 10, "the directory is listed")
        User(node).is_refused("sh", "-c", f"cd '{node.mount}' && ls -l && cat registry/secrets/token")


def changes_raise_the_same_events_as_on_tmpfs(cluster):
    watched = {**test_events.WATCHED, "TOP": "."}
    changes = {name: test_events.CHANGES[name] for name in
               ("save over (truncate, write)", "rename a directory to another directory", "link", "delete")}
    changes["a file at the top"] = lambda at: (test_events.create(at / "f", "x"), os.rename(at / "f", at / "g"))
    changes["a directory at the top"] = lambda at: (os.mkdir(at / "n"), os.rename(at / "n", at / "d/n"))
    with test_events.places(cluster) as tmpfs:
        for number, (name, change) in enumerate(changes.items()):
            here, there, local = cluster[1 + number % 3] / KEYS, cluster[1 + (number + 1) % 3] / KEYS, tmpfs / name
            empty(cluster)
            save(there / "last", "x")
            until(lambda: all(os.listdir(top) == ["last"] for top in (here, there)), 10, "the directory is empty")
            test_events.prepare(there)
            test_events.prepare(local)
            until(lambda: os.path.exists(here / "d/file"), 10, "the other node sees the tree")
            test_events.compare(name, test_events.record(watched, there, change, here),
                                test_events.record(watched, local, change, local))
    empty(cluster)


def watches_get_puts_also_after_a_restart_in_place(cluster):
    node, top = cluster[1], cluster[1] / KEYS
    os.mkdir(node / "marks")
    save(node / "ordinary", "x")
    node.etcfs("put", "traefik/rule", "old")
    recorder = Recorder({"TOP": top, "RULE": top / "traefik/rule"}, node / "marks", "CREATE|CLOSE_WRITE|DELETE")
    restart(node)
    recorder.begin(cluster[2] / "marks")
    for words in (("put", "traefik/rule", "new"), ("put", "k", "v"), ("del", "k"), ("put", "deep/er/key", "v")):
        etcdctl.run(cluster[2], *words)
    with open(cluster[2] / "ordinary", encoding="ascii") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
    events = recorder.end(cluster[2] / "marks")
    expect(events == ["RULE CLOSE_WRITE", "TOP CREATE k", "TOP CLOSE_WRITE k", "TOP DELETE k", "TOP CREATE|ISDIR deep"],
           f"the events are {events}")


def a_mount_with_a_root_key_has_no_such_directory(cluster):
    node = cluster[3]
    node.stop()
    node.options["root_key"] = "/site"
    node.start().wait_ready()
    expect("keys" not in os.listdir(node / ".etcfs") and not os.path.exists(node / KEYS), "it shows only its root")


if __name__ == "__main__":
    run(Modes(), each_key_is_a_file, files_are_keys, the_directory_is_roots_alone,
        a_listing_does_not_open_the_keys_of_kubernetes, changes_raise_the_same_events_as_on_tmpfs,
        watches_get_puts_also_after_a_restart_in_place, a_mount_with_a_root_key_has_no_such_directory,
        needs=["etcdctl", "setpriv"], essential=[files_are_keys])
