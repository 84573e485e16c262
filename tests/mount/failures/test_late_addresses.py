#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A node starts before its address exists, as it does with a VPN, DHCP or IPv6. It serves its mount, reports the
missing address, and listens as soon as it can. The script has its own network namespace and hosts file, and adds the
addresses to the loopback interface."""

import contextlib
import select
import shlex
import socket
import tempfile
import urllib.error

from lib.cluster import Cluster
from lib.faults import findings, wait_ended, wait_finding
from lib.harness import append, enter_namespace, errno_of, expect, fetch, load, save, scaled, sh, until
from lib.observers import ObservedCluster
from lib.recovery import lose, recover
from lib.runner import Group, run_groups
from lib.watched import inotify_of_the_folder

LATE, LATE_IPV6 = "10.9.0.3", "fd00::3"
SECONDS = 30


def prepare():
    enter_namespace("--net", "--mount")
    sh("ip link set lo up")
    for path, text in ("/etc/hosts", "127.0.0.1 localhost\n"), ("/etc/nsswitch.conf", "hosts: files\n"):
        with tempfile.NamedTemporaryFile() as file:
            save(file.name, text)
            sh(f"mount --bind {file.name} {path}")


def _add_address(address):
    sh(f"ip address add {address} dev lo" + " nodad" * (":" in address))


@contextlib.contextmanager
def _addresses(*addresses):
    for address in addresses:
        _add_address(address)
    try:
        yield
    finally:
        for address in addresses:
            sh(f"ip address del {address}/{128 if ':' in address else 32} dev lo")


def _expect_warning(node, text):
    wait_finding(node, "options", node.name)
    until(lambda: text in " ".join(node.etcfs("status", status=None).split()), SECONDS, f"the status says {text!r}")
    node.wait_logged(text)


def _connects(host, port):
    return errno_of(lambda: socket.create_connection((host, port)).close()) == 0


def _is_healthy(url):
    """The answer is an error until the node has published its client URLs, shortly after its start."""
    try:
        return "true" in fetch(f"{url}/health")
    except urllib.error.HTTPError:
        return False


class Trio(Cluster):
    def __init__(self):
        super().__init__(3, starts=False, allow_plain_peers=True)

    def __enter__(self):
        super().__enter__()
        self[3].host = LATE
        for node in self:
            node.options["initial_cluster"] = ",".join(other.peer for other in self)
        return self


def a_member_serves_its_mount_and_rejoins_when_its_address_appears(cluster):
    first, late = cluster[1], cluster[3]
    with _addresses(LATE):
        cluster.start()
        save(first / "conf", "before")
        cluster.wait_applied()
        late.stop()
    late.start().wait_logged(" ready after_ms", more_than=1)
    _expect_warning(late, f"--listen-peer-urls: {LATE} is not an address of this machine")
    # It could reach the others, but a node without its address may be a copy of a machine that is still running.
    wait_finding(late, "stale_reads", late.name)
    wait_finding(first, "voter_down", late.name)
    said = wait_finding(late, "voter_down", first.name)
    expect("its own peer address" in said and "recover" not in said, f"it does not blame the others: {said}")
    sh(shlex.join(late.command(reload=True)))
    typo = late.command(check=True, listen_client_urls=f"http://10.9.0.99:{late.client_port}")
    expect("10.9.0.99 is not an address" in sh(shlex.join(typo), status=2), "a new missing address is refused")
    expect(load(late / "conf") == "before", "the mount has the files")
    with open(inotify_of_the_folder(late.mount, None), "rb", buffering=0) as watch, _addresses(LATE):
        save(first / "conf", "after")
        expect(select.select([watch], [], [], scaled(SECONDS))[0], "a watch from before the address gets the event")
        expect(load(late / "conf") == "after", "the node has caught up")
        expect(_connects(LATE, late.peer_port), "its peer port is open")
        wait_ended(late, "options")
        for node in cluster:
            node.stop()


def a_single_node_starts_before_dhcp_has_answered(cluster):
    """The link is up, so the machine has a link-local IPv6 address, but no IPv4 address."""
    node = cluster[1]
    node.options.update(listen_peer_urls=f"tcp://0.0.0.0:{node.peer_port}", allow_plain_peers=True)
    with _addresses("fe80::1"):
        node.start().wait_ready()
        save(node / "file", "saved")
        _expect_warning(node, "cannot listen on 0.0.0.0 until a network interface has an IPv4 address")
        with _addresses(LATE):
            wait_ended(node, "options")
            expect(_connects(LATE, node.peer_port), "its peer port is open")
    node.stop()


def each_port_opens_when_its_own_address_or_name_appears(cluster):
    node, metrics_port, observer_port = cluster[1], cluster.ports.take(), cluster.ports.take()
    node.options.update(listen_client_urls=f"{node.client_url},http://late.test:{node.client_port}",
                        listen_metrics_urls=f"http://[{LATE_IPV6}]:{metrics_port}",
                        listen_observer_urls=f"https://{LATE}:{observer_port},{node.observer_url}")
    node.start().wait_ready()
    _expect_warning(node, "--listen-client-urls: cannot resolve late.test")
    _expect_warning(node, f"--listen-metrics-urls: {LATE_IPV6} is not an address of this machine")
    _expect_warning(node, f"--listen-observer-urls: {LATE} is not an address of this machine")
    until(lambda: _is_healthy(node.client_url), SECONDS, "the other client URL works meanwhile")
    cluster.add_profile("web", "/")
    cluster.add_observer("web")
    with _addresses(LATE, LATE_IPV6):
        until(lambda: _connects(LATE_IPV6, metrics_port), SECONDS, "the metrics port is open")
        expect("etcfs_" in fetch(f"http://[{LATE_IPV6}]:{metrics_port}/metrics"), "it serves the metrics")
        until(lambda: _connects(LATE, observer_port), SECONDS, "the port for observers is open")
        with socket.create_connection((LATE, observer_port), scaled(SECONDS)) as stranger:
            stranger.shutdown(socket.SHUT_WR)
            expect(stranger.recv(1) == b"", "the node accepts connections there, and ends an empty one")
        with socket.create_server((LATE, node.client_port)):
            append("/etc/hosts", f"{LATE} late.test\n")
            _expect_warning(node, f"cannot listen on port {node.client_port} of late.test: Address already in use")
        wait_ended(node, "options")
        expect("true" in fetch(f"http://{LATE}:{node.client_port}/health"), "the late client URL works")


def a_member_that_could_not_connect_was_not_refused(cluster):
    survivor, lost = cluster
    survivor.host = LATE
    for node in cluster:
        node.options.update(initial_cluster=",".join(other.peer for other in cluster), allow_plain_peers=True)
    with _addresses(LATE):
        cluster.start()
        save(survivor / "conf", "kept")
        cluster.kill_all()
    for node in cluster:
        node.clean()
    survivor.start()
    until(lambda: "its own peer address" in survivor.etcfs("health", status=None), SECONDS, "it has no peer port")
    until(lambda: findings(survivor, "no_quorum") or findings(survivor, "was_refused"), SECONDS, "it has no quorum")
    with _addresses(LATE):
        survivor.wait_logged("peer_unreachable")
        lose(survivor, lost)
        expect(recover(survivor)["complete"], "the survivor of a pair keeps its history")
        survivor.wait_ready().stop()


def every_port_at_all_addresses_has_both_families(cluster):
    """The machine has only IPv4 at first. An administrator has already added 0.0.0.0 for the observers."""
    node, metrics_port = cluster[1], cluster.ports.take()
    node.options.update(listen_peer_urls=f"https://[::]:{node.peer_port}",
                        listen_client_urls=f"http://[::]:{node.client_port}",
                        listen_metrics_urls=f"http://[::]:{metrics_port}")
    ports = node.peer_port, node.client_port, metrics_port, node.observer_port
    for more in "", f",https://0.0.0.0:{node.observer_port}":
        node.options["listen_observer_urls"] = f"https://[::]:{node.observer_port}{more}"
        with _addresses(LATE):
            node.start().wait_ready()
            expect(all(_connects(LATE, port) for port in ports), "each port takes IPv4")
            with _addresses(LATE_IPV6):
                until(lambda: all(_connects(host, port) for host in (LATE_IPV6, LATE) for port in ports), SECONDS,
                      "each port takes both families")
            node.stop()


def the_second_address_of_a_name_is_added_when_it_appears(cluster):
    node = cluster[1]
    append("/etc/hosts", f"{LATE} both.test\n{LATE_IPV6} both.test\n")
    node.options.update(listen_peer_urls=f"tcp://both.test:{node.peer_port}", allow_plain_peers=True,
                        listen_client_urls=f"http://both.test:{node.client_port}")
    with _addresses(LATE):
        node.start().wait_ready()
        expect("not an address" not in node.etcfs("status", status=None), "one address is enough")
        with _addresses(LATE_IPV6):
            until(lambda: _connects(LATE_IPV6, node.peer_port) and _connects(LATE_IPV6, node.client_port), SECONDS,
                  "both ports are open at the second address")
        node.stop()


if __name__ == "__main__":
    run_groups(Group(Trio(), a_member_serves_its_mount_and_rejoins_when_its_address_appears),
               Group(Cluster(1, starts=False), a_single_node_starts_before_dhcp_has_answered),
               Group(ObservedCluster(1, starts=False), each_port_opens_when_its_own_address_or_name_appears),
               Group(Cluster(2, starts=False), a_member_that_could_not_connect_was_not_refused),
               Group(ObservedCluster(1, starts=False), every_port_at_all_addresses_has_both_families),
               Group(Cluster(1, starts=False), the_second_address_of_a_name_is_added_when_it_appears),
               needs=["ip"], prepare=prepare)
