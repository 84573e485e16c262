#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Malicious clients on the client port: they neither end the daemon, nor fill its memory, nor block other clients."""

import contextlib
import http.client
import json
import resource
import select
import socket
import struct

from lib.cluster import Ports, is_sanitized
from lib.etcd import websocket_client as websocket
from lib.etcd.servers import Etcfsd
from lib.harness import expect, scaled, until
from lib.runner import run

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = 0, 1, 3, 4, 6, 7, 8, 9
END_STREAM, END_HEADERS, ACK = 1, 4, 1
LARGE = b"\x0a\x05large\x12\x05largf"  # a RangeRequest from "large" to "largf"
GROWTH_BYTES_MAX = 200 << 20  # of the daemon's memory
HONEST_SECONDS = 20  # enough for a sanitized daemon on a busy machine
STALLED_SECONDS = 20  # then a sender concludes that the server has stopped reading, which is no failure
GIVEN_UP_SECONDS = 60
IDLE_CLIENTS, FILES = 1900, 4096
STREAMS = 100_000  # of one connection; each takes about 1.5 KiB
REPEATED_MAX = 3  # attempts to connect: after a refusal by the kernel, a client tries again after a second


class Daemon:
    def __enter__(self):
        self.server = Etcfsd(Ports())
        self.server.begin()
        self.server.wait_ready()
        self.count, self.memory = 0, 0
        self.honest()
        self.memory = self.resident()
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(self.server.log_tail())
        self.kill_all()

    def kill_all(self):
        self.server.end()

    def resident(self):
        with open(f"/proc/{self.server.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) << 10 for line in file if line.startswith("VmRSS"))

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.server.port), scaled(HONEST_SECONDS))

    def connect2(self, settings=b""):
        """Opens a connection of HTTP/2, and sends its preface."""
        connection = self.connect()
        connection.sendall(PREFACE + frame(SETTINGS, 0, 0, settings))
        return connection

    def honest(self):
        """Checks that other clients are still served."""
        self.count += 1
        value = f"{self.count:08}"
        for path, message in (("put", {"key": "aG9uZXN0", "value": value}), ("range", {"key": "aG9uZXN0"})):
            client = http.client.HTTPConnection("127.0.0.1", self.server.port, timeout=scaled(HONEST_SECONDS))
            client.request("POST", f"/v3/kv/{path}", json.dumps(message))
            answer = json.loads(client.getresponse().read())
            client.close()
        expect(answer["kvs"][0]["value"] == value, f"another client is served: {answer}")

    def unharmed(self):
        self.server.expect_running()
        self.honest()
        growth = self.resident() - self.memory
        expect(not self.memory or is_sanitized() or growth < GROWTH_BYTES_MAX, f"memory grew by {growth >> 20} MiB")


def frame(kind, flags, stream, body=b""):
    return struct.pack(">I", len(body))[1:] + bytes([kind, flags]) + struct.pack(">I", stream) + body


def text(value):
    return bytes([len(value)]) + value


def head(path=b"/etcdserverpb.KV/Range"):
    """Headers by RFC 7541, uncompressed, with indexes of the static table only."""
    return (b"\x83\x86" + b"\x04" + text(path) + b"\x01" + text(b"h") + b"\x0f\x10" + text(b"application/grpc") +
            b"\x00" + text(b"te") + text(b"trailers"))


def call(stream, message, path=b"/etcdserverpb.KV/Range"):
    body = b"\0" + struct.pack(">I", len(message)) + message
    return frame(HEADERS, END_HEADERS, stream, head(path)) + frame(DATA, END_STREAM, stream, body)


def streams_of_answers(connection, data, count):
    """Sends the data and reads at the same time, until `count` DATA frames have come. Returns their streams."""
    connection.setblocking(False)
    came, streams, at = bytearray(), [], 0
    while len(streams) < count:
        senders = [connection] if at < len(data) else []
        readable, writable, _ = select.select([connection], senders, [], scaled(HONEST_SECONDS))
        expect(readable or writable, f"no progress after {len(streams)} answers, and {at} of {len(data)} bytes")
        if writable:
            at += connection.send(data[at:at + (1 << 16)])
        if readable:
            piece = connection.recv(1 << 20)
            expect(piece, f"the connection ended after {len(streams)} answers")
            came += piece
        start = 0
        while len(came) >= start + 9 and len(came) >= start + 9 + int.from_bytes(came[start:start + 3], "big"):
            if came[start + 3] == DATA:
                streams.append(int.from_bytes(came[start + 5:start + 9], "big"))
            start += 9 + int.from_bytes(came[start:start + 3], "big")
        del came[:start]
    return streams


def is_over(connection):
    """Whether the server has closed the connection, possibly after an answer."""
    readable, _, _ = select.select([connection], [], [], 0)
    if not readable:
        return False
    try:
        return connection.recv(1 << 16) == b""
    except ConnectionError:
        return True


def send_until_refused(connection, piece, bytes_max):
    """Sends a piece again and again until the server refuses it. Fails if the server takes bytes_max."""
    sent = 0
    connection.settimeout(STALLED_SECONDS)
    with contextlib.suppress(ConnectionError, TimeoutError):
        while sent < bytes_max:
            if is_over(connection):
                break
            connection.sendall(piece)
            sent += len(piece)
    expect(sent < bytes_max, f"the server took {sent} bytes, and did not refuse more")
    return sent


def send_all(connection, data):
    """Sends as much as the server takes. Answers are read, so that they do not block the server."""
    connection.setblocking(False)
    at = 0
    while at < len(data):
        readable, writable, _ = select.select([connection], [connection], [], scaled(HONEST_SECONDS))
        expect(readable or writable, "the server neither reads from the connection nor closes it")
        try:
            if readable and connection.recv(1 << 16) == b"":
                return False
            if writable:
                at += connection.send(data[at:at + (1 << 16)])
        except ConnectionError:
            return False
    return True


# ---- HTTP/1.1 ----


def slow_requests_are_given_up(daemon):
    slow = [daemon.connect() for _ in range(200)]
    for connection in slow:
        connection.sendall(b"POST /v3/kv/range HTTP/1.1\r\nHost: h\r\nX-")
    daemon.unharmed()
    left = list(slow)

    def all_given_up():
        for connection in list(left):
            with contextlib.suppress(OSError):
                connection.send(b"a")
            if is_over(connection):
                left.remove(connection)
        return not left

    until(all_given_up, GIVEN_UP_SECONDS, "the server closes all slow requests")
    daemon.unharmed()


def endless_headers_have_an_end(daemon):
    connection = daemon.connect()
    connection.sendall(b"GET /health HTTP/1.1\r\n")
    send_until_refused(connection, b"X-More: " + b"x" * 1000 + b"\r\n", 8 << 20)
    connection = daemon.connect()
    send_until_refused(connection, b"x" * 1000, 8 << 20)
    daemon.unharmed()


def giant_bodies_are_refused(daemon):
    for size in ("99999999999999999999", str(1 << 62), str(1 << 31), "-1"):
        connection = daemon.connect()
        connection.sendall(f"POST /v3/kv/put HTTP/1.1\r\nHost: h\r\nContent-Length: {size}\r\n\r\n".encode())
        send_until_refused(connection, b"x" * 65536, 64 << 20)
    connection = daemon.connect()
    connection.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\nFFFFFFFFFF\r\n")
    send_until_refused(connection, b"x" * 65536, 64 << 20)
    daemon.unharmed()


def who_has_sent_all_is_answered(daemon):
    connection = daemon.connect()
    connection.sendall(b"GET /version HTTP/1.1\r\nHost: h\r\n\r\n")
    connection.shutdown(socket.SHUT_WR)
    said = b""
    while piece := connection.recv(4096):
        said += piece
    expect(b"etcdserver" in said, f"a connection that is closed in one direction gets its answer: {said}")
    daemon.unharmed()


def sockets_that_are_left_half_open(daemon):
    kept = [daemon.connect() for _ in range(300)]
    for connection in kept:
        connection.sendall(PREFACE[:10])
        connection.shutdown(socket.SHUT_WR)
    until(lambda: all(is_over(connection) for connection in kept[:10]), GIVEN_UP_SECONDS,
          "the server closes connections with half a preface")
    daemon.unharmed()


# ---- WebSocket ----


def messages_that_never_end(daemon):
    for path in ("/v3/watch", "/v3/kv/range"):
        told = websocket.WebSocket(daemon.server.port, path)
        told.send(websocket.frame(websocket.TEXT, b"{", final=False))
        send_until_refused(told.connection, websocket.frame(0, b" " * 65536, final=False), 64 << 20)
        told = websocket.WebSocket(daemon.server.port, path)
        told.send(websocket.frame(websocket.TEXT, b"{", length=(1 << 64) - 1))
        send_until_refused(told.connection, b" " * 65536, 64 << 20)
    daemon.unharmed()


def pings_whose_answers_nobody_reads(daemon):
    told = websocket.WebSocket(daemon.server.port, "/v3/watch")
    told.connection.settimeout(STALLED_SECONDS)
    pings = websocket.frame(websocket.PING, b"x" * 125) * 1000
    with contextlib.suppress(ConnectionError, TimeoutError):
        for _ in range(500):
            told.send(pings)
    daemon.unharmed()


def watches_whose_answers_nobody_reads(daemon):
    told = websocket.WebSocket(daemon.server.port, "/v3/watch")
    told.connection.settimeout(1)
    requests = websocket.frame(websocket.TEXT, b'{"create_request":{"key":"YQ=="}}{"progress_request":{}}') * 1000
    with contextlib.suppress(ConnectionError, TimeoutError):
        for _ in range(100):
            told.send(requests)
    daemon.unharmed()


def offers_that_say_nothing_more(daemon):
    """The server waits for the rest of the message, without cost for other clients."""
    kept = [websocket.WebSocket(daemon.server.port, "/v3/kv/range") for _ in range(200)]
    for told in kept:
        told.send(websocket.frame(websocket.TEXT, b"{}")[:3])
    daemon.unharmed()
    until(lambda: all(is_over(told.connection) for told in kept[:10]), GIVEN_UP_SECONDS,
          "the server closes connections with half a frame")


# ---- HTTP/2 ----


def a_call_in_these_frames_is_answered(daemon):
    """Proves that the frames of the other cases have no mistake that would be a reason to refuse them."""
    connection = daemon.connect2()
    connection.sendall(call(1, LARGE))
    file = connection.makefile("rb")
    kinds = []
    while kinds[-1:] != [(HEADERS, 1, END_STREAM)]:
        prefix = file.read(9)
        expect(len(prefix) == 9, f"the connection ended after {kinds}")
        file.read(int.from_bytes(prefix[:3], "big"))
        kinds.append((prefix[3], prefix[8], prefix[4] & END_STREAM))
    expect((DATA, 1, 0) in kinds, f"the answer has a message: {kinds}")
    daemon.unharmed()


def calls_that_are_reset_at_once(daemon):
    """Rapid reset, CVE-2023-44487."""
    connection = daemon.connect2()
    send_all(connection, b"".join(
        frame(HEADERS, END_HEADERS | END_STREAM, stream, head()) + frame(RST_STREAM, 0, stream, b"\0\0\0\x08")
        for stream in range(1, 40001, 2)))
    daemon.unharmed()


def retransmissions(connection):
    """tcpi_total_retrans of struct tcp_info (linux/tcp.h)."""
    return struct.unpack("100xI", connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104))[0]


def clients_that_stay_and_say_nothing(daemon):
    """Like etcd's own clients, each has a connection for as long as it runs."""
    with contextlib.ExitStack() as connections:
        repeated = 0
        for _ in range(IDLE_CLIENTS):
            connection = connections.enter_context(daemon.connect())
            repeated += retransmissions(connection)
            expect(repeated <= REPEATED_MAX, f"the connections are accepted at once, not after {repeated} refusals")
            connection.sendall(PREFACE + frame(SETTINGS, 0, 0, b""))
        daemon.unharmed()


def calls_that_are_begun_and_never_sent(daemon):
    connection = daemon.connect2()
    send_all(connection, b"".join(frame(HEADERS, END_HEADERS, stream, head()) for stream in range(1, 100001, 2)))
    daemon.unharmed()
    connection.close()
    daemon.unharmed()


def a_stream_for_each_of_very_many_watches(daemon):
    """Libraries of Java and Rust do this. Each watch is served, and so are other calls on that connection."""
    connection = daemon.connect2()
    connection.sendall(frame(WINDOW_UPDATE, 0, 0, b"\x7f\x00\x00\x00"))
    create = b"\x0a\x05\x0a\x03key"
    body = b"\0" + struct.pack(">I", len(create)) + create
    headers = head(b"/etcdserverpb.Watch/Watch")
    calls = b"".join(frame(HEADERS, END_HEADERS, stream, headers) + frame(DATA, 0, stream, body)
                     for stream in range(1, 2 * STREAMS, 2)) + call(2 * STREAMS + 1, LARGE)
    streams = streams_of_answers(connection, calls, STREAMS + 1)
    expect(sorted(streams) == list(range(1, 2 * STREAMS + 2, 2)), "each call has an answer")
    daemon.unharmed()
    connection.close()
    daemon.unharmed()


def large_messages_in_halves(daemon):
    """Many calls each send the first half of a message."""
    connection = daemon.connect2()
    half = b"\0" + struct.pack(">I", 1 << 20) + b"x" * 16000
    for stream in range(1, 20001, 2):
        if not send_all(connection, frame(HEADERS, END_HEADERS, stream, head()) + frame(DATA, 0, stream, half)):
            break
    daemon.unharmed()
    connection.close()
    daemon.unharmed()


def headers_that_go_on_for_ever(daemon):
    """CONTINUATION flood, CVE-2024-27316."""
    connection = daemon.connect2()
    connection.sendall(frame(HEADERS, 0, 1, head()))
    fields = (b"\x00" + text(b"x-more") + text(b"y" * 100)) * 100
    send_until_refused(connection, frame(CONTINUATION, 0, 1, fields), 64 << 20)
    connection = daemon.connect2()
    connection.sendall(frame(HEADERS, 0, 1, head()))
    send_until_refused(connection, frame(CONTINUATION, 0, 1) * 1000, 64 << 20)
    daemon.unharmed()


def lengths_that_are_giant(daemon):
    connection = daemon.connect2()
    connection.sendall(b"\xff\xff\xff" + bytes([DATA, 0]) + struct.pack(">I", 1))
    send_until_refused(connection, b"x" * 65536, 64 << 20)
    connection = daemon.connect2()
    connection.sendall(frame(HEADERS, END_HEADERS, 1, head()) + frame(DATA, 0, 1, b"\0\xff\xff\xff\xff" + b"x" * 1000))
    daemon.unharmed()
    connection = daemon.connect2()
    connection.sendall(call(1, b"\x0a\xff\xff\xff\xff\x0f"))
    daemon.unharmed()


def pings_and_settings_without_end(daemon):
    for piece in (frame(PING, 0, 0, b"12345678"), frame(SETTINGS, 0, 0, b"\0\x03\0\0\0\x64")):
        connection = daemon.connect2()
        connection.settimeout(STALLED_SECONDS)
        with contextlib.suppress(ConnectionError, TimeoutError):
            for _ in range(200):
                connection.sendall(piece * 1000)  # the answers are not read
        daemon.unharmed()


def answers_that_nobody_fetches(daemon):
    """A client without a flow-control window asks for a large range on each of several streams."""
    for number in range(4):
        client = http.client.HTTPConnection("127.0.0.1", daemon.server.port, timeout=scaled(HONEST_SECONDS))
        client.request("POST", "/v3/kv/put", json.dumps({"key": f"bGFyZ2Uv{number:04}", "value": "QUFB" * 300_000}))
        client.getresponse().read()
        client.close()
    connection = daemon.connect2(b"\0\x04\0\0\0\0")  # INITIAL_WINDOW_SIZE 0
    send_all(connection, b"".join(call(stream, LARGE) for stream in range(1, 41, 2)))
    daemon.unharmed()


def windows_that_overflow(daemon):
    connection = daemon.connect2()
    connection.sendall(frame(WINDOW_UPDATE, 0, 0, b"\x7f\xff\xff\xff") * 2)
    until(lambda: is_over(connection), GIVEN_UP_SECONDS, "the server closes a connection whose window overflows")
    daemon.unharmed()


def frames_of_chance(daemon):
    """Random kinds, flags, streams and lengths, from a seed. Nonsense ends only its own connection."""
    import random
    dice = random.Random(7)
    for _ in range(200):
        connection = daemon.connect2()
        with contextlib.suppress(ConnectionError, TimeoutError):
            for _ in range(dice.randrange(1, 8)):
                body = dice.randbytes(dice.choice((0, 1, 4, 5, 6, 8, 9, 100)))
                stream = dice.choice((0, 1, 2, 3, 1 << 30))
                connection.sendall(frame(dice.randrange(12), dice.randrange(256), stream, body))
        connection.close()
    daemon.unharmed()


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    run(Daemon(),
        slow_requests_are_given_up, endless_headers_have_an_end, giant_bodies_are_refused, who_has_sent_all_is_answered,
        sockets_that_are_left_half_open, messages_that_never_end, pings_whose_answers_nobody_reads,
        watches_whose_answers_nobody_reads, offers_that_say_nothing_more, a_call_in_these_frames_is_answered,
        calls_that_are_reset_at_once, clients_that_stay_and_say_nothing, calls_that_are_begun_and_never_sent,
        a_stream_for_each_of_very_many_watches, large_messages_in_halves,
        headers_that_go_on_for_ever, lengths_that_are_giant, pings_and_settings_without_end,
        answers_that_nobody_fetches, windows_that_overflow, frames_of_chance, mounts=False)
