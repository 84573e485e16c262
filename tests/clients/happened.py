# SPDX-License-Identifier: Apache-2.0
"""The events of each revision. Keys and their order come from the change log, values from ranges at past revisions.

The two are compared with each other, with a replay (versions, previous values), and with the answers that writers
got.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from lib.harness import expect

EVERYTHING = {"key": b"\0", "range_end": b"\0"}
RANGES_AT_ONCE = 4
LOG_LINES = 100000


@dataclass(frozen=True)
class Record:
    mod_revision: int
    create_revision: int
    version: int
    value: bytes


@dataclass(frozen=True)
class Event:
    revision: int
    kind: str  # PUT or DELETE
    key: bytes
    record: Record = None  # Of a PUT.
    prev: Record = None

    def __str__(self):
        return f"{self.kind} {self.key.decode()} at {self.revision}"


def record_of(kv):
    return Record(kv.mod_revision, kv.create_revision, kv.version, kv.value)


class Happened:
    def __init__(self, ask):
        """ask(node, method, fields) returns the answer of a unary call."""
        self._ask, self.newest, self.revisions, self._state = ask, 1, {}, {}

    def gather(self, node):
        """Adds all changes up to the newest revision of the node. They are kept here when the node compacts them."""
        changes = [change for change in self._log(node) if change[0] > self.newest]
        with ThreadPoolExecutor(RANGES_AT_ONCE) as pool:
            puts = pool.map(lambda change: self._puts(node, change[0]), changes)
            for (revision, events), records in zip(changes, puts):
                self._skip_own(node, revision)
                self._replay(revision, events, records)

    def _skip_own(self, node, until):
        """The log leaves out etcfs's own records, such as the mark of a mount. Clients must see no change there."""
        for revision in range(self.newest + 1, until):
            keys = {kv.key for kv in self._ask(node, "KV.Range", {**EVERYTHING, "revision": revision}).kvs}
            expect(not self._puts(node, revision) and keys == set(self._state), f"the log lacks revision {revision}")
            self.newest = revision

    def _log(self, node):
        """[(revision, [(kind, key)])], the oldest first."""
        lines = node.etcfs("--json", "log", "--limit", LOG_LINES).splitlines()
        changes = [json.loads(line) for line in reversed(lines)]
        return [(change["revision"], [(event["type"].upper(), event["record"]["key"].encode())
                                      for event in change["events"]]) for change in changes]

    def _puts(self, node, revision):
        found = self._ask(node, "KV.Range", {**EVERYTHING, "revision": revision, "min_mod_revision": revision})
        return {kv.key: record_of(kv) for kv in found.kvs}

    def _replay(self, revision, events, records):
        expect(revision == self.newest + 1, f"the change log has revision {revision} after {self.newest}")
        events = list(self._as_etcd(events, records))
        put = {key for kind, key in events if kind == "PUT"}
        expect(put == set(records), f"revision {revision}: the log and a range differ in puts: {put ^ set(records)}")
        told = []
        for kind, key in events:
            before, record = self._state.pop(key, None), records.get(key) if kind == "PUT" else None
            if kind == "DELETE":
                expect(before is not None, f"DELETE {key} at {revision}: the key must have existed")
            else:
                self._state[key] = record
                self._expect_follows(key, record, before)
            told.append(Event(revision, kind, key, record, before))
        self.newest, self.revisions[revision] = revision, told

    def _as_etcd(self, events, records):
        """The log also has folders, which are no keys. An older key becomes one when the cluster's version rises."""
        for kind, key in events:
            if not key.endswith(b"/") or key in records:
                yield kind, key
            elif key in self._state:
                yield "DELETE", key

    @staticmethod
    def _expect_follows(key, record, before):
        create = before.create_revision if before else record.mod_revision
        version = before.version + 1 if before else 1
        expect((record.create_revision, record.version) == (create, version), f"{key}: {record} cannot follow {before}")

    def expect_ends_in(self, node):
        """The replay of all changes gives the current keys."""
        found = {kv.key: record_of(kv) for kv in self._ask(node, "KV.Range", EVERYTHING).kvs}
        differ = [key for key in {*found, *self._state} if found.get(key) != self._state.get(key)]
        expect(found == self._state, f"the replay must give the keys of {node.name}; these differ: {differ[:5]}")

    def expect_answered(self, answers):
        """answers: [(revision, {key: value put}, keys deleted)]. Each write was made at the revision in its answer, and
        only there."""
        for revision, puts, deletes in answers:
            events = self.revisions.get(revision, [])
            found = {event.key: event.record.value for event in events if event.kind == "PUT"}
            gone = {event.key for event in events if event.kind == "DELETE"}
            expect(found == puts, f"a client put {set(puts)} at revision {revision}; the log has {set(found)}")
            expect(gone <= deletes, f"a client deleted {deletes} at revision {revision}; the log has {gone}")
        values = [event.record.value for events in self.revisions.values() for event in events
                  if event.kind == "PUT" and event.record.value.startswith(b"unique ")]
        expect(len(values) == len(set(values)), "each put must be applied at most once")
