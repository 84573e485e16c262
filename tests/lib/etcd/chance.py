# SPDX-License-Identifier: Apache-2.0
"""Random requests on few keys, so that they overlap, with the edges of ranges and revisions, and with faults.

Each draw is one step of the transcript, and has dice of its own. So a wrong answer does not shift the later steps.
"""

import contextlib
import random

from lib.debian import grpc
from lib.etcd.chance_differences import FILTERS, INTENDED, TARGETS, drop_values, for_etcd
from lib.etcd.chance_watches import Watches
from lib.etcd.marks import fresh
from lib.etcd.requests_of_txn import compare, get, put, txn
from lib.etcd.wire import error_text, show
from lib.harness import Failure

DRAWS = 500
# At most 12 keys: for more, Go's sort is not stable, and etcd returns equal values in any order.
KEYS = ("a", "b", "c", "ab", "b\0", "\0", "aa", "/d", "/d/", "/d/e", "/d/e/f")
ENDS = ("", "", "\0", "\0", "b", "c", "e", "a", "aa", "\0\0", "/d0", "/d/e0")
WIDE = (("\0", "\0"), ("a", "c"), ("/", "0"), ("/d/", "/d0"))
VALUES = ("", "1", "2", "xyz")
LEASES, NO_LEASE = (7, 8, -3), 9
TTL_MAX = 9_000_000_000
RESULTS = ("EQUAL", "GREATER", "LESS", "NOT_EQUAL")
NO_SUCH = 9  # in any enumeration
STREAMS_MAX = 3
TXN_OPS_MAX = 11  # of both servers: so low that nested transactions reach it
OPTIONS = {"max_txn_ops": TXN_OPS_MAX}


def options_of_etcd(intended=INTENDED):
    return for_etcd(intended, "options", OPTIONS)[1]


def case_of(seed, intended=INTENDED):
    @fresh
    def case(server):
        Chance(server, seed, intended).run()
    case.__name__ = f"seed_{seed}"
    return case


class Chance:
    """The requests of one seed, for a new server. Two servers get the same ones as long as their answers agree."""

    def __init__(self, server, seed, intended):
        self._server, self._seed, self._dice = server, seed, None
        self._is_etcd = server.server.name == "etcd"
        self._intended = intended if self._is_etcd else ()
        self._now, self._compacted = server.base, 0
        self._streams = []
        self._care = 1  # of a draw: the lower, the more faults
        self._learners, self._removed, self._added_urls = [], [], []
        server.places.update({port: f"SPARE {number}" for number, port in enumerate(server.server.spare_ports)})

    def run(self):
        everything = Watches(self._server, self._correct)
        everything.create({"key": "\0", "range_end": "\0", "prev_kv": True})
        self._streams.append(everything)
        for lease in LEASES:
            self._server.grant(lease=lease)
        kinds = {self._ask_range: 20, self._ask_stream: 8, self._ask_put: 18, self._ask_delete: 5, self._ask_txn: 24,
                 self._ask_faults: 4, self._ask_compact: 3, self._ask_watches: 6, self._ask_grant: 4,
                 self._ask_revoke: 2, self._ask_time: 2,
                 self._ask_leases: 1, self._ask_members: 6, self._ask_health: .3}
        for draw in range(DRAWS):
            self._dice = random.Random(f"{self._seed}.{draw}")
            self._care = self._one((1, 1, 1, .1))
            ask = self._dice.choices(list(kinds), list(kinds.values()))[0]
            self._step(ask)
            if ask in (self._ask_put, self._ask_delete, self._ask_txn, self._ask_revoke):
                self._now = self._server.revision()
        self._step(lambda: [stream.close(self._now) for stream in self._streams])

    def _step(self, ask):
        """Makes one step of all that `ask` records."""
        steps, before = self._server.steps, len(self._server.steps)
        ask()
        labels, answers = zip(*steps[before:])
        steps[before:] = [("; ".join(labels), list(answers))]

    def _correct(self, message):
        return for_etcd(self._intended, "events", message)[1]

    # ---- dice ----

    def _is(self, probability):
        return self._dice.random() < probability

    def _errs(self, probability):
        return self._is(probability / self._care)

    def _one(self, choices):
        return self._dice.choice(choices)

    def _perhaps(self, **fields):
        """Some of the fields. Each has a probability and a value, or a function that chooses it."""
        return {name: value() if callable(value) else value
                for name, (probability, value) in fields.items() if self._is(probability)}

    def _key(self):
        return "" if self._errs(.001) else self._one(KEYS)

    def _span(self, key):
        """Half of the ranges are wide, so that limits and orders matter."""
        key, end = self._one(WIDE) if self._is(.5) else (key, self._one(ENDS))
        return {"key": key, "range_end": end}

    def _revision(self):
        """Mostly one that can be read, and often at an edge."""
        oldest = max(self._compacted, 1)
        if self._errs(.08):
            return self._one((oldest - 1, oldest - 1, self._now + 1, self._now + 2, -1, -5))
        return self._one((oldest, self._now, self._dice.randint(oldest, self._now)))

    def _lease(self):
        return NO_LEASE if self._errs(.08) else self._one(LEASES)

    # ---- keys ----

    def _ask(self, method, fields):
        """Records the answer, and returns whether it is no error. The pieces of a stream count as one answer."""
        asked, sent = for_etcd(self._intended, method, fields)
        channel, wire = self._server.channel, self._server.wire
        request = wire.make(wire.method(asked).input_type, sent)
        self._server.prepare(asked)
        try:
            answer = (_joined(channel.server_stream(asked, request)) if asked == "KV.RangeStream"
                      else show(channel.unary(asked, request)))
        except grpc.RpcError as error:
            self._server.record(f"{method} {fields}", error_text(error))
            return False
        if self._is_etcd:
            drop_values(fields, answer)
        self._server.record(f"{method} {fields}", answer)
        return True

    def _ask_range(self):
        self._ask("KV.Range", self._range())

    def _ask_stream(self):
        self._ask("KV.RangeStream", self._range())

    def _ask_put(self):
        self._ask("KV.Put", self._put())

    def _ask_delete(self):
        self._ask("KV.DeleteRange", self._delete())

    def _ask_txn(self):
        self._ask("KV.Txn", self._txn())

    def _ask_faults(self):
        """A well-formed transaction whose operations all fail, each for its own reason."""
        ops = [put("no key", ignore_value=True), put("a", lease=NO_LEASE), get("a", revision=self._now + 1),
               put("neither", ignore_value=True, lease=NO_LEASE), put("none", ignore_lease=True)]
        ops += [get("a", revision=1)] if self._compacted > 1 else []
        self._ask("KV.Txn", {"success": [txn(success=[op]) if self._is(.3) else op
                                         for op in self._dice.sample(ops, 3)]})

    def _ask_compact(self):
        for stream in self._streams:  # etcd looks up `prev_kv` when it sends the event
            stream.catch_up(self._now)
        fields = {"revision": self._revision(), **self._perhaps(physical=(.3, True))}
        if self._ask("KV.Compact", fields):
            self._compacted = fields["revision"]

    def _range(self):
        fields = self._perhaps(
            limit=(.35, lambda: self._one((1, 2, 3, -1, 100))), revision=(.3, self._revision),
            sort_order=(.3, lambda: self._one(("ASCEND", "DESCEND"))), sort_target=(.4, lambda: self._one(TARGETS)),
            count_only=(.1, True), keys_only=(.15, True), serializable=(.15, True),
            **dict.fromkeys(FILTERS, (.06, lambda: self._one((self._dice.randint(1, self._now), self._now, -1)))))
        if self._errs(.001):
            fields[self._one(("sort_order", "sort_target"))] = NO_SUCH
        return {**self._span(self._key()), **fields}

    def _put(self):
        fields = self._perhaps(value=(.9, lambda: self._one(VALUES)), lease=(.25, self._lease), prev_kv=(.3, True))
        for flag, name in (("ignore_value", "value"), ("ignore_lease", "lease")):
            if self._errs(.05):
                fields[flag] = True
                if not self._is(.05):
                    fields.pop(name, None)
        return {"key": self._key(), **fields}

    def _delete(self):
        return {"key": self._key(), **self._perhaps(range_end=(.3, lambda: self._one(ENDS)), prev_kv=(.5, True))}

    def _compare(self):
        value = self._one((
            {"version": self._dice.randint(0, 4)}, {"create_revision": self._one((0, self._revision()))},
            {"mod_revision": self._one((0, self._revision()))}, {"value": self._one(VALUES)},
            {"lease": self._one((0, *LEASES))}))
        odd = self._perhaps(target=(.03, lambda: self._one((*range(5), NO_SUCH))), result=(.02, NO_SUCH))
        return compare(self._key(), self._one(RESULTS), **value,
                       **self._perhaps(range_end=(.2, lambda: self._one(ENDS)))) | odd

    def _txn(self, depth=0):
        return {"compare": [self._compare() for _ in range(self._dice.randint(0, 2))],
                "success": self._ops(depth), "failure": self._ops(depth)}

    def _ops(self, depth):
        return [self._op(depth) for _ in range(self._dice.randint(0, 4))]

    def _op(self, depth):
        kind = self._dice.random()
        if self._errs(.001):
            return {}
        if kind < .35:
            return {"request_put": self._put()}
        if kind < .47:
            return {"request_delete_range": self._delete()}
        if kind < .62 and depth < 2:
            return {"request_txn": self._txn(depth + 1)}
        return {"request_range": self._range()}

    # ---- watches ----

    def _ask_watches(self):
        """Opens a stream, which stays open during the next requests."""
        stream, wanted = Watches(self._server, self._correct), [self._watch() for _ in range(self._dice.randint(1, 3))]
        lost = [fields for fields in wanted if 0 < fields.get("start_revision", 0) < self._compacted]
        if lost:  # alone, because etcd sends no progress notice to a stream that has had such a watch
            stream.create(lost[0])
            stream.expect_end()
            return
        for fields in wanted:
            stream.create(fields)
        if any(0 < fields.get("start_revision", 0) <= self._now for fields in wanted):
            stream.catch_up(self._now)
        self._streams.append(stream)
        if len(self._streams) > STREAMS_MAX:
            self._streams.pop(1).close(self._now)

    def _watch(self):
        return {**self._span(self._one((*KEYS, ""))), **self._perhaps(
            start_revision=(.7, self._revision), prev_kv=(.6, True), fragment=(.2, True),
            watch_id=(.3, lambda: self._one((1, 2, -7))),
            filters=(.25, lambda: self._dice.sample(("NOPUT", "NODELETE", NO_SUCH), self._dice.randint(1, 2))))}

    # ---- leases and health ----

    def _ask_grant(self):
        if self._is(.8):
            self._server.grant(self._one((600, 1000, TTL_MAX, TTL_MAX + 1)), self._one(LEASES))
            return
        lease = self._server.grant(self._one((-1, 0, 1, 3, 600))).ID
        with contextlib.suppress(Failure):  # it may have expired
            self._server.ask("Lease.LeaseRevoke", ID=lease)

    def _ask_revoke(self):
        self._ask("Lease.LeaseRevoke", {"ID": self._one((self._lease(), self._lease(), 0))})

    def _ask_time(self):
        """After a keep-alive, the time that is left does not depend on how long the earlier requests took."""
        lease = self._lease()
        stream = self._server.stream("Lease.LeaseKeepAlive")
        stream.send(ID=lease).take()
        stream.cancel_call()
        self._ask("Lease.LeaseTimeToLive", {"ID": lease, **self._perhaps(keys=(.7, True))})

    def _ask_leases(self):
        """Both servers list them by the time that is left, so the order depends on the clock."""
        answer = show(self._server.ask("Lease.LeaseLeases"))
        answer.get("leases", []).sort(key=str)
        self._server.record("Lease.LeaseLeases", answer)

    def _ask_health(self):
        self._ask("Health.List", {})

    # ---- members ----

    def _ask_members(self):
        """New members never start. So they are learners: a voter would cost etcd its quorum."""
        self._one((self._add_member, self._add_member, self._remove_member, self._update_member,
                   lambda: self._ask("Cluster.MemberPromote", {"ID": self._member()}),
                   lambda: self._ask("Cluster.MemberList", self._perhaps(linearizable=(.5, True)))))()

    def _member(self):
        if self._learners and self._is(.7):
            return self._one(self._learners)
        return self._one((self._server.own_id, 0, 4711, *self._removed[-1:]))

    def _peer_urls(self):
        ports = self._dice.sample(self._server.server.spare_ports, self._one((1, 1, 2)))
        return [self._server.server.peer_url] if self._is(.1) else [f"http://127.0.0.1:{port}" for port in ports]

    def _add_member(self):
        urls = sorted(self._peer_urls())  # etcd sorts them
        if self._is(.15):
            urls = self._one(([], [""], [urls[0].replace("http", "ftp")], [*urls, f"{urls[0]}/path"]))
        elif urls in self._added_urls:  # within one second, etcd would give them the same id again
            self._ask("Cluster.MemberList", {})
            return
        answer = self._server.call("Cluster.MemberAdd", peerURLs=urls, isLearner=True)
        if answer:
            self._learners.append(answer.member.ID)
            self._added_urls.append(urls)
            self._server.names[answer.member.ID] = f"learner {len(self._added_urls)}"

    def _remove_member(self):
        member = self._member()
        if self._ask("Cluster.MemberRemove", {"ID": member}) and member in self._learners:
            self._learners.remove(member)
            self._removed.append(member)

    def _update_member(self):
        """Only with valid URLs, because etcd does not check them here. The server itself keeps its address."""
        member = self._member()
        urls = [self._server.server.peer_url] if member == self._server.own_id else self._peer_urls()
        self._ask("Cluster.MemberUpdate", {"ID": member, "peerURLs": urls})


def _joined(pieces):
    """The pieces of a RangeStream as one answer. Only the last one may have more than records."""
    *first, last = [show(piece.range_response) for piece in pieces]
    records = [record for piece in (*first, last) for record in piece.pop("kvs", [])]
    return {**last, **({"kvs": records} if records else {}), **({"earlier pieces": first} if any(first) else {})}
