#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The drill: all disks of a cluster are lost while it works. A new cluster begins with the last automatic backup. It
has everything that was in it: a whole /etc, keys of etcd's clients, leases, users and roles.

    BUILDDIR=build KEYS=100000 tests/clients/test_drill_long.py
"""

import os
import shutil
import time

from lib import etcdctl
from lib.cluster import Cluster, expect_same_text, listing
from lib.etcd.wire import Channel, Wire
from lib.harness import Worker, expect, load, save, sh, until
from lib.runner import run

KEYS = int(os.environ.get("KEYS", 100_000))
AT_ONCE, UNDER_WAY, FOLDERS = 100, 8, 100
PATIENCE = 600
USERS = ("user add root:secret", "user grant-role root root", "role add web",
         "role grant-permission web readwrite --prefix /many/", "user add alice:wonder", "user grant-role alice web")
ALL = {"key": b"\0", "range_end": b"\0"}


class Drill(Cluster):
    """n3 writes backups to a disk that is not lost."""

    def __init__(self):
        super().__init__(3, starts=False)

    def __enter__(self):
        super().__enter__()
        self.backups, self.wire = self.folder / "backups", Wire()
        self[3].options.update(backup_dir=self.backups, backup_every="5s", backup_keep=2)
        self.start()
        return self

    def ask(self, node, method, **fields):
        channel = Channel(self.wire, f"127.0.0.1:{node.client_port}")
        try:
            return channel.unary(method, self.wire.make(self.wire.method(method).input_type, fields))
        finally:
            channel.close()

    def keys(self, node, revision=0):
        """{key: everything about it} of all keys but those that etcfs and the load have for themselves."""
        records = self.ask(node, "KV.Range", revision=revision, **ALL).kvs
        return {kv.key: (kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease) for kv in records
                if not kv.key.startswith(b"\0etcfs.")}


def put_keys(cluster):
    firsts = iter(range(0, KEYS, AT_ONCE))

    def step():
        first = next(firsts, None)
        if first is None:
            time.sleep(0.1)
            return
        puts = [{"request_put": {"key": f"/many/{number % FOLDERS}/{number}".encode(), "value": b"value"}}
                for number in range(first, min(first + AT_ONCE, KEYS))]
        cluster.ask(cluster[1], "KV.Txn", success=puts)
    workers = [Worker(step) for _ in range(UNDER_WAY)]
    everything = {"key": b"/many/", "range_end": b"/many0", "count_only": True}
    until(lambda: cluster.ask(cluster[1], "KV.Range", **everything).count >= KEYS, PATIENCE, f"there are {KEYS} keys")
    for worker in workers:
        worker.stop()


def fill(cluster):
    """A whole /etc, a tree as Patroni keeps it, many keys, leases, users."""
    n1 = cluster[1]
    n1.etcfs("import", "/etc", "--to", "/host", "--yes", seconds=PATIENCE)
    sh("ln host/hostname host/linked && setfattr -n user.colour -v red host/hostname && chmod 3775 host/apt",
       cwd=n1.mount)
    put_keys(cluster)
    lease = etcdctl.ask(n1, "lease", "grant", "3600")["ID"]
    etcdctl.run(n1, "put", "--lease", f"{lease:x}", "/service/demo/leader", "one")
    for name in ("config", "initialize", "members/one", "status"):
        etcdctl.run(n1, "put", f"/service/demo/{name}", f'{{"name": "{name}"}}')
    etcdctl.run(n1, "put", "no/path", "value")
    for command in USERS:
        etcdctl.run(n1, *command.split())
    return lease


def wait_backup(cluster):
    """The newest backup that was begun after this call, and its revision."""
    revision = etcdctl.revision(cluster[1])
    until(lambda: cluster[3].status()["backup"].get("revision", 0) >= revision, PATIENCE, "there is a new backup")
    return cluster[3].status()["backup"]["revision"]


def past(cluster, revision):
    """The files of that revision, as everybody sees them."""
    return listing(cluster[1] / f".etcfs/at/{revision}/host")


def everything_comes_back_from_the_last_backup(cluster):
    lease = fill(cluster)
    load_goes_on = [Worker(lambda node=node: save(node / "motd", str(time.monotonic()))) for node in cluster]
    revision = wait_backup(cluster)
    keys, files = cluster.keys(cluster[1], revision), past(cluster, revision)
    shutil.copytree(cluster[1] / f".etcfs/at/{revision}/host/apt", cluster.folder / "apt", symlinks=True)
    users = etcdctl.run(cluster[1], "role", "get", "web")
    newest = max(path for path in cluster.backups.iterdir() if path.suffix == ".backup")
    if cluster[3].status()["backup"]["revision"] != revision:  # another one has come since
        newest = sorted(path for path in cluster.backups.iterdir() if path.suffix == ".backup")[-2]
    kept = cluster.folder / "kept.backup"
    shutil.copy(newest, kept)
    expect(all(worker.is_alive() for worker in load_goes_on), "all saves have succeeded so far")
    cluster.kill_all()
    for worker in load_goes_on:
        try:
            worker.stop()
        except OSError:
            pass  # its node was lost
    for node in cluster:
        node.clean()
        node.forget()
    restore(cluster, kept)
    for node in cluster:
        found = cluster.keys(node)
        found.pop(b"/motd", None), keys.pop(b"/motd", None)
        expect(found == keys, f"{node.name} has other keys: "
                              f"{sorted(set(found.items()) ^ set(keys.items()))[:4]}")
        expect_same_text(files, listing(node / "host"), f"the files of the backup and of {node.name}")
    sh(f"diff -r --no-dereference {cluster.folder}/apt {cluster[2].mount}/host/apt")
    expect(load(cluster[3] / "host/linked") == load("/etc/hostname"), "a program finds its file again")
    expect("red" in sh("getfattr -n user.colour host/linked", cwd=cluster[3].mount), "attributes and links are back")
    left = etcdctl.ask(cluster[2], "lease", "timetolive", f"{lease:x}", "--keys")
    expect(0 < left["ttl"] <= 3600 and len(left["keys"]) == 1, f"the lease is back: {left}")
    expect(etcdctl.run(cluster[2], "role", "get", "web") == users, "the roles are back")
    etcdctl.run(cluster[2], "auth", "enable")
    etcdctl.run(cluster[3], "--user", "alice:wonder", "put", "/many/new", "value")
    expect("denied" in etcdctl.run(cluster[3], "--user", "alice:wonder", "put", "/other", "value", status=None),
           "a user may do what the roles allow, and no more")


def restore(cluster, backup):
    n1, *others = cluster
    start = time.monotonic()
    n1.options.update(initial_cluster=n1.peer, restore=backup)
    n1.start().wait_ready(PATIENCE)
    print(f"       serves again after {time.monotonic() - start:.1f} s", flush=True)
    for node in others:
        node.options.update(initial_cluster=None, join=n1.peer_url, listen_peer_urls=node.peer_url, backup_dir=None,
                            backup_every=None, backup_keep=None)
        node.start().wait_ready(PATIENCE)
    cluster.wait_voters(*cluster, seconds=PATIENCE)


if __name__ == "__main__":
    run(Drill(), everything_comes_back_from_the_last_backup,
        needs=["etcdctl", "setfattr", "getfattr"], seconds=2 * PATIENCE)
