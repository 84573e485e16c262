# SPDX-License-Identifier: Apache-2.0
"""Requests to one or all of three members. When a case begins, n1 leads."""

import json
import time

from lib.etcd.client import SHORT_TTL
from lib.etcd.marks import spoils
from lib.harness import until

WAIT_SECONDS = 30
NOTICED_SECONDS = 6  # etcd counts a member after 5 s of connection; etcfs gives one up after 3 s of silence
LEADER_WANTED = (("hasleader", "true"),)
LEASE = 0x77


def everybody_takes_what_is_written(c):
    for member in c:
        member.put("a", member.server.options["name"])
        member.txn([{"key": "a", "target": "VERSION", "result": "GREATER", "version": 0}],
                   [{"request_put": {"key": "b"}}])
    for member in c:
        member.range("a", range_end="z")
    c.n3.delete("a")
    for member in c:
        member.range("a")


def everybody_reads_the_past(c):
    for value in "123":
        c.n2.put("a", value)
    c.n3.compact(c.n3.at(2), physical=True)
    for member in c:
        member.range("a")
        for distance in (1, 2, 9):
            member.range("a", revision=member.at(distance))


def everybody_is_told(c):
    told = [member.watch() for member in c]
    for stream in told:
        stream.created("a", range_end="c", prev_kv=True)
    c.n2.put("a", "1")
    c.n3.txn([], [{"request_put": {"key": "a", "value": "2"}}, {"request_put": {"key": "b"}}])
    c.n1.delete("a")
    for stream in told:
        stream.events(4)
    c.n2.watch().created("a", start_revision=c.n2.at(1))


def leases_belong_to_all(c):
    c.n2.grant(600, LEASE)
    c.n3.put("a", "1", lease=LEASE)
    for member in c:
        member.range("a")  # a keep-alive has the revision that the member knows: now it is that of the put
        member.stream("Lease.LeaseKeepAlive").send(ID=LEASE).take()
        member.call("Lease.LeaseTimeToLive", ID=LEASE, keys=True)
        member.call("Lease.LeaseTimeToLive", ID=1)
        member.call("Lease.LeaseLeases")
    c.n3.call("Lease.LeaseRevoke", ID=LEASE)
    for member in c:
        member.range("a")
        member.call("Lease.LeaseRevoke", ID=LEASE)


def the_end_of_a_lease_is_told_to_all(c):
    told = [member.watch() for member in c]
    for stream in told:
        stream.created("a")
    c.n3.grant(SHORT_TTL, LEASE)
    c.n2.put("a", "1", lease=LEASE)
    for stream in told:
        stream.events(2)


def a_lock_is_one_for_all(c):
    for member, lease in zip(c, (1, 2, 3)):
        member.grant(600, lease)
    held = c.n2.call("Lock.Lock", name="l", lease=1)
    waits = [c.n3.later("Lock.Lock", name="l", lease=2), c.n1.later("Lock.Lock", name="l", lease=3)]
    c.n3.until_keys("l/", 3)
    waits[0].is_waiting()
    c.n3.call("Lock.Unlock", key=held.key)
    for lease in (2, 3):
        until(lambda: c.n1.ask("KV.Range", key="l/", range_end="l0").count == 4 - lease, WAIT_SECONDS, "a key is gone")
        c.n2.call("Lease.LeaseRevoke", ID=lease)


def an_election_is_one_for_all(c):
    c.n1.grant(600, 1)
    c.n2.grant(600, 2)
    first = c.n1.call("Election.Campaign", name="e", lease=1, value="one")
    second = c.n2.later("Election.Campaign", name="e", lease=2, value="two")
    c.n3.until_keys("e/", 2)
    c.n3.call("Election.Leader", name="e")
    c.n3.call("Election.Resign", leader={"name": first.leader.name, "key": first.leader.key, "rev": first.leader.rev,
                                         "lease": first.leader.lease})
    second.take()
    c.n1.call("Election.Leader", name="e")


def leadership_is_moved(c):
    c.n2.call("Maintenance.MoveLeader", targetID=c.ids["n3"])
    c.n1.call("Maintenance.MoveLeader", targetID=0x4711)
    c.n1.call("Maintenance.MoveLeader", targetID=c.ids["n1"])
    c.n1.call("Maintenance.MoveLeader", targetID=c.ids["n3"])
    for member in c:
        until(lambda member=member: member.ask("Maintenance.Status").leader == c.ids["n3"], WAIT_SECONDS,
              "the member knows the new leader")
        member.put("a", "1")
    c.n2.etcdctl("move-leader", f"{c.ids['n1']:x}")
    c.n2.etcdctl("move-leader", f"{c.ids['n1']:x}", ETCDCTL_ENDPOINTS=c.endpoints)
    c.n1.put("a", "2")


def _asked_of_all(c, *words):
    """The answers of etcdctl about each member, ordered by the members' names."""
    said = json.loads(c.n2.run_etcdctl(*words, "-w", "json", ETCDCTL_ENDPOINTS=c.endpoints).stdout)
    return sorted(said, key=lambda one: one.get("Endpoint", one.get("endpoint"))[-5:])


def operators_see_all(c):
    c.n2.put("a", "1")
    said = c.n2.run_etcdctl("member", "list").stdout.decode()
    c.n2.record("etcdctl member list", sorted(line.split(", ", 1)[1] for line in said.splitlines()))
    c.n3.call("Cluster.MemberList")
    c.n3.call("Cluster.MemberList", linearizable=True)
    for where in ((), ("--cluster",)):
        answers = _asked_of_all(c, "endpoint", "health", *where)
        c.n2.record(f"endpoint health {where}", [one["health"] for one in answers])
        c.n2.record(f"endpoint status {where}", [
            {"leader": one["Status"]["leader"], "member_id": one["Status"]["header"]["member_id"]}
            for one in _asked_of_all(c, "endpoint", "status", *where)])
        hashes = [one["HashKV"]["hash"] for one in _asked_of_all(c, "endpoint", "hashkv", *where)]
        c.n2.record(f"endpoint hashkv {where}", [len(hashes), len(set(hashes))])


def hashes_are_alike(c):
    for value in "123":
        c.n3.put("a", value)
    c.catch_up()
    for distance in (1, 2, 3):
        answers = [member.ask("Maintenance.HashKV", revision=member.at(distance)) for member in c]
        c.n1.record("number of different hashes", len({answer.hash for answer in answers}))


@spoils
def a_learner_comes(c):
    """The answers of a learner, and the conditions for its vote."""
    c.n2.call("Cluster.MemberAdd", not_yet="unhealthy cluster", peerURLs=[c.servers["n4"].peer_url], isLearner=True)
    c.until_all_list(voters=3, learners=1)
    learner = [member.ID for member in c.n2.ask("Cluster.MemberList").members if member.isLearner][0]
    c.n2.call("Cluster.MemberPromote", ID=learner)
    c.join("n4")
    c.n1.put("a", "1")
    c.catch_up()
    c.n4.range("a", serializable=True)
    c.n4.range("a")
    c.n4.delete("nothing")
    c.n4.txn([], [{"request_range": {"key": "a"}}])
    c.n4.compact(c.n1.at(1))
    c.n4.grant(600, LEASE)
    c.n4.call("Lease.LeaseLeases")
    c.n4.call("Cluster.MemberList")
    c.n4.record("n4 is a learner", c.n4.ask("Maintenance.Status").isLearner)
    c.n4.call("Maintenance.Alarm")
    c.n4.call("Maintenance.MoveLeader", targetID=c.ids["n1"])
    c.n1.call("Maintenance.MoveLeader", targetID=learner)
    c.n4.watch().create("a").take()
    c.n3.call("Cluster.MemberPromote", not_yet="in sync with leader", ID=learner)
    c.until_all_list(voters=4, learners=0)
    c.n3.call("Cluster.MemberPromote", ID=learner)
    c.n4.range("a")
    c.n4.put("a", "3")
    c.n1.call("Cluster.MemberRemove", ID=learner)
    c.until_all_list(voters=3, learners=0, among=c)
    c.n2.call("Cluster.MemberRemove", ID=learner)
    c.n2.call("Cluster.MemberList")


@spoils
def a_member_is_gone(c):
    c.servers["n3"].process.kill()
    time.sleep(NOTICED_SECONDS)
    c.n2.put("a", "1")
    c.n1.range("a")
    c.n2.call("Cluster.MemberRemove", ID=c.ids["n2"])
    c.n2.call("Cluster.MemberUpdate", ID=c.ids["n3"], peerURLs=["http://127.0.0.1:1"])
    c.n1.call("Cluster.MemberRemove", ID=c.ids["n3"])
    c.n1.call("Cluster.MemberList")


@spoils
def the_others_are_gone(c):
    """The answers of a member without a quorum. Each may take etcd's seven seconds."""
    c.n1.put("a", "1")
    told = c.n1.watch()
    told.created("a")
    wanting = c.n1.watch(LEADER_WANTED)
    wanting.created("a")
    for name in ("n2", "n3"):
        c.servers[name].process.kill()
    wanting.take()
    told.silent()
    asked = [c.n1.later(method, **fields) for method, fields in (
        ("KV.Range", {"key": "a"}), ("KV.Put", {"key": "a"}), ("KV.DeleteRange", {"key": "a"}),
        ("KV.Compact", {"revision": 1}), ("KV.Txn", {"success": [{"request_range": {"key": "a"}}]}),
        ("Lease.LeaseGrant", {"TTL": 600, "ID": LEASE}), ("Lease.LeaseTimeToLive", {"ID": LEASE}),
        ("Lease.LeaseRevoke", {"ID": LEASE}), ("Cluster.MemberList", {"linearizable": True}),
        ("Cluster.MemberRemove", {"ID": c.ids["n3"]}), ("Maintenance.MoveLeader", {"targetID": c.ids["n2"]}))]
    c.n1.range("a", serializable=True)
    c.n1.txn([], [{"request_range": {"key": "a", "serializable": True}}])
    c.n1.record("errors in its status", list(c.n1.ask("Maintenance.Status").errors))
    c.n1.ask("Maintenance.HashKV")
    c.n1.range("a", serializable=True, metadata=LEADER_WANTED)
    c.n1.watch(LEADER_WANTED).create("a").take()
    c.n1.watch().create("a", start_revision=c.n1.at(1)).take(2)
    for answer in asked:
        answer.take()
