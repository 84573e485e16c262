#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A renewal of certificates cuts off no node: the hosts stay, a file without the node's host is refused, and the end of
the CA is announced. Nodes that can work without their host in the certificate are not refused."""

import shlex
import shutil
import ssl

from lib.cluster import Cluster, Node
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.runner import run

RELOAD_SECONDS = 20  # A node looks every 3 s.
USAGE, IN_THE_WAY = 2, 3
LACKS = "does not cover 127.0.0.12, the host in this node's peer URL"


class Renewing(Cluster):
    """Two nodes with the files of `etcfs cert node`, at addresses that a certificate does not have by itself."""

    def __enter__(self):
        super().__enter__()
        self.cert("init")
        for node in self:
            node.scheme, node.host = "https", f"127.0.0.1{node.name[1:]}"
            self.cert(f"node {node.name} {node.host}")
            self.copy(node)
        for node in self:
            node.options.update(initial_cluster=",".join(other.peer for other in self),
                                certificates=node.folder / "tls",
                                listen_client_urls=f"https://127.0.0.1:{node.client_port}")
        self.start()
        return self

    def cert(self, words, status=0):
        return sh(f"{BUILDDIR}/etcfs cert {words}", cwd=self.folder, status=status)

    def start_over(self, node, host=""):
        """The node gets a certificate without its former hosts."""
        (self.folder / f"certificates/{node.name}/node.crt").unlink()
        self.cert(f"node {node.name} {host}")
        self.copy(node)

    def copy(self, node):
        shutil.copytree(self.folder / "certificates" / node.name, node.folder / "tls", dirs_exist_ok=True)

    def hosts(self, name):
        return sh(f"openssl x509 -in certificates/{name}/node.crt -noout -ext subjectAltName", cwd=self.folder)


def check(node, status=0, **changes):
    return sh(shlex.join(node.command(check=True, **changes)), status=status)


def wait_noted(node, host):
    note = node.data / "peer.urls"
    until(lambda: note.exists() and load(note).startswith(f"https://{host}:"), RELOAD_SECONDS, f"{note} has {host}")


def a_renewal_keeps_the_hosts(cluster):
    cluster.cert("node n9 10.0.0.9 fd00::9 n9.example.")
    before = cluster.hosts("n9")
    expect("DNS:n9.example\n" in before, f"a name has no final dot: {before}")
    said = cluster.cert("node n9")
    expect(cluster.hosts("n9") == before and "It contains no address" not in said and " 10.0.0.9:" in said, said)
    expect("To drop them, delete" in cluster.cert("node n9 lb.example"), "the way to fewer hosts")
    expect(all(host in cluster.hosts("n9") for host in ("lb.example", "10.0.0.9", "FD00:")), cluster.hosts("n9"))
    for turn in range(2):
        said = cluster.cert("node n9 " + " ".join(f"{name}{turn}.example" for name in "abcdefghijklmno"), status=None)
    expect("delete certificates/n9/node.crt" in said, f"too many hosts: {said}")
    (cluster.folder / "certificates/n9/node.crt").unlink()
    cluster.cert("node n9 lb.example")
    expect("10.0.0.9" not in cluster.hosts("n9"), "the former hosts are gone")
    for host, why in (("10.0.0.256", "0 to 255"), ("10.0.0.9/24", "remove the /24")):
        expect(why in cluster.cert(f"node n9 {host}", USAGE), host)


def a_file_without_the_host_is_refused(cluster):
    n1, n2 = cluster
    wait_noted(n2, n2.host)
    served = ssl.get_server_certificate(("127.0.0.1", n2.client_port))
    cluster.start_over(n2)
    until(lambda: n2.log.read_text().count("certificate_kept") == 2, RELOAD_SECONDS, "both ports keep their files")
    expect(ssl.get_server_certificate(("127.0.0.1", n2.client_port)) == served, "clients get the former one")
    expect(n2.status()["warning"].count(LACKS) == 1, f"the status warns once: {n2.status()['warning']}")
    expect(LACKS in check(n2, USAGE), "--check refuses it")
    expect(LACKS in check(n2, USAGE, data_dir=cluster.folder / "new"), "also for a new node")
    n1.stop()
    n1.start().wait_ready()  # new connections to n2
    n2.stop()
    expect(LACKS in sh(shlex.join(n2.command()), status=IN_THE_WAY), "a start refuses it")
    check(n2, allow_plain_peers=True)
    (n2.data / "peer.urls").unlink()  # as after an upgrade
    n2.start()
    until(lambda: "certificate_lacks_host" in n2.log.read_text(), RELOAD_SECONDS, "it starts, and warns")
    cluster.cert(f"node n2 {n2.host}")  # the remedy
    cluster.copy(n2)
    n2.wait_ready()
    until(lambda: LACKS not in n2.status()["warning"], RELOAD_SECONDS, "the warning ends")


def it_is_refused_from_the_start_on(cluster):
    n2, bad = cluster[2], cluster.folder / "bad"
    wait_noted(n2, n2.host)
    n2.stop()
    cluster.start_over(n2)
    (n2.folder / "tls").rename(bad)
    cluster.cert(f"node n2 {n2.host}")
    cluster.copy(n2)
    n2.log.write_text("")
    n2.start()
    until(lambda: " mounted " in n2.log.read_text(), RELOAD_SECONDS, "both ports have read the files")
    shutil.copytree(bad, n2.folder / "tls", dirs_exist_ok=True)
    until(lambda: LACKS in n2.log.read_text(), RELOAD_SECONDS, "it has seen the new file")
    expect("certificate_replaced" not in n2.log.read_text(), "it keeps the former one")
    cluster.copy(n2)
    n2.wait_ready()


def the_url_in_the_cluster_counts(cluster):
    """After `member update`, the options may keep the URL with which the member began."""
    n1, n2 = cluster
    moved, wrong = (f"https://127.0.0.{number}:{n2.peer_port}" for number in (22, 33))
    cluster.cert("node n2 127.0.0.22")
    cluster.copy(n2)
    n1.etcfs("member", "update", "n2", moved)
    wait_noted(n2, "127.0.0.22")
    n2.stop()
    cluster.start_over(n2, "127.0.0.22")
    n2.options["listen_peer_urls"] = moved
    n2.start().wait_ready()
    save(n2 / "moved", "yes")
    said = check(n2, USAGE, initial_cluster=f"{n1.peer},n2={wrong}", listen_peer_urls=wrong)
    expect("does not cover 127.0.0.33" in said, f"a new URL in the options would be published: {said}")


def a_node_that_is_alone_is_warned_of_its_host_and_its_ca(cluster):
    sh("mkdir short && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout short/ca.key "
       "-out short/ca.crt -subj /CN=short -days 3", cwd=cluster.folder)
    expect("The CA itself expires on that day" in cluster.cert("node --dir short alone"), "a renewal does not help")
    node = Node("alone", cluster.folder / "alone", cluster.ports)
    node.scheme, node.host = "https", "127.0.0.12"
    node.options.update(initial_cluster=node.peer, certificates=cluster.folder / "short/alone")
    cluster.nodes.append(node)
    node.start().wait_ready()
    until(lambda: LACKS in node.status()["warning"], RELOAD_SECONDS, "the status names the host")
    expect("ca.crt: the CA CN=short expires in" in node.status()["warning"], node.status()["warning"])
    node.stop()
    (node.options["certificates"] / "has-run").unlink()
    check(node, data_dir=cluster.folder / "new")
    node.start().wait_ready()


if __name__ == "__main__":
    run(Renewing(2, starts=False), a_renewal_keeps_the_hosts, a_file_without_the_host_is_refused,
        it_is_refused_from_the_start_on, the_url_in_the_cluster_counts,
        a_node_that_is_alone_is_warned_of_its_host_and_its_ca, needs=["openssl"])
