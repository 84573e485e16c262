#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Debian's python3-etcd3 runs transactions, watches, leases and locks on three nodes, while their leader is killed."""

import hashlib
import io
import itertools
import random
import threading

from lib.cluster import Cluster
from lib.debian import etcd3
from lib.etcd.client import SHORT_TTL
from lib.harness import Worker, expect, load, scaled, until
from lib.runner import run

CALL_SECONDS = 10
WAIT_SECONDS = 30
ACCOUNTS, MONEY, TRANSFERS = 6, 100, 200
COUNTS = 20  # For each client of the lock.
EVENTS = 100
FAILURES = (etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError,
            etcd3.exceptions.InternalServerError)


def client_of(node):
    return etcd3.client(host="127.0.0.1", port=node.client_port, timeout=scaled(CALL_SECONDS))


def keys_are_put_found_and_deleted(cluster):
    first, second, third = map(client_of, cluster)
    for number in range(20):
        first.put(f"/py/{number:02}", f"value {number}")
    value, about = second.get("/py/07")
    expect((value, about.key, about.version) == (b"value 7", b"/py/07", 1),
           f"another node must have the key: {value} {about}")
    expect(third.get("/py/none") == (None, None), "a missing key is not found")
    found = [about.key.decode() for _, about in third.get_prefix("/py/", sort_order="descend")]
    expect(found == [f"/py/{number:02}" for number in reversed(range(20))],
           f"keys must be in descending order: {found}")
    found = [value for value, _ in second.get_range("/py/03", "/py/06")]
    expect(found == [b"value 3", b"value 4", b"value 5"], f"a range must exclude its end: {found}")
    expect(first.put("/py/07", "new", prev_kv=True).prev_kv.value == b"value 7", "a put returns the previous value")
    expect(second.delete("/py/07") and not third.delete("/py/07"), "a delete returns whether the key existed")
    expect(first.put_if_not_exists("/py/07", "1") and not second.put_if_not_exists("/py/07", "2"),
           "only the first client creates the key")
    expect(third.replace("/py/07", "1", "3") and not first.replace("/py/07", "1", "4"),
           "only a client that knows the value replaces it")
    expect(load(cluster[2] / "py/07") == "3", "the mount has the key as a file")
    expect(second.delete_prefix("/py/").deleted == 20, "one request deletes all keys")
    expect(list(third.get_all()) == [], "no key is left")


def transactions_keep_the_sum(cluster):
    """Clients at all nodes move money between accounts, while the leader is killed. The sum stays the same."""
    client = client_of(cluster[1])
    for number in range(ACCOUNTS):
        client.put(f"/bank/{number}", str(MONEY))
    moved = itertools.count()
    progress = [0]

    def transfer():
        client = client_of(random.choice(cluster.nodes))
        try:
            while progress[0] < TRANSFERS:
                if _transfer(client):
                    progress[0] = next(moved) + 1
        except FAILURES:
            pass  # The transaction may have been applied; the sum is the same.
        finally:
            client.close()
    workers = [Worker(transfer) for _ in range(4)]
    until(lambda: progress[0] > TRANSFERS // 4, WAIT_SECONDS, "clients move money")
    leader = cluster.leader()
    leader.kill()
    leader.start().wait_ready()
    until(lambda: progress[0] >= TRANSFERS, WAIT_SECONDS, "clients move money under the new leader")
    for worker in workers:
        worker.stop()
    for node in cluster:
        sums = [int(value) for value, _ in client_of(node).get_prefix("/bank/")]
        expect(sum(sums) == ACCOUNTS * MONEY and len(sums) == ACCOUNTS,
               f"{node.name}: the sum must be the same: {sums}")


def _transfer(client):
    source, target = (f"/bank/{number}" for number in random.sample(range(ACCOUNTS), 2))
    (have, about), (other, about_other) = client.get(source), client.get(target)
    if int(have) == 0:
        return False
    on = client.transactions
    done, _ = client.transaction(
        compare=[on.mod(source) == about.mod_revision, on.value(target) == other,
                 on.version(target) == about_other.version],
        success=[on.put(source, str(int(have) - 1)), on.put(target, str(int(other) + 1))],
        failure=[on.get(source)])
    return done


def watches_tell_every_change(cluster):
    told, others = [], []
    watching, writing = client_of(cluster[2]), client_of(cluster[3])
    events, cancel = watching.watch_prefix("/watched/", prev_kv=True)
    number = watching.add_watch_callback("/watched/5", lambda answer: others.extend(answer.events))
    for count in range(EVENTS):
        writing.put(f"/watched/{count % 10}", str(count))
    writing.delete("/watched/5")
    for event in events:
        told.append(event)
        if isinstance(event, etcd3.events.DeleteEvent):
            break
    cancel()
    expect([event.value for event in told] == [*(str(count).encode() for count in range(EVENTS)), b""],
           "the watcher gets each change, in order")
    expect(told[-1].prev_value == b"95", f"the event must have the previous value: {told[-1].prev_value}")
    until(lambda: len(others) == EVENTS // 10 + 1, WAIT_SECONDS,
          "a watcher of one key gets the events of that key only")
    watching.cancel_watch(number)
    events, cancel = watching.watch("/watched/7", start_revision=told[0].mod_revision)
    past = [next(events).value for _ in range(EVENTS // 10)]
    cancel()
    expect(past == [str(count).encode() for count in range(7, EVENTS, 10)],
           f"a watcher must get past changes from its start_revision on: {past}")


def leases_take_their_keys_along(cluster):
    first, second = client_of(cluster[1]), client_of(cluster[2])
    lease = first.lease(600)
    first.put("/leased/a", "1", lease=lease)
    second.put("/leased/b", "1", lease=lease.id)
    about = second.get_lease_info(lease.id)
    expect(about.grantedTTL == 600 and 600 - scaled(10) < about.TTL <= 600 and
           sorted(about.keys) == [b"/leased/a", b"/leased/b"],
           f"any node must know the lease and its keys: {about}")
    expect(next(iter(lease.refresh())).TTL == 600, "the client renews the lease")
    events, cancel = second.watch_prefix("/leased/")
    lease.revoke()
    gone = [next(events), next(events)]
    cancel()
    expect([event.key for event in gone] == [b"/leased/a", b"/leased/b"],
           f"the keys of a revoked lease must be deleted: {gone}")
    expect(gone[0].mod_revision == gone[1].mod_revision, "the keys are deleted in one revision")
    short = second.lease(SHORT_TTL)
    second.put("/leased/c", "1", lease=short)
    until(lambda: first.get("/leased/c")[0] is None, WAIT_SECONDS, "a lease without keep-alive expires")


def acquire(client, lock):
    """Debian's tenacity and etcd3 disagree on how to wait for a lock. So each call tries once, and this function
    watches for the release."""
    while not lock.acquire(timeout=0):
        try:
            client.watch_once(lock.key, timeout=1)
        except etcd3.exceptions.WatchTimedOut:
            pass


def a_lock_has_one_holder(cluster):
    """Each client counts on its own node with a read and a write, which only the lock makes atomic. The lock survives a
    change of the leader."""
    client_of(cluster[1]).put("/counter", "0")
    done = []

    def count(node):
        client = client_of(node)
        for _ in range(COUNTS):
            lock = client.lock("counter", ttl=60)
            acquire(client, lock)
            client.put("/counter", str(int(client.get("/counter")[0]) + 1))
            expect(lock.release(), "the client still has the lock when it releases it")
        done.append(node)
    threads = [threading.Thread(target=count, args=(node,), daemon=True) for node in cluster]
    for thread in threads:
        thread.start()
    until(lambda: int(client_of(cluster[1]).get("/counter")[0]) > COUNTS, WAIT_SECONDS, "the clients count")
    follower = cluster.followers()[0]
    cluster.leader().etcfs("leader", "move", follower.name)
    for thread in threads:
        thread.join(scaled(2 * WAIT_SECONDS))
    expect(len(done) == 3, f"all nodes must have counted, not only {[node.name for node in done]}")
    value = client_of(cluster[2]).get("/counter")[0]
    expect(value == str(3 * COUNTS).encode(), f"no count may be lost: {value}")


def a_lock_of_one_that_is_gone_is_free_again(cluster):
    client = client_of(cluster[2])
    gone, next_one = client_of(cluster[1]).lock("gone", ttl=SHORT_TTL), client.lock("gone", ttl=30)
    expect(gone.acquire(), "the first client gets the lock")
    expect(not next_one.acquire(timeout=0), "the second client does not get the lock")
    acquire(client, next_one)  # Until the lease of the first client expires.
    expect(next_one.is_acquired() and not gone.is_acquired(), "both clients know who has the lock")
    next_one.release()


def the_cluster_tells_of_itself(cluster):
    client = client_of(cluster[3])
    members = sorted(client.members, key=lambda member: member.name)
    expect([member.name for member in members] == ["n1", "n2", "n3"], f"the cluster must have three members: {members}")
    expect(client.status().leader.name == cluster.leader().name, "the client knows the leader")
    expect(list(client.list_alarms()) == [] and client.hash() != 0, "there is no alarm, and a hash")
    client.defragment()
    file = io.BytesIO()
    client.snapshot(file)
    content, digest = file.getvalue()[:-32], file.getvalue()[-32:]
    expect(hashlib.sha256(content).digest() == digest, "the snapshot ends with its digest")
    revision = client.put("/compacted", "1").header.revision
    client.compact(revision)
    try:
        client.compact(revision)
        expect(False, "the node refuses to compact a revision twice")
    except Exception as error:  # The client has no class for this error.
        expect("compacted" in str(error), f"the error must give the reason: {error!r}")


if __name__ == "__main__":
    run(Cluster(3), keys_are_put_found_and_deleted, transactions_keep_the_sum, watches_tell_every_change,
        leases_take_their_keys_along, a_lock_has_one_holder, a_lock_of_one_that_is_gone_is_free_again,
        the_cluster_tells_of_itself,
        exhaustive=[transactions_keep_the_sum])
