#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Nodes talk to each other over TLS. A cluster changes to it, to another CA and back, node by node, while every node
saves and puts. Nodes with wrong certificates are refused, and both sides say why."""

import contextlib
import itertools
import socket
import ssl
import threading
from types import SimpleNamespace

from lib import certificates
from lib.cluster import Cluster, Node
from lib.harness import Worker, expect, scaled, sh, until
from lib.ledger import Ledger
from lib.runner import after, run

REFUSED_SECONDS = 10
RELOAD_SECONDS = 20  # A node looks every 3 s.
SAVES = 20
REST_SECONDS = 0.1


class PacedLedger(Ledger):
    """Its writers rest after each turn, unless `is_busy` is set."""

    def __init__(self, nodes, name):
        super().__init__(nodes, name)
        self.is_busy = threading.Event()

    def _turn(self, node):
        step = super()._turn(node)

        def paced():
            step()
            self.is_busy.wait(REST_SECONDS)
        return paced

    @contextlib.contextmanager
    def busy(self):
        self.is_busy.set()
        try:
            yield
        finally:
            self.is_busy.clear()


class Changing(Cluster):
    """Three nodes with writers on each of them. They run at full speed while a node stops, and when it is back."""

    def __enter__(self):
        super().__enter__()
        self.made = certificates.make(self.folder / "made")
        self.ledger = PacedLedger(self.nodes, "saves")
        self.away, self.puts = None, 0
        self.putting = threading.Lock()  # so that no node stops during a put to it
        self.putter = Worker(self._put(itertools.count()))
        self.ledger.__enter__()
        return self

    def __exit__(self, kind, *rest):
        self.putter.stop()
        self.ledger.__exit__(kind, *rest)
        return super().__exit__(kind, *rest)

    def _put(self, numbers):
        """Puts by clients of the nodes that are not being restarted."""
        def step():
            with self.putting:
                node = next(node for node in self.nodes if node is not self.away)
                node.etcfs("put", f"/puts/{next(numbers) % 100}", "text")
            self.puts += 1
            self.ledger.is_busy.wait(REST_SECONDS)
        return step

    def restart(self, node, **options):
        """Restarts a node with other options, while the others are in use."""
        with self.putting:
            self.away = node
        with self.ledger.busy():
            self.ledger.leave(node)
            node.stop()
        node.options.update(options)
        node.start().wait_ready()
        until(lambda: all(member["reachable"] for member in node.members().values()), RELOAD_SECONDS,
              f"{node.name} reaches all")
        self.away = None
        self.ledger._begin(node)
        with self.ledger.busy():
            self.ledger.wait_saves(SAVES, until)

    def use(self, name, place):
        for node in self:
            certificates.use(self.made, name, node.folder / "tls" / place)

    def check(self):
        failed = {name: errors for name, errors in self.ledger.failed.items() if errors}
        expect(not failed, f"saves failed: {failed}")
        with self.ledger.paused():
            self.ledger.check(self.nodes)
        expect(self.puts > 0, "clients have put something")

    @staticmethod
    def schemes(node):
        return {member["peer_urls"].partition(":")[0] for member in node.members().values()}

    @staticmethod
    def dialled(node, other):
        """The URL at which a node is connected to another one."""
        lines = [line for line in node.log.read_text().splitlines() if f"peer_connected name={other.name} " in line]
        return lines[-1].rpartition("url=")[2]

    def wait_scheme(self, scheme):
        """Each node publishes its URL, and dials the others at theirs."""
        for node in self:
            until(lambda node=node: self.schemes(node) == {scheme}, RELOAD_SECONDS, f"{node.name} knows {scheme} URLs")
            for other in self:
                until(lambda node=node, other=other: other is node or self.dialled(node, other) == other.peer_url,
                      RELOAD_SECONDS, f"{node.name} dials {other.name} at {other.peer_url}")


def a_running_cluster_changes_to_tls(cluster):
    certificates.secure(cluster, cluster.made)
    for node in cluster:
        cluster.restart(node, allow_plain_peers=True, peer_crl_file=cluster.made / "revoked.crl")
    cluster.wait_scheme("https")
    for node in cluster:
        cluster.restart(node, allow_plain_peers=None)
    cluster.check()
    status = cluster[1].etcfs("status")
    expect("the certificate for other nodes expires at" in status, f"the status has the expiry: {status}")
    expect("etcfs_peer_certificate_expiry" in (cluster[1] / ".etcfs/metrics").read_text(), "the metrics have it, too")


@after(a_running_cluster_changes_to_tls)
def another_ca_takes_over_without_a_restart(cluster):
    def renewed(count):
        for node in cluster:
            node.wait_logged("certificate_replaced", before[node] + count - 1, RELOAD_SECONDS)

    before = {node: node.logged("certificate_replaced") for node in cluster}
    cluster.use("both.crt", "ca")
    renewed(1)
    cluster.use("foreign.crt", "cert")
    cluster.use("foreign.key", "key")
    renewed(2)
    cluster.use("other.crt", "ca")
    renewed(3)
    for node in cluster:  # from now on, all connections are new
        cluster.restart(node)
    cluster.check()


# For a joiner with each of these certificates: the words in the member's log, and those in its own.
REFUSALS = {
    "foreign": ("its certificate is from an unknown CA", "does not trust the CA"),
    "expired": ("its certificate has expired", "certificate has expired"),
    "early": ("its certificate is not valid yet", "rejected this node's certificate"),
    "revoked": ("its certificate was revoked", "certificate was revoked"),
    "elsewhere": ("does not cover the host", "does not cover 127.0.0.1"),
    "plain": ("it does not speak TLS", "it accepts only TLS"),
}


@after(a_running_cluster_changes_to_tls)
def nodes_with_bad_certificates_are_refused(cluster):
    """All at once, because a joiner writes a line each 5 s. None of them gets as far as to listen, so they share their
    ports."""
    member, joiners = cluster[1], {}
    port = cluster.ports.take()
    for name in REFUSALS:
        joiner = Node(name, cluster.folder / f"joiner-{name}", SimpleNamespace(take=lambda: port))
        joiner.scheme = "tcp" if name == "plain" else "https"
        joiner.options.update(initial_cluster=None, listen_peer_urls=joiner.peer_url,
                              join=f"{joiner.scheme}://{member.host}:{member.peer_port}")
        if name == "elsewhere":  # otherwise it refuses its certificate itself
            joiner.options["allow_plain_peers"] = True
        if name != "plain":
            certificates.give(cluster.made, joiner, name, "both.crt")
        joiners[name] = joiner.start()
    try:
        for name, (here, there) in REFUSALS.items():
            member.wait_logged(here, seconds=REFUSED_SECONDS)
            joiners[name].wait_logged(there, seconds=REFUSED_SECONDS)
    finally:
        for joiner in joiners.values():
            joiner.clean()


@after(a_running_cluster_changes_to_tls)
def strangers_are_refused_in_the_handshake(cluster):
    """Without a certificate, and with an old version of TLS."""
    member = cluster[1]
    context = ssl.create_default_context(cafile=cluster.made / "ca.crt")
    with socket.create_connection((member.host, member.peer_port), scaled(REFUSED_SECONDS)) as plain:
        with context.wrap_socket(plain, server_hostname=member.host) as stream:
            try:
                said = stream.recv(1)
            except ssl.SSLError as error:
                said = str(error).encode()
    expect(b"CERTIFICATE_REQUIRED" in said.upper().replace(b" ", b"_"), f"the alert is {said}")
    until(lambda: "it presented no certificate" in member.log.read_text(), REFUSED_SECONDS, "the log says so")
    sh(f"openssl s_client -connect {member.host}:{member.peer_port} -tls1_1 -cipher ALL:@SECLEVEL=0 </dev/null",
       status=1)
    until(lambda: "allowed TLS versions" in member.log.read_text(), REFUSED_SECONDS, "the log says that, too")


@after(a_running_cluster_changes_to_tls)
def a_node_joins_over_tls(cluster):
    joined = cluster.join(cluster[2], scheme="https", **cluster[1].tls)
    joined.wait_ready()
    expect((joined / "saves").exists(), "it has the files")
    until(lambda: cluster.schemes(joined) == {"https"}, RELOAD_SECONDS, "it has an https URL, too")
    cluster[1].etcfs("member", "remove", joined.name)
    joined.wait_removed()
    cluster.nodes.remove(joined)


@after(a_running_cluster_changes_to_tls)
def the_cluster_changes_back(cluster):
    for node in cluster:
        cluster.restart(node, allow_plain_peers=True)
    for node in cluster:
        node.scheme = "tcp"
    peers = ",".join(node.peer for node in cluster)
    for node in cluster:
        cluster.restart(node, initial_cluster=peers, peer_crl_file=None, **dict.fromkeys(node.tls))
    cluster.wait_scheme("tcp")
    cluster.check()


if __name__ == "__main__":
    run(Changing(3), a_running_cluster_changes_to_tls, nodes_with_bad_certificates_are_refused,
        strangers_are_refused_in_the_handshake, another_ca_takes_over_without_a_restart, a_node_joins_over_tls,
        the_cluster_changes_back, needs=["openssl"],
        exhaustive=[another_ca_takes_over_without_a_restart, the_cluster_changes_back])
