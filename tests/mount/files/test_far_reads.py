#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Reads at a follower that is 60 ms from the leader. The cases count how often a request waits for the leader.

Such a follower applies a save 30 ms after the leader has acknowledged it, so a missing recall shows as a stale read."""

import base64
import errno
import json
import os
import signal
import time
import urllib.request

from lib.distant import DistantCluster
from lib.faults import findings, wait_finding
from lib.harness import BUILDDIR, Worker, errno_of, expect, load, save, scaled, sh, until
from lib.metrics import Metrics
from lib.runner import Group, run_groups

ROUND_TRIP_MS = 60
# The longest timeout with which the followers still count as distant. A lease then lasts a second.
ELECTION_TIMEOUT, LEASE_SECONDS = "5s", 1
FILES, SAVES = 20, 12


class FarCluster(DistantCluster):
    def __init__(self, bug=None):
        super().__init__(3, ROUND_TRIP_MS, election_timeout=ELECTION_TIMEOUT)
        self.bug = bug

    def start(self):
        for node in self.nodes if self.bug else ():
            node.program, node.prefix = BUILDDIR / "tests/mount/faulty", ["env", f"FAULTY_BUG={self.bug}", *node.prefix]
        super().start()


def _roles(cluster):
    return cluster.leader(), cluster.followers()[0]


def _round_trips(node, action, *arguments):
    before = Metrics(node).value("etcfs_mount_read_waits_total")
    action(*arguments)
    return Metrics(node).value("etcfs_mount_read_waits_total") - before


def _import(leader, reader, top, paths):
    """The import recalls the reader's leases. If a busy machine delays the answer, the leader withholds new leases for
    twenty times that delay (GRANTS_BAR), so this waits until the reader gets one again."""
    source = leader.folder / f"source-{top}"
    for path in paths:
        os.makedirs((source / path).parent, exist_ok=True)
        save(source / path, "text")
    leader.etcfs("apply", "--to", f"/{top}", source)
    until(lambda: _round_trips(reader, os.stat, reader.mount) == 0, 60, "the reader has a lease")


def _rest(cluster):
    cluster.wait_applied()
    time.sleep(LEASE_SECONDS)


def _stat_all(folder, names):
    for name in names:
        os.stat(folder / name)


def the_first_read_takes_two_round_trips_and_a_later_one_takes_one(cluster):
    leader, reader = _roles(cluster)
    _import(leader, reader, "cat", ["a/b/file"])
    for most in (2, 1):
        _rest(cluster)
        trips = _round_trips(reader, load, reader / "cat/a/b/file")
        expect(trips == most, f"the read takes {trips} round trips, not {most}")


def a_recursive_listing_takes_three_round_trips(cluster):
    leader, reader = _roles(cluster)
    _import(leader, reader, "ls", [f"{top}/sub/{name}" for top in range(7) for name in range(7)])
    _rest(cluster)
    began = time.monotonic()
    trips = _round_trips(reader, sh, f"ls -lR '{reader / 'ls'}'")
    expired = (time.monotonic() - began) // LEASE_SECONDS  # on a busy machine, ls can outlast its leases
    expect(trips <= 3 + expired, f"ls -lR takes {trips} round trips")


def a_lease_that_is_in_use_is_renewed_before_it_expires(cluster):
    """If the machine stalls for a quarter of a lease, the renewal can be too late, so that read may wait."""
    def read_for_three_leases():
        for _ in range(30):
            began = time.monotonic()
            time.sleep(LEASE_SECONDS / 10)
            load(reader / "renewed/file")
            stalls.append(time.monotonic() - began > LEASE_SECONDS / 4)

    leader, reader = _roles(cluster)
    stalls = []
    _import(leader, reader, "renewed", ["file"])
    _rest(cluster)
    trips = _round_trips(reader, read_for_three_leases)
    expect(trips <= 2 + sum(stalls[1:]), f"the reads wait {trips} times, of which the first read accounts for two")


def a_subtree_lease_is_recalled_for_a_directory_that_was_never_read(cluster):
    leader, reader = _roles(cluster)
    _import(leader, reader, "tree", ["read/file", "unread/file"])
    _rest(cluster)
    load(reader / "tree/read/file")
    save(leader / "tree/unread/file", "new")
    expect(load(reader / "tree/unread/file") == "new", "the read shows the save")


def a_hard_linked_file_is_read_without_the_leader(cluster):
    leader, reader = _roles(cluster)
    _import(leader, reader, "links", ["here/file", "there/other"])
    os.link(leader / "links/here/file", leader / "links/there/file")
    save(leader / "links/there/other", "no subtree lease")
    for text in ("one", "two", "three"):
        until(lambda: _round_trips(reader, load, reader / "links/here/file") == 0, 10, "a read needs no round trip")
        save(leader / "links/there/file", text)
        expect(load(reader / "links/here/file") == text, "the read shows the save to the other name")


def a_busy_file_slows_only_its_own_readers(cluster):
    """A save that needed a recall would cost the reader all its leases."""
    def costs_nothing():
        before = len(saves)
        trips = _round_trips(reader, until, lambda: _stat_all(reader.mount, names) or len(saves) > before + SAVES, 30,
                             "the saves continue")
        return trips <= 1 + (time.monotonic() - saves[before]) / LEASE_SECONDS  # the kernel's cache renews nothing

    leader, reader = _roles(cluster)
    _import(leader, reader, "beside", [str(name) for name in range(FILES)])
    names = [f"beside/{name}" for name in range(FILES)]
    for busy in ("beside/busy", "busy"):
        saves = []
        writer = Worker(lambda busy=busy, saves=saves: saves.append(save(leader / busy, "text") or time.monotonic()))
        try:
            until(costs_nothing, 20, f"the files beside {busy} are read under a lease")
        finally:
            writer.stop()


def _put(node, key, value):
    body = json.dumps({"key": base64.b64encode(key.encode()).decode(),
                       "value": base64.b64encode(value.encode()).decode()})
    urllib.request.urlopen(f"{node.client_url}/v3/kv/put", body.encode(), timeout=scaled(30)).close()


def a_busy_file_is_never_stale(cluster):
    """readlink(2) relies on the lookup. The reader has the link's name in its cache before the link becomes busy. A
    stall can leave the reader without leases for a whole round, which then shows no bug, so there are three rounds."""
    leader, reader = _roles(cluster)
    for top in ("stale1", "stale2", "stale3"):
        _import(leader, reader, top, ["quiet"])
        os.symlink("old", leader / top / "link")
        _rest(cluster)
        for size in range(1, 2 * SAVES):
            os.lstat(reader / top / "link")
            _put(leader, f"/{top}/link", "x" * size)
            expect(os.readlink(reader / top / "link") == "x" * size, "readlink shows the new target")
            expect(os.lstat(reader / top / "link").st_size == size, "stat shows the new size")


def a_member_that_is_too_far_for_leases_has_a_finding(cluster):
    leader, reader = _roles(cluster)
    worker = Worker(lambda: os.stat(reader.mount))
    try:
        said = wait_finding(leader, "no_read_leases", reader.name)
    finally:
        worker.stop()
    expect("--election-timeout" in said and "--reads=local" in said, f"the finding says what to do: {said}")
    expect(leader.name not in findings(leader, "no_read_leases"), "the leader has leases")
    time.sleep(2)  # the last read leaves a request behind, which the node sends within a second
    cluster.round_trip_ms.value = 0
    until(lambda: not findings(leader, "no_read_leases"), 20, "the finding ends without another read")


def a_program_that_retries_can_read_once_the_quorum_is_back(cluster):
    """After a timeout, the thread's next reads wait for less than this cluster's round trip (CALL_FAILED_WAIT_MS). Each
    node has a reader, because any of them may become the leader."""
    def signal_proxies(number):
        for proxy in cluster.proxies:
            os.kill(proxy.pid, number)

    errors = {}
    workers = [Worker(lambda node=node: errors.update({node.name: errno_of(os.listdir, node.mount)}))
               for node in cluster]
    try:
        signal_proxies(signal.SIGSTOP)
        until(lambda: list(errors.values()) == [errno.EIO] * 3, 30, "reads fail on all nodes")
        signal_proxies(signal.SIGCONT)
        until(lambda: not any(errors.values()), 30, "reads work on all nodes")
    finally:
        for worker in workers:
            worker.stop()


if __name__ == "__main__":
    run_groups(Group(FarCluster(), the_first_read_takes_two_round_trips_and_a_later_one_takes_one,
                     a_recursive_listing_takes_three_round_trips, a_lease_that_is_in_use_is_renewed_before_it_expires,
                     a_subtree_lease_is_recalled_for_a_directory_that_was_never_read,
                     a_hard_linked_file_is_read_without_the_leader, a_busy_file_is_never_stale,
                     a_busy_file_slows_only_its_own_readers),
               Group(DistantCluster(3, 2 * ROUND_TRIP_MS), a_member_that_is_too_far_for_leases_has_a_finding),
               Group(DistantCluster(3, 2 * ROUND_TRIP_MS, reads="linearizable", read_timeout="2s"),
                     a_program_that_retries_can_read_once_the_quorum_is_back))
