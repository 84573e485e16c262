# SPDX-License-Identifier: Apache-2.0
"""Checks the three rules of etcfs sync. It knows the deliberate edits, and reads the machines' files and every revision
of the cluster. It never reads the state of the sync service.

 1. Only finished, deliberate edits spread. In the cluster and on each machine, a key only moves forward through its
    edits, so nothing is torn, rolled back or undeleted. A machine is excused only for what was damaged on it.
 2. A revocation reaches every machine that is reachable and writable.
 3. A path that is reported as `same` is the same. One that has differed for 30 seconds raises all three alarms.

Files and account lines go by their keys in the cluster. The value of a missing one is None."""

import collections
import json
import os
import time

from lib.faults import findings
from lib.harness import BUILDDIR, Failure, expect, spawn, until
from lib.metrics import Metrics
from lib.synced import ARRIVAL_SECONDS

APP, SUDOERS, KEYS, USERS = "/app", "/sudoers.d", "/ssh/keys", "/etcfs-users"
PATHS = {APP: "/etc/app", SUDOERS: "/etc/sudoers.d", KEYS: "/etc/ssh/keys", USERS: "--users"}
ACCOUNT_PARTS = ("passwd", "shadow", "group", "gshadow", "member:sudo")
LATE_SECONDS = 30


def account_keys(user):
    return [f"{USERS}/{user}:{part}" for part in ACCOUNT_PARTS]


def top_of(key):
    return key.rpartition("/")[0]


def _read(path):
    """Cheaper than Machine.text(), because each poll reads all files."""
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read().decode()
    except FileNotFoundError:
        return None


def snapshot(machine):
    """The names of synced users begin with `person`."""
    found = {f"{top}/{name}": _read(f"{machine.etc}{top}/{name}") for top in (APP, SUDOERS, KEYS)
             for name in os.listdir(f"{machine.etc}{top}")}
    for table in ACCOUNT_PARTS[:-1]:
        for line in machine.text(table).splitlines(keepends=True):
            name, *fields = line.strip().split(":")
            if name.startswith("person"):
                found[f"{USERS}/{name}:{table}"] = line
            elif (table, name) == ("group", "sudo"):
                found.update({f"{USERS}/{user}:member:sudo": "" for user in fields[-1].split(",") if user})
    return found


def differences(left, right):
    return {key for key in {*left, *right} if left.get(key) != right.get(key)}


class Oracle:
    def __init__(self, site, machines):
        """The first machine has the initial files."""
        self.site, self.machines, self.cluster = site, machines, {}
        self.latest = snapshot(machines[0])
        self.edits = collections.defaultdict(lambda: [None], {key: [None, text] for key, text in self.latest.items()})
        self.reached = collections.defaultdict(collections.Counter)  # by place and key: an index into its edits
        self.damaged = {machine: set() for machine in machines}

    def __enter__(self):
        path, node = self.site.folder / "revisions", self.site[1]
        with open(path, "wb") as log:
            self._watch = spawn([BUILDDIR / "etcfs", "watch", "--json", "--revision", 1, "--data-dir", node.data], log)
        self._revisions, self._rest = open(path, encoding="utf-8"), ""
        return self

    def __exit__(self, *_):
        self._watch.kill()
        self._watch.wait()
        self._revisions.close()

    def note_edit(self, machine, keys):
        found = snapshot(machine)
        for key in differences(found, self.latest) & set(keys):
            self.edits[key].append(found.get(key))
            self.latest[key] = found.get(key)

    def behind(self, machine):
        return differences(snapshot(machine), self.latest)

    # ---- rule 1 ----

    def _advance(self, place, key, value):
        edits, reached = self.edits[key], self.reached[place]
        if value not in edits[reached[key]:]:
            what = "a deletion" if value is None else "an old version" if value in edits else "an accident"
            raise Failure(f"rule 1: {what} has reached {place}: {key} is {value!r:.80}, not {edits[-1]!r:.80}")
        reached[key] = edits.index(value, reached[key])

    def check(self):
        *lines, self._rest = (self._rest + self._revisions.read()).split("\n")
        for line in lines:
            for event in (json.loads(line).get("change") or {}).get("events", []):
                key, value = event["record"]["key"], event["record"]["value"] if event["type"] == "put" else None
                if not key.endswith("/") and ":deleted:" not in key:
                    self._advance("the cluster", key, value)
                    self.cluster[key] = value
        for machine in self.machines:
            found = snapshot(machine)
            for key in {*found, *self.latest} - self.damaged[machine]:
                self._advance(machine.name, key, found.get(key))

    def _wait(self, missing, what):
        """Checks rule 1 until missing() is empty."""
        left = None

        def is_done():
            nonlocal left
            left = None
            self.check()
            left = missing()
            return not left
        try:
            until(is_done, ARRIVAL_SECONDS, what)
        except Failure as failure:
            raise Failure(f"{failure}: {sorted(left)}") if left else failure from None

    def expect_published(self, keys=None):
        self._wait(lambda: differences(self.cluster, self.latest) & set(keys or self.latest), "edits are published")

    def expect_applied(self, machine, keys=None):
        self._wait(lambda: self.behind(machine) & set(keys or self.latest), f"edits reach {machine.name}")

    def expect_durable(self, machine, in_flight):
        """After a power cut. Only changes that were still arriving may be undone."""
        lost = self.behind(machine) - self.damaged[machine] - set(in_flight)
        expect(not lost, f"rule 1: {machine.name} has lost published saves in a power cut: {sorted(lost)}")
        for key in in_flight:
            self.reached[machine.name][key] = 0

    # ---- rule 2 ----

    def expect_revoked(self, machine, keys):
        self._wait(lambda: self.behind(machine) & set(keys), f"rule 2: revocations reach {machine.name}")

    def expect_disabled(self, machine, user):
        """For an account that came back with old files: it is deleted again, or locked and expired."""
        def usable():
            line = snapshot(machine).get(f"{USERS}/{user}:shadow")
            return [line] if line and not (line.startswith(f"{user}:!") and line.split(":")[7]) else []
        self._wait(usable, f"rule 2: a deleted account is unusable on {machine.name}")

    # ---- rule 3: all edits must have been published ----

    def expect_honest(self, machine):
        same = {path["key"] for path in machine.paths().values() if path["state"] == "same"}
        hidden = [key for key in self.behind(machine) if top_of(key) in same]
        expect(not hidden, f"rule 3: {machine.name} reports `same`, but differs in {sorted(hidden)}")

    def _silent_alarms(self, machine, tops):
        silent = [f"etcfs sync status {PATHS[top]}" for top in tops if not all(
            word in machine.sh(f"etcfs sync status {PATHS[top]} || echo exit=$?") for word in ("behind", "exit=1"))]
        if not any(machine.node.name in findings(self.site[1], name) for name in ("sync_behind", "held_files")):
            silent.append("etcfs health")
        if Metrics(machine.node).value("etcfs_sync_behind_seconds") < LATE_SECONDS:
            silent.append("the metric")
        return silent

    def expect_alarms(self):
        """Lets the present differences age. Returns the machines that stayed behind."""
        late, due = {machine: self.behind(machine) for machine in self.machines}, time.monotonic() + LATE_SECONDS
        while time.monotonic() < due:
            time.sleep(0.5)
            self.check()
            late = {machine: left for machine, keys in late.items() if (left := keys & self.behind(machine))}
        for machine, keys in late.items():
            self._wait(lambda: self._silent_alarms(machine, set(map(top_of, keys))),
                       f"rule 3: {machine.name} has differed for {LATE_SECONDS} s, but these are silent")
        return list(late)

    def expect_no_alarm(self):
        self._wait(lambda: findings(self.site[1], "sync_behind"), "rule 3: the alarms end")
