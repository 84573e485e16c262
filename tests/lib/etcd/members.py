# SPDX-License-Identifier: Apache-2.0
"""Clusters of three members, of Debian's etcd and of etcfsd. They replace the single servers of suite.Pair."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import Ports
from lib.etcd.client import Client
from lib.etcd.servers import Etcd, Etcfsd
from lib.etcd.wire import Wire
from lib.harness import Failure, until

FIRST, JOINS = ("n1", "n2", "n3"), "n4"
WAIT_SECONDS = 30
AGREE_SECONDS = 3


class Members:
    """One cluster: `c.n1` is a client of the member n1. All members write one transcript."""

    def __init__(self, kind, wire):
        self.ports, self.wire = Ports(), wire
        self.servers = {name: kind(self.ports, name=name) for name in (*FIRST, JOINS)}
        self.clients, self.ids, self.steps = {}, {}, []

    def __iter__(self):
        return iter(self.clients[name] for name in FIRST)

    def __getattr__(self, name):
        if name not in self.__dict__.get("clients", {}):
            raise AttributeError(name)
        return self.clients[name]

    @property
    def endpoints(self):
        return ",".join(self.servers[name].target for name in FIRST)

    @property
    def founders(self):
        return [self.servers[name] for name in FIRST]

    def begin(self):
        self.end()
        for server in self.founders:
            server.found(self.founders)
            server.begin()
        for name in FIRST:
            self.servers[name].wait_ready()
            self._meet(name)
        self.lead("n1")

    def _meet(self, name):
        self.clients[name] = Client(self.servers[name], self.wire)
        self.ids[name] = self.clients[name].own_id
        names = {self.clients["n1"].ask("Maintenance.Status").header.cluster_id: "the cluster",
                 **{number: known for known, number in self.ids.items()}}
        places = {port: f"{use} of {server.options['name']}" for server in self.servers.values()
                  for port, use in ((server.port, "CLIENT"), (server.peer_port, "PEER"))}
        for client in self.clients.values():
            client.names, client.places, client.steps, client.base = dict(names), places, self.steps, self.n1.base

    def lead(self, name):
        """Makes the member the leader."""
        def leads():
            leader = self.clients[name].ask("Maintenance.Status").leader
            if leader == self.ids[name]:
                return True
            known = next((one for one, number in self.ids.items() if number == leader), None)
            if known is not None:
                self._try(known, "Maintenance.MoveLeader", targetID=self.ids[name])
            return False

        until(leads, WAIT_SECONDS, f"{name} leads")

    def _try(self, name, method, **fields):
        with contextlib.suppress(Failure):
            self.clients[name].ask(method, **fields)

    def join(self, name):
        """Starts a member that has been added before."""
        self.servers[name].join(self.founders)
        self.servers[name].begin()
        until(lambda: self._is_met(name), WAIT_SECONDS, f"{name} answers")

    def _is_met(self, name):
        try:
            self._meet(name)
        except Failure:
            return False
        return True

    def run(self, case):
        self.lead("n1")
        self.steps = []
        for client in self.clients.values():
            client.begin()
            client.steps, client.base = self.steps, self.n1.base
        try:
            case(self)
        finally:
            for client in self.clients.values():
                client.finish()
        return self.steps

    def empty(self, revision):
        self.n1.empty(revision)
        self.catch_up()

    def agrees(self):
        """Whether all members have the same revision. After some refused transactions, etcd's never do (18667)."""
        with contextlib.suppress(Failure):
            self.catch_up(AGREE_SECONDS)
            return True
        return False

    def catch_up(self, seconds=WAIT_SECONDS):
        """Waits until every member, asked alone, has the revision of n1."""
        newest = self.n1.revision()
        for client in self.clients.values():
            until(lambda client=client: client.revision_here() == newest, seconds,
                  f"{client.server.options['name']} of {client.server.name} has revision {newest}")

    def until_all_list(self, voters, learners, among=None):
        """Waits until every member has applied a change of members. etcd answers when the one that was asked has."""
        def lists(client):
            with contextlib.suppress(Failure):  # a learner of etcd refuses the call
                kinds = [member.isLearner for member in client.ask("Cluster.MemberList").members]
                return (kinds.count(False), kinds.count(True)) == (voters, learners)
            return False

        for client in among or self.clients.values():
            until(lambda client=client: lists(client), WAIT_SECONDS,
                  f"{client.server.options['name']} of {client.server.name} lists {voters} voters, {learners} learners")

    def end(self):
        for client in self.clients.values():
            client.close()
        self.clients, self.ids = {}, {}
        for server in self.servers.values():
            server.end()

    def log_tail(self):
        return "\n".join(self.servers[name].log_tail() for name in FIRST)


class Clusters:
    """Both clusters, with the interface of suite.Pair."""

    def __init__(self):
        wire = Wire()
        self.sides, self._both = (Members(Etcd, wire), Members(Etcfsd, wire)), ThreadPoolExecutor(2)
        self.is_spoilt = False

    def __enter__(self):
        self.renew()
        return self

    def __exit__(self, kind, *_):
        for side in self.sides:
            if kind is not None:
                print(side.log_tail())
            side.end()

    def kill_all(self):
        for side in self.sides:
            for server in side.servers.values():
                server.kill()

    def both(self, action):
        return list(self._both.map(action, self.sides))

    def renew(self):
        self.both(lambda side: side.begin())

    def run(self, case):
        etcd, _ = self.sides
        if self.is_spoilt or not etcd.agrees():
            self.renew()
        self.is_spoilt = hasattr(case, "spoils")
        newest = max(self.both(lambda side: side.n1.revision())) + 1
        self.both(lambda side: side.empty(newest))
        return self.both(lambda side: side.run(case))
