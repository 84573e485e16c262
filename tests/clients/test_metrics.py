#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The metrics of members, of the mount and of calls follow what happens. test_prometheus_long.py has the alerts."""

import errno
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import errno_of, expect, save, scaled, until
from lib.metrics import Metrics
from lib.runner import run

SECONDS = 60
ROUND_TRIPS = "etcd_network_peer_round_trip_time_seconds"
FAILURES = "etcd_network_peer_sent_failures_total"


def etcd_id(node):
    return Metrics(node).labels("etcd_server_id", "server_id").pop()


def grows(node, name, **labels):
    """Returns a function that tells by how much the metric has grown since."""
    def now():
        return sum(value for _, value in Metrics(node).all(name, **labels))
    before = now()
    return lambda: now() - before


def each_peer_has_its_traffic_and_round_trips(cluster):
    node, ids = cluster[1], {other.name: etcd_id(other) for other in cluster.nodes[1:3]}
    for name, peer in ids.items():
        until(lambda peer=peer: Metrics(node).value(f"{ROUND_TRIPS}_count", To=peer) >= 2, SECONDS, "two round trips")
        # A status waits at the peer for up to a second, until that sends its own.
        until(lambda name=name: Metrics(node).value("etcfs_member_round_trip_seconds", member=name) < 0.005, SECONDS,
              "a round trip is short")
    expect(Metrics(node).labels(f"{ROUND_TRIPS}_count", "To") >= set(ids.values()), "peers have etcd's ids")
    expect(not Metrics(node).all(FAILURES, To=etcd_id(node)), "a node is not its own peer")
    received = {name: grows(node, "etcd_network_peer_received_bytes_total", From=peer) for name, peer in ids.items()}
    sent = grows(node, "etcd_network_peer_sent_bytes_total", To=ids["n3"])
    save(cluster[2] / "large", "x" * 300_000)
    until(lambda: sent() > 300_000, SECONDS, "the leader has sent the file")
    expect(received["n2"]() > 300_000 > received["n3"](), "the file came from n2")
    os.remove(cluster[2] / "large")


def a_member_that_is_down_is_named(cluster):
    node, down = cluster[1], cluster[3]
    failures = [grows(node, FAILURES, To=etcd_id(down)), grows(node, "etcfs_member_send_failures_total", member="n3")]
    others = grows(node, FAILURES, To=etcd_id(cluster[2]))
    down.kill()
    for number in range(5):
        save(node / "missed", str(number))
    until(lambda: Metrics(node).value("etcfs_member_reachable", member="n3") == 0, SECONDS, "n3 is unreachable")
    metrics = Metrics(node)
    expect(metrics.value("etcfs_member_lag_entries", member="n3") >= 5, "it lacks the saves")
    expect(not metrics.all("etcfs_member_round_trip_seconds", member="n3"), "it has no round trip")
    until(lambda: all(failed() > 0 for failed in failures), SECONDS, "sends to it fail")
    expect(others() == 0, "sends to n2 do not fail")
    down.start().wait_ready()
    until(lambda: Metrics(node).value("etcfs_member_lag_entries", member="n3") == 0, SECONDS, "n3 has caught up")
    expect(Metrics(node).value("etcfs_member_reachable", member="n3") == 1, "n3 is reachable")


def a_name_stays_text_and_a_removed_member_disappears(cluster):
    name = 'Köln\\"} 1'
    odd = cluster.join(cluster[1], name=name).wait_ready()
    peer = etcd_id(odd)
    until(lambda: Metrics(cluster[1]).all("etcfs_member_reachable", member=name), SECONDS, "the name is a label")
    cluster[1].etcfs("member", "remove", name)
    odd.wait_removed()
    text = Metrics(cluster[1]).text
    expect(peer not in text and "Köln" not in text, "no metric is left of it")


def the_mount_counts_requests_errors_and_times(cluster):
    node = cluster[2]
    mkdirs = grows(node, "etcfs_mount_requests_total", operation="mkdir")
    refused = grows(node, "etcfs_mount_errors_total", error="ENOTEMPTY")
    saves, reads = (grows(node, f"etcfs_mount_{what}_duration_seconds_count") for what in ("save", "read"))
    failed = grows(node, "etcfs_mount_save_failures_total")
    os.mkdir(node / "counted")
    save(node / "counted/file", "text")
    expect(errno_of(os.rmdir, node / "counted") == errno.ENOTEMPTY, "the directory is not empty")
    expect((mkdirs(), refused(), saves(), failed()) == (1, 1, 2, 0), f"{mkdirs()=} {refused()=} {saves()=} {failed()=}")
    for number in range(20):
        errno_of(os.stat, node / f"counted/absent{number}")
    expect(reads() >= 20 and saves() == 2, f"{reads()=} {saves()=}")


def a_save_that_waits_for_the_leader_is_slow(cluster):
    node, leader = cluster[2], cluster[1]
    took = grows(node, "etcfs_mount_save_duration_seconds_sum")
    with open(node / "slow", "w", encoding="ascii") as file, ThreadPoolExecutor(1) as pool:
        file.write("text")
        file.flush()
        leader.signal(signal.SIGSTOP)
        try:
            pool.submit(file.close)
            until(lambda: Metrics(node).value("etcd_server_proposals_pending") > 0, SECONDS, "the save waits")
            time.sleep(0.5)
        finally:
            leader.signal(signal.SIGCONT)
    expect(0.5 <= took() < scaled(SECONDS), f"the save took {took()} s")


def events_have_a_delay(cluster):
    node = cluster[3]
    count, took = (grows(node, f"etcfs_replay_delay_seconds_{part}") for part in ("count", "sum"))
    os.listdir(node.mount)
    save(cluster[1] / "announced", "text")
    until(lambda: count() > 0, SECONDS, "the change is replayed")
    expect(0 < took() < SECONDS * count(), f"{count()} events took {took()} s")


def calls_are_timed(cluster):
    labels = {"grpc_method": "Put", "grpc_service": "etcdserverpb.KV", "grpc_type": "unary"}
    count, took = (grows(cluster[1], f"grpc_server_handling_seconds_{part}", **labels) for part in ("count", "sum"))
    began = time.monotonic()
    etcdctl.put(cluster[1], "/timed", b"x")
    expect(count() == 1 and 0 < took() < time.monotonic() - began, f"{count()} puts took {took()} s")
    failed = Metrics(cluster[1]).value("grpc_server_handled_total", grpc_code="Unavailable", **labels)
    expect(failed == 0, "a code that has not occurred is there")


if __name__ == "__main__":
    run(SteadyCluster(3), each_peer_has_its_traffic_and_round_trips, the_mount_counts_requests_errors_and_times,
        a_save_that_waits_for_the_leader_is_slow, events_have_a_delay, calls_are_timed, a_member_that_is_down_is_named,
        a_name_stays_text_and_a_removed_member_disappears, needs=["etcdctl"])
