#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The port of --listen-metrics-urls serves metrics, health, version and the page, and nothing else, even to root. It
shares no limit with the client port."""

import contextlib
import http.client
import signal
import socket
import ssl
import subprocess
import types

from lib import certificates, etcdctl
from lib.cluster import Cluster
from lib.harness import expect, save, scaled, sh, until
from lib.runner import run

SECONDS = 20
DESCRIPTORS = 512
CLIENTS_MAX, MONITORS_MAX = DESCRIPTORS // 2, DESCRIPTORS // 16
PATHS = ("/", "/metrics", "/version", "/health", "/health?serializable=true", "/livez", "/livez/serializable_read",
         "/readyz", "/readyz?verbose", "/readyz/linearizable_read", "/readyz/data_corruption", "/readyz/non_learner")
UPGRADES = {"/etcfs/control": {"Upgrade": "etcfs-control"},
            "/v3/watch": {"Upgrade": "websocket", "Sec-WebSocket-Version": "13",
                          "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}}
SECRET = "unmentionable"


class Monitored(Cluster):
    """One node with an http and an https URL for metrics. Its only client URL is http."""

    def __init__(self):
        super().__init__(1, starts=False)

    def __enter__(self):
        super().__enter__()
        self.made, self.crl = certificates.make(self.folder / "made"), self.folder / "used" / "crl"
        certificates.use(self.made, "none.crl", self.crl)
        self.plain, self.secure = self.ports.take(), self.ports.take()
        self[1].prefix += ["prlimit", f"--nofile={DESCRIPTORS}"]
        self[1].options.update(listen_metrics_urls=f"http://127.0.0.1:{self.plain},https://127.0.0.1:{self.secure}",
                               cert_file=self.made / "server.crt", key_file=self.made / "server.key",
                               trusted_ca_file=self.made / "ca.crt", client_crl_file=self.crl,
                               copy_to=self.folder / "copy", backup_dir=self.folder, cors="*")
        self.start()
        until(self.is_ready, SECONDS, "the node is ready")
        return self

    def is_ready(self):
        with contextlib.suppress(OSError):
            return ask(connect(self.plain), "/readyz")[0] == 200
        return False

    def connect_as(self, name):
        context = ssl.create_default_context(cafile=self.made / "ca.crt")
        context.load_cert_chain(self.made / f"{name}.crt", self.made / f"{name}.key")
        return http.client.HTTPSConnection("127.0.0.1", self.secure, timeout=scaled(SECONDS), context=context)

    def both(self):
        return connect(self.plain), self.connect_as("alice")


def connect(port):
    return http.client.HTTPConnection("127.0.0.1", port, timeout=scaled(SECONDS))


def ask(connection, path, method="GET", body=None, headers=None):
    connection.request(method, path, body, headers or {})
    answer = connection.getresponse()
    return answer.status, answer.read().decode() if answer.status != 101 else ""


def its_paths_answer_and_name_no_key(monitored):
    node = monitored[1]
    (node / SECRET).mkdir()
    save(node / SECRET / SECRET, SECRET)
    etcdctl.put(node, SECRET, SECRET.encode())
    etcdctl.run(node, "lock", SECRET, "true")
    etcdctl.run(node, "user", "add", f"{SECRET}:{SECRET}")
    etcdctl.run(node, "get", SECRET, "--rev", 1000, status=1)
    for connection in monitored.both():
        for path in PATHS:
            status, text = ask(connection, path)
            expect(status == 200, f"{path}: {status} {text}")
            expect(SECRET not in text and str(monitored.folder) not in text, f"{path} has a name: {text}")
        expect("etcd_server_has_leader 1" in ask(connection, "/metrics")[1], "the metrics are those of the node")


def nothing_else_is_served(monitored):
    """The client port shows that each request is a good one."""
    body, clients = '{"key": "AA==", "range_end": "AA=="}', monitored[1].client_port
    for path in ("/v3/kv/range", "/v3beta/kv/range"):
        expect(ask(connect(clients), path, "POST", body)[0] == 200, f"the client port serves {path}")
        for connection in monitored.both():
            status, text = ask(connection, path, "POST", body)
            expect(status == 404 and "serves only" in text, f"{path}: {status} {text}")
    for path, headers in UPGRADES.items():
        headers = {"Connection": "Upgrade", **headers}
        expect(ask(connect(clients), path, headers=headers)[0] == 101, f"the client port upgrades {path}")
        for connection in monitored.both():
            expect(ask(connection, path, headers=headers)[0] == 404, f"{path} is not upgraded")
    for path in ("/index.html", "/debug/vars", "/debug/pprof/", "/members", "/metrics/../v3/kv/range"):
        expect(ask(connect(monitored.plain), path)[0] == 404, f"there is no {path}")
    sh(f"curl -sS --http2-prior-knowledge {monitored[1].client_url}/version")
    said = sh(f"curl -sS --http2-prior-knowledge http://127.0.0.1:{monitored.plain}/version", status=None)
    expect("etcdserver" not in said, f"HTTP/2, and so gRPC, is not served: {said}")
    port = types.SimpleNamespace(name="n1", client_url=f"http://127.0.0.1:{monitored.plain}")
    expect("Error" in etcdctl.run(port, "--dial-timeout=300ms", "--command-timeout=300ms", "get", "/", status=None),
           "etcdctl gets no answer")


def https_has_the_rules_of_the_client_port(monitored):
    curl = f"curl -sS --cacert {monitored.made}/ca.crt --http2 https://127.0.0.1:{monitored.secure}/livez"
    said = sh(f"{curl} --cert {monitored.made}/alice.crt --key {monitored.made}/alice.key")
    expect(said == "ok\n", f"a client that prefers HTTP/2 is served: {said}")
    expect("alert" in sh(curl, status=None), "a client without a certificate is refused")
    bob = monitored.connect_as("bob")
    expect(ask(bob, "/livez")[0] == 200, "bob is served")
    certificates.use(monitored.made, "bob.crl", monitored.crl)
    expect(bob.sock.recv(1) == b"", "the revocation closes the connection")


def crowd(stack, port, count):
    address = "127.0.0.1", port
    return [stack.enter_context(socket.create_connection(address, scaled(SECONDS))) for _ in range(count)]


def a_full_port_leaves_the_other_one_open(monitored):
    node = monitored[1]
    with contextlib.ExitStack() as stack:
        expect(crowd(stack, node.client_port, CLIENTS_MAX + 1)[-1].recv(1) == b"", "the client port is full")
        expect(monitored.is_ready(), "a probe is served")
    with contextlib.ExitStack() as stack:
        silent = crowd(stack, monitored.plain, CLIENTS_MAX + 1)
        expect(monitored.is_ready(), "a probe is served, though silent clients fill its port")
        silent[-MONITORS_MAX].setblocking(False)
        expect(silent[-MONITORS_MAX].recv(1) == b"", "it has displaced the oldest one")
        etcdctl.put(node, "/motd", b"served")


def clients_that_have_left_delay_nobody(monitored):
    """The daemon searches all processes for each connection of root. Sockets that are in transit belong to no process,
    so these searches take the longest."""
    node, (here, there) = monitored[1], socket.socketpair()
    with here, there, contextlib.ExitStack() as stack:
        node.signal(signal.SIGSTOP)
        for _ in range(2):  # one message takes at most 253 descriptors
            with contextlib.ExitStack() as half:
                socket.send_fds(here, [b"."], [one.fileno() for one in crowd(half, node.client_port, CLIENTS_MAX // 2)])
        last = crowd(stack, node.client_port, 1)[0]
        node.signal(signal.SIGCONT)
        expect(last.recv(1) == b"", "the client port is full")
    etcdctl.put(node, "/motd", b"served")


def a_restart_in_place_serves_it_again(monitored):
    before = connect(monitored.plain)
    ask(before, "/livez")
    monitored[1].signal(signal.SIGUSR2)
    expect(before.sock.recv(1) == b"", "the former daemon leaves")
    until(monitored.is_ready, SECONDS, "the next daemon serves the port")
    expect(ask(monitored.connect_as("alice"), "/livez")[0] == 200, "also over https")


def wrong_urls_name_their_option(monitored):
    node, taken = monitored[1], f"http://127.0.0.1:{monitored.plain}"
    for changes, words in (({"listen_metrics_urls": node.client_url}, "--listen-client-urls already uses"),
                           ({"listen_metrics_urls": node.peer_url}, "--listen-peer-urls already uses"),
                           ({"cert_file": None, "key_file": None}, "--listen-metrics-urls: https requires"),
                           ({"listen_metrics_urls": taken, "listen_client_urls": "", "copy_to": None,
                             "initial_cluster": f"n1=tcp://127.0.0.1:{monitored.ports.take()}", "backup_dir": None},
                            "another port in --listen-metrics-urls")):
        done = subprocess.run(node.command(data_dir=monitored.folder / "other", mount=None, **changes),
                              capture_output=True, text=True, timeout=scaled(SECONDS), check=False)
        expect(done.returncode != 0 and words in done.stderr, f"{changes}: {done.stderr}")


if __name__ == "__main__":
    run(Monitored(), its_paths_answer_and_name_no_key, nothing_else_is_served, https_has_the_rules_of_the_client_port,
        a_full_port_leaves_the_other_one_open, clients_that_have_left_delay_nobody,
        a_restart_in_place_serves_it_again, wrong_urls_name_their_option, needs=["etcdctl", "curl", "openssl"])
