#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Moves one tree through every part of the product that works in batches, and compares what comes out.

The tree is several times as large as the sizes in tiny.txt. test_tiny_long.py runs this script on the tiny build, but
it must pass on any build.
"""

import base64
import contextlib
import fcntl
import json
import os
import random
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import etcdctl, recovery
from lib.cluster import Node, expect_alike, listing
from lib.harness import BUILDDIR, expect, fetch, load, save, sh, spawn, until
from lib.observers import ObservedCluster
from lib.runner import Group, run_groups
from lib.synced import Site, tree

FOLDERS, FILES, FEW = 4, 30, 7
SIZES = 0, 1, 10, 100, 999, 1000, 1001, 4095, 4096, 9000, 70000
SECONDS = 60


def _make_tree(top):
    """Returns the contents by key, below /t. They hardly compress, so that a backup has several blocks."""
    chance, contents = random.Random(1), {}
    for number in range(FOLDERS * FILES):
        path = top / f"d{number % FOLDERS}/f{number:03}"
        path.parent.mkdir(parents=True, exist_ok=True)
        size = SIZES[number % len(SIZES)]
        path.write_bytes(base64.encodebytes(chance.randbytes(size))[:size])
        contents[f"/t/{path.relative_to(top)}"] = path.read_bytes()
    return contents


class Loaded(ObservedCluster):
    """Three members with a local copy, an audit log and automatic backups. `source` has been imported to /t."""

    def __init__(self):
        super().__init__(3, starts=False, snapshot_count=20)

    def __enter__(self):
        super().__enter__()
        try:
            self._load()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def _load(self):
        for node in self:
            node.options.update(copy_to=node.folder / "copy", audit_log=node.folder / "audit")
        self.start()
        self.source = self.folder / "source"
        self.contents = _make_tree(self.source)
        self.add_profile("all", "/")
        self.early = self.add_observer("all")
        self.first_revision = etcdctl.revision(self[1]) + 1
        self[2].etcfs("import", self.source, "--to", "/t")
        self.imported = etcdctl.revision(self[1])

    def expect_tree(self, *nodes):
        """Whether these nodes have the contents of `source` on their mounts."""
        for node in nodes:
            until(lambda node=node: tree(node / "t") == tree(self.source), SECONDS, f"{node.name} has the tree")


def _lines(text):
    return [json.loads(line) for line in text.splitlines()]


def an_import_reaches_every_mount_copy_and_export(cluster):
    cluster.expect_tree(*cluster, cluster.early)
    expect_alike(cluster.source, cluster[3] / "t")
    cluster[3].etcfs("export", "/t", cluster.folder / "exported")
    expect_alike(cluster.source, cluster.folder / "exported")
    until(lambda: tree(cluster[1].folder / "copy/files/t") == tree(cluster.source), SECONDS, "the copy has the tree")
    names = [name for name in cluster[1].etcfs("ls", "--recursive", "/t").split() if not name.endswith("/")]
    expect(names == sorted(cluster.contents), f"etcfs ls lists each file once: {names}")
    expect("nothing to do" in cluster[1].etcfs("import", "--delete", "--yes", cluster.source, "--to", "/t"),
           "a second import finds no difference")


def a_check_sees_changes_that_are_spread_over_many_pages(cluster):
    node, changed = cluster[1], cluster.folder / "changed"
    sh(f"cp -a {cluster.source} {changed} && for file in {changed}/*/f0[0-9]5; do echo changed >$file; done")
    for source in changed, cluster.source:
        node.etcfs("import", "--check", f"diff -r {source} {node.mount}/t", source, "--to", "/t")
        sh(f"diff -r {source} {cluster[2].mount}/t")


def etcd_clients_read_and_watch_every_key(cluster):
    node, last = cluster[2], max(cluster.contents)
    body = json.dumps({"key": base64.b64encode(b"/t/").decode(), "range_end": base64.b64encode(b"/t0").decode()})
    for answer in etcdctl.ask(node, "get", "--prefix", "/t/"), json.loads(
            fetch(f"{node.client_url}/v3/kv/range", body.encode())):
        found = {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv.get("value", "")) for kv in answer["kvs"]}
        expect(found == cluster.contents and int(answer["count"]) == len(found), "a range has each file once")
    events = etcdctl.watched(node, "/t/", cluster.first_revision, last)
    expect([(event["key"], event["value"]) for event in events] == sorted(cluster.contents.items()),
           "a watch from the past gets each file once")
    hashes = {json.dumps(etcdctl.ask(each, "endpoint", "hashkv", f"--rev={cluster.imported}")[0]["HashKV"]["hash"])
              for each in cluster}
    expect(len(hashes) == 1, f"all members compute the same hash: {hashes}")


def the_history_lists_restores_and_undoes_large_changes(cluster):
    node = cluster[1]
    with open(cluster.folder / "watched", "w", encoding="utf-8") as log:
        watch = spawn([BUILDDIR / "etcfs", "--data-dir", node.data, "watch", "--revision", cluster.first_revision,
                       "/t"], log)
    try:
        until(lambda: all(key in load(cluster.folder / "watched") for key in cluster.contents), SECONDS,
              "etcfs watch prints each file")
    finally:
        watch.kill()
        watch.wait()
    for put_back in ("undo", "--yes", "/t"), ("restore", "--yes", "--at", cluster.imported, "/t"):
        if put_back[0] == "undo":
            sh("rm -r t/d1", cwd=node.mount)
        else:
            node.etcfs("del", "--recursive", "/t")
            expect(not os.path.exists(cluster[2] / "t"), "etcfs del has removed everything")
        node.etcfs(*put_back)
        cluster.expect_tree(*cluster, cluster.early)
    said = node.etcfs("log", "--patch", "--edits", "--limit", 1000, "/t")
    expect(all(Path(key).name in said for key in cluster.contents), f"etcfs log names each file:\n{said}")
    node.etcfs("log", "--git", cluster.folder / "git", "/t")
    sh("git clone -q git clone && rm -rf clone/.git", cwd=cluster.folder)
    sh("diff -r source clone/t", cwd=cluster.folder)
    until(lambda: tree(node.folder / "copy/files/t") == tree(cluster.source), SECONDS, "the copy has the tree")
    revision = etcdctl.revision(node)

    def audited():
        whole_lines = load(node.folder / "audit").rpartition("\n")[0]
        return [line["revision"] for line in _lines(whole_lines) if line.get("revision", 0) >= cluster.first_revision]
    until(lambda: audited() == list(range(cluster.first_revision, revision + 1)), SECONDS, "each change is audited")


def leases_locks_and_profiles_are_listed_completely(cluster):
    node = cluster[2]
    leases = [node.etcfs("lease", "grant", "1h").strip() for _ in range(FEW)]
    for number, lease in enumerate(leases):
        node.etcfs("put", "--lease", lease, f"/leased/{number}", "x")
        cluster.add_profile(f"profile{number}", f"/leased/{number}")
    cluster[1].etcfs("leader", "move", "n3")  # the new leader reads all leases
    for said in node.etcfs("lease", "list"), etcdctl.run(node, "lease", "list"):
        expect(all(said.count(lease) == 1 for lease in leases), f"each lease is listed once:\n{said}")
    said = node.etcfs("profile", "list")
    expect(all(said.count(f"profile{number}") == 1 for number in range(FEW)), f"each profile is listed once:\n{said}")
    with contextlib.ExitStack() as stack:
        locked = sorted(cluster.contents)[:FEW]
        for key in locked:
            fcntl.flock(stack.enter_context(open(node / key[1:], "rb")), fcntl.LOCK_EX)
        said = cluster[1].etcfs("locks")
        expect(all(said.count(key) == 1 for key in locked), f"each lock is listed once:\n{said}")
    with ThreadPoolExecutor(FEW) as pool:
        list(pool.map(lambda lease: node.etcfs("lease", "revoke", lease), leases))
        short = list(pool.map(lambda _: node.etcfs("lease", "grant", "8s").strip(), leases))
    until(lambda: not any(lease in node.etcfs("lease", "list") for lease in leases + short), SECONDS,
          "leases that end together are all gone")
    expect(etcdctl.keys(node, "/leased/") == [], "their keys are gone")


def observers_are_filled_and_listed(cluster):
    relay = cluster.add_relay("all")
    late = [cluster.add_observer("all", upstreams=[relay]) for _ in range(2)]
    cluster.expect_tree(relay, *late)
    names = [each.name for each in cluster.observers]
    until(lambda: all(cluster[2].etcfs("status", "--observers", status=None).count(f"{name} ") >= 1 for name in names),
          SECONDS, "the status lists each observer")
    said = cluster[2].etcfs("rollout", "--json", "/t", status=None)
    expect(json.loads(said), f"a rollout reads all pages of observers:\n{said}")
    for each in *late, relay:
        each.stop()


def _save_concurrently(node, folder, count):
    (node / folder).mkdir()
    with ThreadPoolExecutor(10) as pool:
        list(pool.map(lambda number: save(node / folder / f"{number}", f"{number}" * 500), range(count)))


def a_follower_catches_up_from_the_log_and_from_a_snapshot(cluster):
    leader, (behind, _) = cluster.leader(), cluster.followers()
    behind.signal(signal.SIGSTOP)
    _save_concurrently(leader, "paused", FEW)
    behind.signal(signal.SIGCONT)
    expect_alike(leader / "paused", behind / "paused")
    behind.kill()
    behind.clean()
    cluster.early.stop()
    _save_concurrently(leader, "missed", 4 * FILES)
    leader.etcfs("compact", "--yes")
    until(lambda: leader.members()[leader.name]["first_index"] > leader.members()[behind.name]["last_index"] + 1,
          SECONDS, "the leader has trimmed its log")
    for node in behind, cluster.early:
        node.start().wait_ready()
        until(lambda node=node: os.path.exists(node / "missed") and
              listing(node / "missed") == listing(leader / "missed"), SECONDS, f"{node.name} has caught up")
    behind.wait_logged("snapshot_installed")
    cluster.expect_tree(behind, cluster.early)


def every_kind_of_backup_restores_the_tree(cluster):
    passphrase, backup = cluster.folder / "passphrase", cluster.folder / "backup"
    save(passphrase, "a few words\n")
    for number, words in enumerate((["--history"], ["--passphrase-file", passphrase], ["--etcd"], None)):
        if words:
            backup.unlink(missing_ok=True)
            cluster[2].etcfs("backup", *words, backup)
        node = Node(f"b{number}", cluster.folder / f"b{number}", cluster.more_ports)
        node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url,
                            restore=backup if words else cluster[2].client_url,
                            restore_passphrase_file=passphrase if words and passphrase in words else None,
                            backup_dir=node.folder / "backups", backup_every="1h")
        cluster.observers.append(node)  # so that the cluster cleans up after it
        cluster.expect_tree(node.start().wait_ready())
        automatic = until(lambda node=node: sorted(node.folder.glob("backups/*.backup")), SECONDS, "it makes a backup")
        node.etcfs("del", "--recursive", "/t")
        node.etcfs("restore", "--yes", "--from", automatic[0], "/t")
        cluster.expect_tree(node)
        node.stop()
        cluster.observers.remove(node)


def owners_are_converted_to_names(cluster):
    node = cluster[1]
    sh("chown -R daemon:daemon t", cwd=node.mount)
    node.etcfs("owners", "names", "--yes")
    said = node.etcfs("owners")
    expect("daemon" in said and f" {len(cluster.contents) + FOLDERS + 1} " in said, f"each file counts once:\n{said}")
    expect(sh("find t ! -user daemon", cwd=cluster[2].mount) == "", "each file has kept its owner")


def a_survivor_replays_its_log_and_recovers(cluster):
    cluster.early.ensure_stopped()
    survivor = cluster.followers()[0]
    _save_concurrently(cluster.leader(), "last", FILES)
    cluster.wait_applied()
    cluster.kill_all()
    for node in cluster:
        node.clean()
    recovery.lose(survivor.start())
    recovery.recover(survivor)
    cluster.expect_tree(survivor.wait_ready())
    expect(len(os.listdir(survivor / "last")) == FILES, "the last saves are there")


def a_synced_tree_is_published_applied_and_thinned_out(site):
    with site.syncing(2, "mkdir app; echo 1 >app/first") as (one, other):
        _make_tree(one / "app")
        until(lambda: tree(other / "app") == tree(one / "app"), SECONDS, "the other machine has the tree")
        one.sh("rm app/d0/f0[0-4]*")
        until(lambda: tree(other / "app") == tree(one / "app"), SECONDS, "the deletions have arrived")
        for machine in one, other:
            machine.wait_same()


def a_watcher_and_a_notifier_follow_many_files(site):
    node, ran, sent = site[1], site.folder / "ran", site.folder / "sent"
    sh(f"mkdir links targets; for n in $(seq {FILES}); do echo 0 >targets/$n; ln -s ../targets/$n links/$n; done",
       cwd=node.mount)
    commands = (["watch", "--exec", f"cat {node.mount}/links/9 >>{ran}", "/links"],
                ["notify", "--exec", f"cat >>{sent}", "/targets"])
    with open(site.folder / "log", "w", encoding="utf-8") as log, contextlib.ExitStack() as stack:
        for words in commands:
            process = stack.enter_context(spawn([BUILDDIR / "etcfs", "--data-dir", node.data, *words], log))
            stack.callback(process.terminate)
        until(lambda: sent.exists() and "links" in node.etcfs("rollout", status=None), SECONDS, "both are running")
        sh("for file in targets/*; do echo changed >$file; done", cwd=node.mount)
        until(lambda: ran.exists() and "changed" in load(ran), SECONDS, "the watcher follows the links")
        until(lambda: "+changed" in load(sent), SECONDS, "the notifier reports the changes")


if __name__ == "__main__":
    run_groups(Group(Loaded(), an_import_reaches_every_mount_copy_and_export, etcd_clients_read_and_watch_every_key,
                     the_history_lists_restores_and_undoes_large_changes,
                     a_check_sees_changes_that_are_spread_over_many_pages,
                     leases_locks_and_profiles_are_listed_completely, observers_are_filled_and_listed,
                     every_kind_of_backup_restores_the_tree, a_follower_catches_up_from_the_log_and_from_a_snapshot,
                     owners_are_converted_to_names, a_survivor_replays_its_log_and_recovers),
               Group(Site(1), a_synced_tree_is_published_applied_and_thinned_out,
                     a_watcher_and_a_notifier_follow_many_files), needs=["etcdctl", "git"])
