#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Clients use a node over https: etcdctl, curl and python3-etcd3, with and without certificates, and while the files of
the certificate change."""

import base64
import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import time
import types
import warnings
from pathlib import Path

from lib import etcdctl
from lib.cluster import Cluster
from lib.debian import etcd3
from lib.harness import Failure, expect, load, scaled, sh, until
from lib.restarts import restart
from lib.runner import after, run

SOURCE = Path(__file__).resolve().parents[2]
READY_SECONDS = 30
RELOAD_SECONDS = 20  # The daemon looks every 3 s.
REFUSED_SECONDS = 10
SILENT_SECONDS = 25  # A handshake may take 10 s.
IN_TIME_SECONDS = 8
CROWD = round(200 / scaled(1))  # The node must answer all of them within these 10 s, also on a slow machine.
VALUE = b"x" * 1_000_000
HALF_SECONDS = 7  # Two looks.
USAGE, IN_THE_WAY = 2, 3


class Secured(Cluster):
    """One node with an http port, an https port for everybody, and files to change."""

    def __init__(self):
        super().__init__(1, starts=False)
        self.contexts = {}

    def __enter__(self):
        super().__enter__()
        self.made, self.used = self.folder / "made", self.folder / "used"
        sh(f"sh '{SOURCE}/tests/support/certificates.sh' '{self.made}'")
        self.used.mkdir()
        self.use("server.crt", "cert")
        self.use("server.key", "key")
        self.use("none.crl", "crl")
        self.port = self.ports.take()
        self.url = f"https://127.0.0.1:{self.port}"
        self.client = types.SimpleNamespace(name="n1", client_url=self.url)
        self[1].options["listen_client_urls"] += f",{self.url}"
        self[1].options.update(cert_file=self.used / "cert", key_file=self.used / "key")
        os.environ["ETCDCTL_CACERT"] = str(self.made / "ca.crt")
        self.start()
        self.wait_healthy()
        return self

    def wait_healthy(self):
        """The cluster knows the client URLs soon after the start."""
        until(lambda: "true" in sh(f"curl -sS {self[1].client_url}/health"), READY_SECONDS, "the node is healthy")

    def use(self, name, place):
        """Replaces a file of the daemon, as tools for certificates do."""
        shutil.copy(self.made / name, self.used / "new")
        (self.used / "new").rename(self.used / place)

    def trust(self, name=None):
        """The TLS context of a client with this certificate."""
        context = ssl.create_default_context(cafile=self.made / "ca.crt")
        if name:
            context.load_cert_chain(self.made / f"{name}.crt", self.made / f"{name}.key")
        return context

    def connect(self, name=None):
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=scaled(20), context=self.trust(name))

    def python(self, **options):
        return etcd3.client(host="127.0.0.1", port=self.port, ca_cert=str(self.made / "ca.crt"), timeout=scaled(60),
                            **options)

    def served(self):
        """The certificate that the node shows, in PEM."""
        return ssl.get_server_certificate(("127.0.0.1", self.port)).strip()

    def curl(self, words, name=None, status=0):
        identity = f"--cert {self.made}/{name}.crt --key {self.made}/{name}.key" if name else ""
        return sh(f"curl -sS --cacert {self.made}/ca.crt {identity} {words}", status=status)

    def restart(self, **changes):
        self[1].stop()
        self[1].options.update(changes)
        self.start()
        self.wait_healthy()

    def log(self):
        return self[1].log.read_text()


def health(connection):
    connection.request("GET", "/health")
    return connection.getresponse().read()


def every_interface_is_served(secured):
    etcdctl.put(secured.client, "/motd", b"hello")
    expect((secured[1].mount / "motd").read_text() == "hello", "the file has what was put over https")
    for version in ("--http1.1", "--http2", "--no-alpn"):
        expect("true" in secured.curl(f"{version} {secured.url}/health"), f"/health with {version}")
    expect("certificate_expiry" in secured.curl(f"{secured.url}/metrics"), "/metrics has the expiry")
    found = secured.curl(f"{secured.url}/v3/kv/range -d '{{\"key\": \"L21vdGQ=\"}}'")
    expect("aGVsbG8=" in found, f"JSON: {found}")
    client = secured.python()
    expect(client.get("/motd")[0] == b"hello", "python3-etcd3 reads the key")
    urls = etcdctl.ask(secured.client, "member", "list")["members"][0]["clientURLs"]
    expect(secured.url in urls, f"the list of members has {urls}")


def websockets_are_served(secured):
    with socket.create_connection(("127.0.0.1", secured.port), scaled(20)) as plain:
        with secured.trust().wrap_socket(plain, server_hostname="127.0.0.1") as stream:
            stream.sendall(b"GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                           b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
            said = stream.recv(1000)
            expect(b" 101 " in said, f"the answer is {said}")


def large_values_pass_in_both_directions(secured):
    client = secured.python(grpc_options={"grpc.max_receive_message_length": 1 << 30}.items())
    for number in range(8):
        client.put(f"/large/{number}", VALUE)
    found = [value for value, _ in client.get_prefix("/large/")]
    expect(found == [VALUE] * 8, f"{len(found)} values came back")
    client.delete_prefix("/large/")


def is_held_up(port, reader_port):
    """Whether the sender waits for the reader's window to open: its timer is 4 in /proc/net/tcp."""
    rows = map(str.split, load("/proc/net/tcp").splitlines()[1:])
    return any((row[1][-4:], row[2][-4:], row[5][:2]) == (f"{port:04X}", f"{reader_port:04X}", "04") for row in rows)


def a_slow_reader_gets_the_whole_answer(secured):
    """The client reads when the node's socket is full."""
    for number in range(8):
        etcdctl.put(secured.client, f"/slow/{number}", VALUE)
    body = json.dumps({"key": base64.b64encode(b"/slow/").decode(), "range_end": base64.b64encode(b"/slow0").decode()})
    with socket.create_connection(("127.0.0.1", secured.port), scaled(30)) as plain:
        with secured.trust().wrap_socket(plain, server_hostname="127.0.0.1") as stream:
            stream.sendall(f"POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
            until(lambda: is_held_up(secured.port, stream.getsockname()[1]), READY_SECONDS, "the window is closed")
            expect(b"true" in health(secured.connect()), "others are served meanwhile")
            answer = http.client.HTTPResponse(stream, method="POST")
            answer.begin()
            found = json.loads(answer.read())["kvs"]
    expect([base64.b64decode(record["value"]) for record in found] == [VALUE] * 8, f"{len(found)} values came")


def wrong_schemes_are_explained(secured):
    said = sh(f"curl -sS -i http://127.0.0.1:{secured.port}/health")
    expect(" 400 " in said and "use https://" in said, f"plain HTTP is answered with {said}")
    until(lambda: "speaks HTTP without TLS" in secured.log(), 10, "the log says so")
    sh(f"curl -ksS https://127.0.0.1:{secured[1].client_port}/health", status=35)
    until(lambda: "client_speaks_tls address=127.0.0.1" in secured.log(), 10, "the log says that the URL is http")


def a_renewal_disturbs_nobody(secured):
    open_one = secured.connect()
    health(open_one)
    before = secured.served()
    secured.use("renewed.crt", "cert")  # half of a pair
    deadline = time.monotonic() + HALF_SECONDS
    while time.monotonic() < deadline:
        expect(secured.served() == before, "half a pair is not used")
        time.sleep(0.2)
    secured.use("renewed.key", "key")
    renewed = (secured.made / "renewed.crt").read_text().strip()
    until(lambda: secured.served() == renewed, RELOAD_SECONDS, "the new certificate is served")
    expect(b"true" in health(open_one), "the open connection goes on")
    until(lambda: "certificate_expires" in secured.log(), 10, "the log warns, because it has ten days left")
    expect("the certificate for clients expires at" in secured[1].etcfs("status"), "the status has the expiry")


def a_silent_client_is_dropped(secured):
    with socket.create_connection(("127.0.0.1", secured.port), scaled(SILENT_SECONDS)) as silent:
        expect(b"true" in health(secured.connect()), "others are served meanwhile")
        expect(silent.recv(1) == b"", "the connection is closed")
    until(lambda: "the handshake took too long" in secured.log(), 10, "the log says why")


def a_crowd_is_served(secured):
    """All handshakes begin at once, and the node answers each. This script ends them one after another, the newest
    first. On a busy machine it is too late with the oldest, and the node rightly drops these."""
    context, crowd, in_time = secured.trust(), {}, []
    with contextlib.ExitStack() as stack:
        for _ in range(CROWD):
            began = time.monotonic()
            stream = stack.enter_context(context.wrap_socket(
                socket.create_connection(("127.0.0.1", secured.port), scaled(30)), server_hostname="127.0.0.1",
                do_handshake_on_connect=False))
            crowd[stream] = began
            stream.setblocking(False)
            with contextlib.suppress(ssl.SSLWantReadError):
                stream.do_handshake()
        for stream, began in reversed(crowd.items()):
            stream.settimeout(scaled(30))
            stream.do_handshake()
            if time.monotonic() - began < IN_TIME_SECONDS:
                stream.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")
                in_time.append(stream)
        expect(in_time, "some clients have ended their handshakes in time")
        for stream in in_time:
            expect(b" 200 " in stream.recv(1000), "each of them is served")


def a_restart_in_place_needs_a_whole_pair(secured):
    shutil.copy(secured.used / "key", secured.made / "former.key")
    secured.use("alice.key", "key")
    secured[1].signal(signal.SIGUSR2)
    until(lambda: "successor_refused" in secured.log(), READY_SECONDS, "the restart is refused")
    expect(b"true" in health(secured.connect()), "the daemon continues")
    secured.use("former.key", "key")


def a_restart_in_place_serves_it_again(secured):
    restart(secured[1])
    until(lambda: b"true" in health(secured.connect()), READY_SECONDS, "https is served")


def wrong_files_are_told_at_the_start(secured):
    for words, status in ((["--check"], USAGE), ([], IN_THE_WAY)):
        command = secured[1].command(key_file=secured.made / "alice.key", data_dir=secured.folder / "other", mount=None)
        done = subprocess.run([*command, *words], capture_output=True, text=True, timeout=scaled(60), check=False)
        expect(done.returncode == status and "key does not match" in done.stderr, f"{done.returncode}: {done.stderr}")


def old_versions_are_refused(secured):
    context = secured.trust()
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    with socket.create_connection(("127.0.0.1", secured.port), scaled(REFUSED_SECONDS)) as plain:
        try:
            context.wrap_socket(plain, server_hostname="127.0.0.1")
            raise Failure("TLS 1.1 is served")
        except ssl.SSLError as error:
            expect("alert protocol version" in str(error), f"the client reads {error}")
    until(lambda: "unsupported protocol" in secured.log(), 10, "the log says so")


def resume(secured, name, session=None):
    """The session of a new connection, which may resume an earlier one. The tickets come with the first answer."""
    with socket.create_connection(("127.0.0.1", secured.port), scaled(REFUSED_SECONDS)) as plain:
        context = secured.contexts.setdefault(name, secured.trust(name))  # a session belongs to its context
        with context.wrap_socket(plain, server_hostname="127.0.0.1", session=session) as stream:
            stream.sendall(b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")
            expect(b" 200 " in stream.recv(1000), f"{name} is served")
            expect(stream.session_reused == (session is not None), f"{name} resumes the session")
            return stream.session


def a_revoked_client_is_disconnected(secured):
    secured.restart(trusted_ca_file=secured.made / "ca.crt", client_crl_file=secured.used / "crl")
    open_ones = {name: secured.connect(name) for name in ("alice", "bob")}
    for name, connection in open_ones.items():
        expect(b"true" in health(connection), f"{name} is served")
    session = resume(secured, "bob", resume(secured, "bob"))
    secured.use("bob.crl", "crl")
    open_ones["bob"].sock.settimeout(scaled(REFUSED_SECONDS))
    expect(open_ones["bob"].sock.recv(1) == b"", "the open connection of bob is closed")
    until(lambda: "the certificate was revoked" in secured.log(), 10, "the log says so")
    expect(b"true" in health(open_ones["alice"]), "the one of alice is not")
    try:
        resume(secured, "bob", session)
        raise Failure("bob is served, with an old session")
    except ssl.SSLError as error:
        expect("revoked" in str(error), f"bob reads {error}")


@after(a_revoked_client_is_disconnected)
def only_certified_clients_are_served(secured):
    reasons = {"bob": "revoked", "late": "expired", "early": "not yet valid", "mallory": "issuer", "host": "purpose",
               None: "did not return a certificate"}
    for name, reason in reasons.items():
        said = secured.curl(f"{secured.url}/health", name, status=None)
        expect("true" not in said and "alert" in said, f"{name} reads {said}")
        until(lambda words=("tls_refused", reason, "address=127.0.0.1", name or ""):
              any(all(word in line for word in words) for line in secured.log().splitlines()), 10,
              f"the log tells why {name} is refused")
    os.environ.update(ETCDCTL_CERT=str(secured.made / "alice.crt"), ETCDCTL_KEY=str(secured.made / "alice.key"))
    etcdctl.put(secured.client, "/motd", b"hello")
    expect(etcdctl.get(secured.client, "/motd")["value"] == b"hello", "etcdctl shows alice's certificate")
    client = secured.python(cert_cert=str(secured.made / "alice.crt"), cert_key=str(secured.made / "alice.key"))
    expect(client.get("/motd")[0] == b"hello", "python3-etcd3 shows it, too")
    secured.use("old.crl", "crl")
    until(lambda: "crl_outdated" in secured.log(), RELOAD_SECONDS, "the log warns of an old list")
    expect("true" in secured.curl(f"{secured.url}/health", "alice"), "an old list does not refuse everybody")
    expect("the certificate revocation list is out of date" in secured[1].etcfs("status"), "the status says so, too")


@after(only_certified_clients_are_served)
def the_audit_log_names_the_certificate(secured):
    audit = secured.folder / "audit"
    secured.restart(client_cert_auth=True, audit_log=audit)
    etcdctl.put(secured.client, "/named", b"by alice")
    until(lambda: any(line.get("user") == "alice" and '"/named"' in json.dumps(line)
                      for line in map(json.loads, audit.read_text().splitlines())), 10,
          "the common name is the author")


if __name__ == "__main__":
    run(Secured(), every_interface_is_served, websockets_are_served, large_values_pass_in_both_directions,
        a_slow_reader_gets_the_whole_answer, wrong_schemes_are_explained, a_renewal_disturbs_nobody,
        a_silent_client_is_dropped, a_crowd_is_served, a_restart_in_place_needs_a_whole_pair,
        a_restart_in_place_serves_it_again, wrong_files_are_told_at_the_start, old_versions_are_refused,
        a_revoked_client_is_disconnected, only_certified_clients_are_served, the_audit_log_names_the_certificate,
        needs=["etcdctl", "curl", "openssl"], essential=[every_interface_is_served, websockets_are_served])
