#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A real Kubernetes control plane keeps its objects in etcfs, while members fail, reload and are restored."""

import base64
import contextlib
import json
import os
import time

import control_plane
from control_plane import GUIDE, SECONDS, ControlPlane
from lib.faults import health
from lib.harness import Worker, append, expect, load, save, until
from lib.runner import after, run
from package.manual import expect_all_run

CORE, APPS = "/api/v1/namespaces/default", "/apis/apps/v1/namespaces/default"
KINDS = "configmaps", "secrets"  # the API server caches the first kind, and not the second
MACHINES, REPLICAS = ["worker-1", "worker-2", "worker-3"], 6
ROUNDS, WRITES_PER_STEP, PAGE = 3, 30, 20
DEFAULT_HISTORY = "history = 365d\n"  # it must be repeated beside an explicit retention
WRITE_PAUSE_SECONDS = 0.03
UNKNOWN_OUTCOME, EXPIRED = (500, 503, 504), 410  # HTTP statuses


def _listed(plane, kind, label, more=""):
    """The objects with this label by their names, and the list's revision. It reads them in pages."""
    found, token = {}, ""
    while True:
        page = plane.ask("GET", f"{CORE}/{kind}?labelSelector=test%3D{label}&limit={PAGE}&continue={token}{more}")
        found |= {item["metadata"]["name"]: item for item in page["items"]}
        if not (token := page["metadata"].get("continue")):
            return found, int(page["metadata"]["resourceVersion"])


def _object(name, label, value="1"):
    return {"metadata": {"name": name, "labels": {"test": label}, "annotations": {"value": value}}}


class _Ledger:
    """Creates, updates and deletes objects of one kind, and watches them. Each change is made once, so its event's type
    and the object's name identify it."""

    def __init__(self, plane, kind, label):
        self.plane, self.kind, self.label, self.count = plane, kind, label, 0
        self.acknowledged, self.unknown, self.events = [], set(), []
        self.watched = _listed(plane, kind, label)[1]
        self.watcher, self.writer = Worker(self._watch), Worker(self._write)

    def _write(self):
        self.count += 1
        name, path = f"{self.label}-{self.count}", f"{CORE}/{self.kind}"
        steps = [("ADDED", "POST", path, _object(name, self.label)),
                 ("MODIFIED", "PUT", f"{path}/{name}", _object(name, self.label, "2")),
                 ("DELETED", "DELETE", f"{path}/{name}", None)]
        for event, *request in steps[:1 + self.count % 3]:
            time.sleep(WRITE_PAUSE_SECONDS)
            status, text = self.plane.send(*request)
            if status in UNKNOWN_OUTCOME:
                self.unknown.add((event, name))
                return
            expect(status < 300, f"{request[:2]}: {status} {text}")
            self.acknowledged.append((event, name))

    def _watch(self):
        """It resumes after the last event, and never lists again, because that would hide a lost event."""
        query = f"watch=1&labelSelector=test%3D{self.label}&resourceVersion={self.watched}&timeoutSeconds=15"
        with self.plane.request("GET", f"{CORE}/{self.kind}?{query}") as response:
            expect(response.status == 200, f"the watch of {self.kind} gets the status {response.status}")
            for event in map(json.loads, response):
                if event["type"] == "ERROR" and event["object"]["message"].endswith("etcdserver: no leader"):
                    return  # as in etcd, a member without a leader ends the watch; the next one must lack nothing
                expect(event["type"] != "ERROR", f"the watch of {self.kind} fails: {event}")
                name, revision = (event["object"]["metadata"][field] for field in ("name", "resourceVersion"))
                expect(int(revision) > self.watched, f"{self.kind}/{name}: {revision} comes after {self.watched}")
                self.watched = int(revision)
                self.events.append((event["type"], name))

    def _wait(self, condition, what):
        def look():
            for worker in self.watcher, self.writer:
                if worker and not worker.is_alive():
                    worker.stop()  # raises its error
            return condition()
        until(look, SECONDS, f"{self.kind}: {what}")

    def wait_progress(self):
        wanted = len(self.acknowledged) + WRITES_PER_STEP
        self._wait(lambda: len(self.acknowledged) >= wanted, "writes succeed")
        newest = self.acknowledged[-1]
        self._wait(lambda: newest in self.events, f"the watch reports {newest}")

    def check(self):
        self.writer.stop(SECONDS)
        self.writer, last = None, f"{self.label}-last"
        self.plane.ask("POST", f"{CORE}/{self.kind}", _object(last, self.label))
        self.acknowledged.append(("ADDED", last))
        self._wait(lambda: ("ADDED", last) in self.events, "the watch reports the last change")
        self.watcher.stop(SECONDS)
        lost = set(self.acknowledged) - set(self.events)
        expect(not lost, f"{self.kind}: these acknowledged writes have no event: {sorted(lost)}")
        expect([event for event in self.events if event not in self.unknown] == self.acknowledged,
               f"{self.kind}: the events are not the acknowledged writes, once each and in order")
        newest = {name: event for event, name in self.events}
        wanted = {name: "1" if event == "ADDED" else "2" for name, event in newest.items() if event != "DELETED"}
        stored = {name: item["metadata"]["annotations"]["value"]
                  for name, item in _listed(self.plane, self.kind, self.label)[0].items()}
        expect(stored == wanted, f"{self.kind}: the list and the events differ: {stored.items() ^ wanted.items()}")
        for node in self.plane:
            files = {name for name in os.listdir(node / f"registry/{self.kind}/default") if name.startswith(self.label)}
            expect(files == set(wanted), f"{self.kind}: {node.name} and the events differ: {files ^ set(wanted)}")
        print(f"     {self.kind}: {len(self.acknowledged)} writes, and {len(self.unknown)} with an unknown outcome")


@contextlib.contextmanager
def _writing(plane, label):
    """Yields a function that waits for more writes and their events. In the end, none of them may be lost."""
    def wait_progress():
        for ledger in ledgers:
            ledger.wait_progress()

    ledgers = [_Ledger(plane, kind, label) for kind in KINDS]
    try:
        wait_progress()
        yield wait_progress
        for ledger in ledgers:
            ledger.check()
    finally:  # after a failure, the workers must not disturb the next case
        for worker in (worker for ledger in ledgers for worker in (ledger.writer, ledger.watcher) if worker):
            with contextlib.suppress(AssertionError):
                worker.stop(SECONDS)
    _expect_scheduled(plane, label)
    _expect_mounts_list_the_keys(plane)


def _expect_scheduled(plane, name):
    """This takes both controllers: one makes a ReplicaSet and its pods, and the other assigns them to machines."""
    labels = {"test": name}
    plane.ask("POST", f"{APPS}/deployments", {"metadata": {"name": name}, "spec": {
        "replicas": REPLICAS, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "app", "image": "none"}]}}}})

    def placed():
        return [pod["spec"].get("nodeName") in MACHINES for pod in _listed(plane, "pods", name)[0].values()]
    until(lambda: placed() == [True] * REPLICAS, SECONDS, f"the pods of {name} are scheduled")


def _expect_mounts_list_the_keys(plane):
    def keys():
        answer = plane.etcdctl("get", "--prefix", "--keys-only", "/")
        return {base64.b64decode(record["key"]).decode() for record in answer["kvs"]}

    def fail(error):
        raise error

    def files(node):
        return {f"{folder}/{name}".removeprefix(str(node.mount))
                for folder, _, names in os.walk(node.mount, onerror=fail) for name in names}

    def look(node):
        """None if Kubernetes has added or removed a key meanwhile."""
        before, listed = keys(), files(node)
        return (before, listed) if keys() == before else None

    for node in plane:
        wanted, listed = until(lambda node=node: look(node), SECONDS, "the set of keys is stable")
        expect(listed == wanted, f"the mount of {node.name} and the keys differ: {sorted(listed ^ wanted)}")


def _wait_compaction(plane):
    """Until the API server has compacted the current revision away."""
    path = f"{CORE}/secrets?limit=1&resourceVersionMatch=Exact&resourceVersion={_listed(plane, 'secrets', 'none')[1]}"
    plane.ask("GET", path)
    until(lambda: plane.send("GET", path)[0] == EXPIRED, SECONDS, "the API server compacts")


def _expect_findings(plane, *names):
    """A busy machine causes findings too, but those end."""
    found = set()

    def is_as_expected():
        now = {finding["name"] for node in plane for finding in health(node)["findings"]}
        if now != found:
            print(f"     findings: {sorted(now)}")
        found.clear()
        found.update(now)
        return now == set(names)
    until(is_as_expected, SECONDS, f"the findings are {names}")


def pods_are_scheduled(plane):
    room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
    for name in MACHINES:
        plane.ask("POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": {
            "capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}})
    _expect_scheduled(plane, "first")
    _expect_mounts_list_the_keys(plane)


@after(pods_are_scheduled)
def nothing_is_lost_in_compactions(plane):
    with _writing(plane, "compactions") as wait_progress:
        _wait_compaction(plane)
        wait_progress()


@after(pods_are_scheduled)
def nothing_is_lost_when_leaders_are_killed(plane):
    """Each member is the leader once. So each watch loses its connection, whichever member serves it."""
    with _writing(plane, "kills") as wait_progress:
        for node in plane:
            if plane.leader() is not node:
                node.etcfs("leader", "move", node.name)
            node.kill()
            node.clean()
            wait_progress()
            node.ensure_running()
            wait_progress()


@after(pods_are_scheduled)
def nothing_is_lost_in_reloads(plane):
    with _writing(plane, "reloads") as wait_progress:
        for node in plane.nodes * ROUNDS:
            plane.reload(node)
            wait_progress()


@after(pods_are_scheduled)
def the_default_settings_leave_no_warning(plane):
    _wait_compaction(plane)
    plane.follow("Backups", nodes=[plane[1]])
    _expect_findings(plane)


@after(the_default_settings_leave_no_warning)
def the_api_server_lists_again_after_a_restore(plane):
    def cached():
        """At resourceVersion 0, the API server answers from its cache, however old that is."""
        status, text = plane.send("GET", f"{CORE}/configmaps?labelSelector=test%3Dbackup&resourceVersion=0")
        return status == 200 and [item["metadata"]["name"] for item in json.loads(text)["items"]]

    first, *others = plane
    plane.ask("POST", f"{CORE}/configmaps", _object("before", "backup"))
    (plane.folder / "etcfs.backup").unlink()
    plane.follow("Backups", nodes=[first])
    plane.ask("POST", f"{CORE}/configmaps", _object("later", "backup"))
    plane.ask("DELETE", f"{CORE}/configmaps/before")
    until(lambda: cached() == ["later"], SECONDS, "the cache has the changes after the backup")
    plane.kill_all()
    for node in plane:
        node.clean()
        node.forget()
    first.options.update(restore=plane.folder / "etcfs.backup", initial_cluster=first.peer)
    first.ensure_running()
    for node in others:
        node.options.update(initial_cluster=None, join=first.peer_url, listen_peer_urls=node.peer_url)
        node.ensure_running()
    plane.wait_voters(*plane)
    until(lambda: cached() == ["before"], SECONDS, "the cache has the state of the backup")
    until(plane.is_ready, SECONDS, "the API server is ready")
    with _writing(plane, "restored"):
        pass


@after(the_default_settings_leave_no_warning)
def the_control_plane_does_not_shorten_the_history(plane):
    """Its revisions would exceed this limit if they counted, because each would count as at least 512 bytes."""
    for node in plane:
        append(node.folder / "conf", f"history-bytes = 64KiB\nauto-compaction-retention = 20s\n{DEFAULT_HISTORY}")
        plane.reload(node)
    save(plane[1] / "motd", "old")
    old = plane[1].status()["revision"]
    save(plane[1] / "motd", "new")
    plane.ask("POST", f"{CORE}/configmaps", _object("busy", "history"))
    for number in range(200):
        last = plane.ask("PUT", f"{CORE}/configmaps/busy", _object("busy", "history", str(number)))
    logged = f'"revision":{last["metadata"]["resourceVersion"]},'
    until(lambda: logged not in plane[1].etcfs("log", "--json", "/registry/configmaps/default/busy", status=None),
          SECONDS, "the changes of the object are forgotten")
    for node in plane:
        expect(node.status()["history"]["limit"] == "age" and load(node / f".etcfs/at/{old}/motd") == "old",
               f"{node.name} still has the old file: {node.status()['history']}")
    plane[1].etcfs("backup", plane.folder / "another.backup")
    _expect_findings(plane)
    _expect_scheduled(plane, "history")
    expect_all_run([GUIDE], {})


if __name__ == "__main__":
    run(ControlPlane(), pods_are_scheduled, nothing_is_lost_in_compactions, nothing_is_lost_when_leaders_are_killed,
        nothing_is_lost_in_reloads, the_default_settings_leave_no_warning, the_api_server_lists_again_after_a_restore,
        the_control_plane_does_not_shorten_the_history,
        needs=["etcdctl", "ip", "nsenter", "openssl"], prepare=control_plane.prepare, seconds=1500)
