#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Prometheus reads the metrics, each query of the dashboard has data, and each alert fires at its fault alone.

In the trials of faults, the times of the rules are shortened (prometheus.py). alert_cases.yml tests the real times.
The healthy cluster has the rules as they are installed."""

import contextlib
import errno
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from lib import etcdctl, lost_events
from lib.cluster import SteadyCluster
from lib.harness import Failure, Worker, errno_of, expect, load, save, sh, spawn, until
from lib.metrics import Metrics
from lib.runner import Group, after, run_groups
from prometheus import DASHBOARD, RULES, SECONDS, TOP, Monitored

HEALTHY_SECONDS = 600
QUOTA_BYTES = 1 << 20
MEMBERS_MAX = 256
# The time series that etcd's contrib/mixin reads.
OF_ETCD = """
etcd_server_has_leader etcd_server_leader_changes_seen_total etcd_server_proposals_failed_total
etcd_server_proposals_pending etcd_server_proposals_committed_total etcd_server_proposals_applied_total
etcd_server_quota_backend_bytes etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes
etcd_disk_wal_fsync_duration_seconds_bucket etcd_disk_backend_commit_duration_seconds_bucket
etcd_network_client_grpc_received_bytes_total etcd_network_client_grpc_sent_bytes_total process_resident_memory_bytes
etcd_network_peer_received_bytes_total{From!=""} etcd_network_peer_sent_bytes_total{To!=""}
etcd_network_peer_sent_failures_total{To!=""} etcd_network_peer_round_trip_time_seconds_bucket{To!=""}
grpc_server_started_total{grpc_type="unary"} grpc_server_handled_total{grpc_type="unary",grpc_code="Unavailable"}
grpc_server_handled_total{grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"}
grpc_server_handling_seconds_bucket{grpc_method="Put",grpc_type="unary"}""".split()
fired = set()


@contextlib.contextmanager
def running(*command):
    process = spawn(command, subprocess.DEVNULL)
    try:
        yield
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def repeating(step):
    worker = Worker(step)
    try:
        yield
    finally:
        worker.stop()


@contextlib.contextmanager
def in_use(cluster):
    """Saves, renames, reads, puts and watchers of both kinds, on all nodes."""
    numbers = itertools.count()

    def step():
        number = next(numbers)
        writer, reader = cluster[number % 3 + 1], cluster[(number + 1) % 3 + 1]
        save(writer / "new", str(number))
        os.rename(writer / "new", writer / "motd")
        expect(load(reader / "motd") == str(number), "the save is read")
        expect(errno_of(os.stat, reader / "absent") == errno.ENOENT, "a file is absent")
        if number % 10 == 0:
            etcdctl.put(writer, "/key", b"value")
        time.sleep(0.2)

    with (running("inotifywait", "--monitor", *(node.mount for node in cluster)),
          running("etcdctl", "--endpoints", cluster[1].client_url, "watch", "/key"), repeating(step)):
        yield


def wait_for(condition, what):
    """Each look is a query, so it looks less often than until()."""
    return until(lambda: condition() or time.sleep(0.5), SECONDS, what)


def alerts(cluster, state="firing|pending"):
    return [labels for labels, _ in cluster.query(f'ALERTS{{alertstate=~"{state}"}}')]


def expect_firing(cluster, name, **labels):
    wanted = {"alertname": name, **labels}
    wait_for(lambda: any(wanted.items() <= alert.items() for alert in alerts(cluster, "firing")), f"{wanted} fires")
    fired.add(name)


def make_healthy(cluster):
    cluster.start()
    if not (cluster.folder / "backup").exists():
        cluster[1].etcfs("backup", cluster.folder / "backup")
    for node in cluster:
        try:
            wait_for(lambda node=node: node.etcfs("health", status=None).startswith("OK"), f"{node.name} says OK")
        except Failure as failure:
            raise Failure(f"{failure}; it says:\n{node.etcfs('health', status=None)}") from None
    cluster.monitor()
    wait_for(lambda: not alerts(cluster), "all alerts end")


@contextlib.contextmanager
def trial(cluster):
    """There is no alert before the fault, and none after its end."""
    make_healthy(cluster)
    yield
    make_healthy(cluster)


def promtool_accepts_the_rules_and_their_tests(_):
    sh(f"promtool check rules --lint-fatal '{RULES}'")
    sh(f"promtool test rules '{TOP}/tests/clients/alert_cases.yml'")


def each_query_of_the_dashboard_and_of_etcd_has_data(cluster):
    """There is a finding, as no backup was made yet."""
    cluster.monitor()
    dashboard = json.loads(DASHBOARD.read_text(encoding="utf-8"))
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    variables = [re.fullmatch(r"label_values\((.*), (\w+)\)", one["query"]).expand(r"count by (\2) (\1)")
                 for one in dashboard["templating"]["list"] if one["type"] == "query"]
    with in_use(cluster):
        for query in (*queries, *variables, *OF_ETCD):
            filled = query.replace("$job", "etcfs").replace("$instance", ".*").replace("$__rate_interval", "1m")
            wait_for(lambda filled=filled: cluster.query(filled), f"there is data for {filled}")
    print(f"     {len(queries)} queries of panels, {len(variables)} of variables, {len(OF_ETCD)} of etcd")


@after(each_query_of_the_dashboard_and_of_etcd_has_data)
def promtool_accepts_the_metrics(cluster):
    """It dislikes some of etcd's names: gauges that end with _total."""
    said = sh(f"curl --silent --fail http://{cluster[1].target}/metrics | promtool check metrics", status=None)
    known = r'etcd_\w+_total non-counter metrics should not have "_total" suffix'
    expect(said and all(re.fullmatch(known, line) for line in said.splitlines()), said)


def the_port_of_prometheus_has_no_api(cluster):
    said = sh(f"""curl --silent --data '{{"key":"AA=="}}' http://{cluster[1].target}/v3/kv/range""")
    expect(said.startswith("no such path"), said)


def a_voter_dies(cluster):
    with trial(cluster):
        node = cluster.followers()[0]
        node.kill()
        expect_firing(cluster, "EtcfsWarning", finding="voter_down", member=node.name)
        expect_firing(cluster, "EtcfsNodeDown", instance=node.target)
        failing = cluster.query("sum by (To) (rate(etcd_network_peer_sent_failures_total[10s])) > 0.01")
        expect(len(failing) == 1, f"etcd's alert would count one member that is down: {failing}")


def the_quorum_is_lost(cluster):
    with trial(cluster):
        save(cluster[1] / "expiring", "text")
        os.setxattr(cluster[1] / "expiring", "user.etcfs.ttl", b"1h")
        cluster[2].kill()
        cluster[3].kill()
        expect_firing(cluster, "EtcfsError", finding="no_quorum")
        expect(errno_of(load, cluster[1] / "expiring") == errno.EIO, "a file that may have expired cannot be read")
        expect_firing(cluster, "EtcfsMountErrors", instance=cluster[1].target)


def all_nodes_die(cluster):
    with trial(cluster):
        cluster.kill_all()
        expect_firing(cluster, "EtcfsClusterDown")


def the_quota_refuses_a_save(cluster):
    with trial(cluster):
        files = [cluster[2] / f"large{number}" for number in range(3)]
        errors = [errno_of(save, path, "x" * (QUOTA_BYTES // 2)) for path in files]
        expect(errno.ENOSPC in errors, f"a save fails: {errors}")
        expect_firing(cluster, "EtcfsSavesFailed", instance=cluster[2].target)
        for path in files:
            path.unlink(missing_ok=True)


@contextlib.contextmanager
def frozen(node):
    node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def the_other_nodes_stall_again_and_again(cluster):
    """The alert measures the commit, so the stall begins only after the file was opened. Both other nodes stall,
    because either of them may have become the leader."""
    def save_during_stall():
        with open(cluster[1] / "slow", "w", encoding="ascii") as file, ThreadPoolExecutor() as pool:
            file.write("text")
            with frozen(cluster[2]), frozen(cluster[3]):
                closed = pool.submit(file.close)
                time.sleep(0.7)
            closed.result()

    with trial(cluster), repeating(save_during_stall):
        expect_firing(cluster, "EtcfsSavesSlow", instance=cluster[1].target)


def each_leader_hangs(cluster):
    def hang():
        leader, witness = cluster.leader(), cluster.followers()[0]
        with frozen(leader):
            until(lambda: any(member["role"] == "leader" and name != leader.name
                              for name, member in witness.members().items()), SECONDS, "another node leads")
        time.sleep(0.5)

    with trial(cluster), repeating(hang):
        expect_firing(cluster, "EtcfsFrequentElections")


def a_mount_becomes_read_only(cluster):
    """Then the daemon cannot repeat the changes of other nodes."""
    def change():
        save(cluster[1] / "missed", "")
        os.remove(cluster[1] / "missed")
        time.sleep(0.5)

    node = cluster[3]
    with trial(cluster), lost_events.excused(node), running("inotifywait", "--monitor", node.mount):
        sh(f"mount --internal-only -o remount,ro '{node.mount}'")
        with repeating(change):
            expect_firing(cluster, "EtcfsEventsMissed", instance=node.target)
        node.stop()  # Otherwise health would report the lost events for an hour.


TRIALS = (a_voter_dies, the_quorum_is_lost, all_nodes_die, the_quota_refuses_a_save,
          the_other_nodes_stall_again_and_again, a_mount_becomes_read_only, each_leader_hangs)


@after(*TRIALS)
def each_alert_has_fired(_):
    missing = set(re.findall(r"- alert: (\w+)", RULES.read_text(encoding="utf-8"))) - fired
    expect(not missing, f"no trial for {missing}")


def no_alert_fires_in_ten_minutes_of_load(cluster):
    """Nor is one pending for two minutes: some wait longer than this test before they fire."""
    make_healthy(cluster)
    with in_use(cluster):
        time.sleep(HEALTHY_SECONDS)
    seen = cluster.query("count_over_time(ALERTS[1h])")
    saves = cluster.query("sum(etcfs_mount_save_duration_seconds_count)")[0][1]
    print(f"     {saves:.0f} saves; evaluations with an alert: {seen}")
    expect(all(labels["alertstate"] == "pending" and count < 8 for labels, count in seen), f"alerts: {seen}")
    rules = cluster.ask("rules")["groups"][0]["rules"]
    expect(all(rule["health"] == "ok" for rule in rules), f"all rules were evaluated: {rules}")


def all_members_with_the_longest_names_fit(cluster):
    """n2 has no vote. The other members never start: their ports are taken, and refuse connections."""
    with contextlib.ExitStack() as stack:
        for number in range(MEMBERS_MAX - 2):
            port = stack.enter_context(socket.socket())
            port.bind(("127.0.0.1", 0))
            cluster[1].etcfs("member", "add", str(number).ljust(255, '"'), f"tcp://127.0.0.1:{port.getsockname()[1]}")
        began = time.monotonic()
        metrics = Metrics(cluster[1])
        print(f"     {len(metrics.text)} bytes in {time.monotonic() - began:.2f} s")
        expect(len(metrics.all("etcfs_member_reachable")) == MEMBERS_MAX, "a voter shows all members")
        expect("# cut" not in load(cluster[1] / ".etcfs/metrics"), "the file has all metrics")
        wait_for(lambda: len(cluster[2].members()) == MEMBERS_MAX, "n2 knows all members")
        expect(Metrics(cluster[2]).labels("etcfs_member_reachable", "member") == {"n1", "n2"}, "n2 shows the voter")
        cluster.kill_all()


if __name__ == "__main__":
    run_groups(Group(Monitored(hurries=True, quota_backend_bytes=QUOTA_BYTES),
                     promtool_accepts_the_rules_and_their_tests, each_query_of_the_dashboard_and_of_etcd_has_data,
                     promtool_accepts_the_metrics, the_port_of_prometheus_has_no_api, *TRIALS, each_alert_has_fired,
                     label="faults"),
               Group(Monitored(hurries=False), no_alert_fires_in_ten_minutes_of_load, label="healthy"),
               Group(SteadyCluster(2), all_members_with_the_longest_names_fit, label="large"),
               needs=["prometheus", "promtool", "etcdctl", "inotifywait", "curl"], seconds=2 * HEALTHY_SECONDS)
