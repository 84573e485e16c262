#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcd's clients and the command etcfs on an observer."""

import contextlib
import os
import queue
import time
import urllib.error
import urllib.request

from lib import etcdctl
from lib.debian import grpc
from lib.etcd.wire import Channel, Wire, error_text
from lib.harness import BUILDDIR, expect, load, of_threads, save, scaled, spawn, until
from lib.observers import ObservedCluster, revision_of
from lib.runner import run
from lib.synced import Machine

SERVED = {"KV.Range", "KV.RangeStream", "KV.Txn", "Watch.Watch", "Maintenance.Alarm", "Maintenance.Status",
          "Auth.Authenticate", "Health.Check", "Health.List", "Health.Watch"}
ON_A_MEMBER, NO_USERS = "on a member", "observers cannot authenticate"
WAKES_PER_SECOND_MAX = 5
NEEDS_LEADER = (("hasleader", "true"),)


class Client(Channel):
    def __init__(self, node):
        super().__init__(Wire(), f"127.0.0.1:{node.client_port}")

    def open(self, method, metadata=(), **fields):
        """Returns a function that sends a further request, and the answers."""
        requests = queue.Queue()

        def send(**more):
            requests.put(self.wire.make(self.wire.method(method).input_type, more))
        send(**fields)
        if method != "Watch.Watch":
            requests.put(None)
        return send, self.stream(method, iter(requests.get, None), metadata)

    def outcome(self, method, metadata=(), **fields):
        """The first answer or the error, as text."""
        _, answers = self.open(method, metadata, **fields)
        try:
            return str(next(answers))
        except grpc.RpcError as error:
            return error_text(error)
        finally:
            answers.cancel()

    def watch(self, name, **fields):
        request = {"key": f"/{name}/", "range_end": f"/{name}0", **fields}
        send, answers = self.open("Watch.Watch", NEEDS_LEADER, create_request=request)
        expect(next(answers).created, "the watch begins")
        return send, answers


def _says(said, *words):
    expect(all(word in " ".join(said.split()) for word in words), f"it says {words}:\n{said}")


def _http(url):
    try:
        with urllib.request.urlopen(url, timeout=scaled(10)) as answer:
            return f"200 {answer.read().decode()}"
    except urllib.error.HTTPError as error:
        return f"{error.code} {error.read().decode()}"


@contextlib.contextmanager
def _executing(observer, path):
    """A function that waits until the command of `watch --exec` has seen a text in the file."""
    seen = observer.folder / "seen"
    with open(observer.log, "a", encoding="utf-8") as log:
        watcher = spawn([BUILDDIR / "etcfs", "--data-dir", observer.data, "watch", f"/{path}", "--exec",
                         f"cat {observer / path} >{seen} || echo -n gone >{seen}"], log)
    try:
        yield lambda text: until(lambda: seen.exists() and load(seen) == text, 20, f"the command sees {text}")
    finally:
        watcher.terminate()
        watcher.wait(scaled(10))


def only_reads_are_served(cluster):
    with cluster.observing("calls") as observer:
        client, key = Client(observer), "/calls/a/file"
        for method in set(client.wire.methods()) - {"Watch.Watch"}:
            said = client.outcome(method)
            expect((ON_A_MEMBER in said) != (method in SERVED), f"{method}: {said}")
        _says(client.outcome("KV.Txn", NEEDS_LEADER, success=[{"request_range": {"key": key}}]), 'value: "1"')
        _says(client.outcome("KV.Txn", success=[{"request_put": {"key": key}}]), ON_A_MEMBER)
        _says(client.outcome("Maintenance.Alarm", action="ACTIVATE", alarm="NOSPACE"), ON_A_MEMBER)
        expect("no leader" not in client.outcome("Maintenance.Status"), "it reports no error")
        expect(etcdctl.get(observer, key) == etcdctl.get(cluster[1], key), "a key is the same as on a member")
        for words in (("put", key, "2"), ("del", key), ("backup", cluster.folder / "backup"), ("members",),
                      ("leader",), ("lease", "list"), ("profile", "add", "calls", "/"),
                      ("lock", observer / "calls/a/file", "true")):
            _says(observer.etcfs(*words, status=1), ON_A_MEMBER)


def history_and_watches_pass_over_gaps(cluster):
    n1 = cluster[1]
    with cluster.observing("gaps") as observer:
        first = revision_of(n1)
        for folder in ("other", "a", "other"):
            n1.etcfs("put", f"/gaps/{folder}/file", "2")
        cluster.settle(observer)
        send, answers = Client(observer).watch("gaps", start_revision=first + 1)
        expect([event.kv.mod_revision for event in next(answers).events] == [first + 2], "it gets its one event")
        n1.etcfs("put", "/gaps/other/file", "3")
        cluster.settle(observer)
        send(progress_request={})
        expect(next(answers).header.revision == first + 4, "the progress has the cluster's revision")
        _says(observer.etcfs("log", "/gaps"), "/gaps/a/file")
        _says(observer.etcfs("diff", first + 1, "now", "/gaps", status=None), "-1", "+2")
        for command in ("get", "ls"):
            _says(observer.etcfs(command, "/gaps/other", status=None), "etcfs profile add gaps /gaps/other")


def watchers_start_over_when_the_profile_changes(cluster):
    with cluster.observing("over") as observer, _executing(observer, "over/b/file") as sees:
        sees("1")
        save(cluster[1] / "over/b/file", "2")
        sees("2")
        _, answers = Client(observer).watch("over")
        cluster[1].etcfs("profile", "remove", "over", "/over/b")
        sees("gone")
        expect(next(answers).compact_revision == revision_of(cluster[1]), "the watch ends as after a compaction")
        _, answers = Client(observer).watch("over", start_revision=revision_of(cluster[1]))
        expect(next(answers).compact_revision == revision_of(cluster[1]) + 1, "so does one that was disconnected")
        cluster.add_profile("over", "/over/b")
        sees("2")


def an_idle_observer_rarely_wakes(cluster):
    def wakes():
        return sum(int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])
                   for name, status in of_threads(observer.process.pid, "comm", "status")
                   if name.strip() in ("etcfs-api", "etcfs-fuse"))

    def is_quiet():
        before, began = wakes(), time.monotonic()
        time.sleep(2)
        return wakes() - before < WAKES_PER_SECOND_MAX * (time.monotonic() - began)
    with cluster.observing("idle", listen_metrics_urls=f"http://127.0.0.1:{cluster.more_ports.take()}") as observer:
        _, answers = Client(observer).watch("idle")
        until(is_quiet, 10, "the mount and the API sleep")
        answers.cancel()


def sync_holds_what_the_profile_lacks(cluster):
    n1 = cluster[1]
    with cluster.observing("app") as observer:
        machine = Machine(observer.folder / "machine", observer, 1)
        machine.sh("mkdir app")
        for path in ("/app", "/app/other"):
            _says(machine.sync(f"add --yes /etc{path}", status=1), f"etcfs profile add app {path}")
        machine.sync("add --yes /etc/app/a")
        try:
            machine.serve().wait_for("app/a/file", "1")
            n1.etcfs("profile", "remove", "app", "/app/a")
            machine.wait_held("/etc/app/a", "does not include /app/a")
            _says(machine.sync("", status=1), "What to do about /etc/app/a: Correct the key or profile")
            machine.sync("pull /etc/app/a", status=1)
            expect(machine.text("app/a/file") == "1", "the machine keeps its file")
            save(n1 / "app/a/file", "2")
            cluster.add_profile("app", "/app/a")
            machine.wait_for("app/a/file", "2")
            machine.sh("echo 3 >app/a/file")
            machine.wait_held("/etc/app/a/file", "an observer, which is read-only")
        finally:
            machine.kill()
        until(lambda: "on a member, run 'etcfs rollout'" in observer.etcfs("health", status=None), 30,
              "the sync is missed")


def sync_brings_accounts(cluster):
    with cluster.observing("people") as observer:
        first, second = (Machine(observer.folder / node.name, node, 1) for node in (cluster[1], observer))
        first.sh("useradd -M ada")
        first.sync("add --yes --users")
        remedy = second.sync("add --yes --users", status=1).partition("on a member: etcfs ")[2].split()[:4]
        cluster[1].etcfs(*remedy)
        cluster.settle(observer)
        second.sync("add --yes --users")
        _says(second.text("passwd"), "ada:")


def an_outdated_observer_says_so_and_serves(cluster):
    page = f"http://127.0.0.1:{cluster.more_ports.take()}"
    with cluster.observing("old", zone="west", listen_metrics_urls=page) as observer:
        _says(observer.etcfs("status"), "in the zone west", "old: /old/a /old/b", "upstream n1")
        _says(observer.etcfs("health"), "OK")
        _says(_http(page), "this observer of old follows n1")
        _says(_http(f"{page}/health"), "200")
        observer.stop()
        cluster[1].stop()
        stopped = (observer.data / "observer").stat().st_mtime
        os.utime(observer.data / "observer", (stopped - 7500, stopped - 7500))
        observer.ensure_running()
        _says(observer.etcfs("health", status=1), "observer_trouble", "up to date 2 h ago")
        until(lambda: "the log names each URL" in observer.etcfs("health", status=1), 20, "it points to the log")
        observer.wait_logged(f"upstream_failed url={cluster[1].observer_url}")
        expect(int(observer.status()["observing"]["age_ms"]) >= 7_500_000, "the status has the age")
        _says(_http(f"{page}/health"), "503", "no upstream")
        _says(_http(f"{page}/readyz"), "200")
        client = Client(observer)
        _says(client.outcome("KV.Range", key="/old/a/file"), 'value: "1"')
        _says(client.outcome("KV.Range", NEEDS_LEADER, key="/old/a/file"), "no leader")
        with _executing(observer, "old/a/file") as sees:
            sees("1")
        machine = Machine(observer.folder / "machine", observer, 1)
        machine.sh("mkdir old; etcfs sync add --yes /etc/old/a")
        expect(machine.text("old/a/file") == "1", "etcfs sync takes what the observer has")


def clients_are_refused_while_users_are_enabled(cluster):
    n1, key = cluster[1], "/users/a/file"
    with cluster.observing("users") as observer:
        client = Client(observer)
        _, answers = client.watch("users")
        for words in ("user add root:secret", "user grant-role root root", "auth enable"):
            etcdctl.run(n1, *words.split())
        save(n1 / "users/a/file", "2")
        _says(next(answers).cancel_reason, NO_USERS)
        token = next(Client(n1).open("Auth.Authenticate", name="root", password="secret")[1]).token
        for metadata in ((), (("token", token),)):
            _says(client.outcome("KV.Range", metadata, key=key, serializable=True), NO_USERS)
            _says(client.outcome("Watch.Watch", metadata, create_request={"key": key}), NO_USERS)
        _says(etcdctl.run(observer, "--user", "root:secret", "get", key, status=None), NO_USERS)
        cluster.settle(observer)
        _says(observer.etcfs("get", key), "2")
        etcdctl.run(n1, "--user", "root:secret", "auth", "disable")
        until(lambda: 'value: "2"' in client.outcome("KV.Range", key=key), 20, "it serves clients again")


run(ObservedCluster(1), only_reads_are_served, history_and_watches_pass_over_gaps,
    watchers_start_over_when_the_profile_changes, an_idle_observer_rarely_wakes, sync_holds_what_the_profile_lacks,
    sync_brings_accounts, an_outdated_observer_says_so_and_serves, clients_are_refused_while_users_are_enabled,
    needs=["etcdctl", "useradd"])
