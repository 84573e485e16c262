# SPDX-License-Identifier: Apache-2.0
"""A client of one server. It sends the requests of a case step by step, and keeps a transcript of the answers.

In the transcript, words replace the values that must differ between two servers:

- ids of the cluster and of members: their owner; ids of leases that the server chose: their number;
- revisions: the distance from the revision at which the case began ("@+2");
- keys of a lease, and members: they are sorted, because one order is that of a hash table, and the other that of ids;
- the scheme of peer URLs, which is http for etcd and tcp for etcfs;
- the remaining time of a lease of 600 s: "nearly all";
- terms, indexes and sizes: "some", if they exist;
- URLs and ports of the server: their purpose.

Everything else stays as the server sent it, and is compared field by field.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import queue
import re
import signal
import subprocess
import threading
import time

from lib.debian import grpc
from lib.etcd.websocket_client import TEXT, WebSocket, frame
from lib.etcd.wire import Channel, error_text, show
from lib.harness import Failure, expect, scaled, until

ANSWER_SECONDS = 30  # for an answer that must come, also from a sanitized daemon
LONG_BYTES = 10_000  # a longer value is compared by its digest
QUIET_SECONDS = 0.3  # for an answer that must not come
NOT_YET_SECONDS = 20
SHORT_TTL = round(scaled(2))  # of a lease that expires in a case, but not before its keys are put
INVALID_ARGUMENT, FAILED_PRECONDITION = 3, 9
REVISIONS = {"revision", "create_revision", "mod_revision", "compact_revision", "hash_revision", "rev"}
SOME = {"raft_term", "raftIndex", "raftTerm", "raftAppliedIndex", "dbSize", "dbSizeInUse", "term"}
UNORDERED = {"keys", "members"}
SOON = 10  # seconds after a lease was granted; until then, nearly all of its time remains
LIFETIMES = (("TTL", "grantedTTL"), ("ttl", "granted-ttl"))  # remaining and granted time, in the API and in etcdctl
IDS = {"cluster_id", "member_id", "ID", "leader", "lease", "memberID"}
MEMBER_CHANGE = re.compile(r"member\W*(add|remove|update|promote)", re.IGNORECASE)  # a method, path or command
EVERYTHING = {"key": b"\0", "range_end": b"\0"}


def gateway_like_the_other(is_etcd, path, said):
    """Makes the answers of both gateways alike. The messages of Go's JSON reader are its own, and no client depends on
    them. For a failed precondition, etcd 3.4 answers 412, and etcd 3.6 (grpc-gateway v2) a bad request."""
    message = said.get("message")
    if not path.startswith("/v3/") or not isinstance(message, dict) or "code" not in message:
        return said
    if message["code"] == INVALID_ARGUMENT and not message["message"].startswith("etcdserver: "):
        return {**said, "message": {**message, "message": "not understood", "error": "not understood"}}
    if message["code"] == FAILED_PRECONDITION and is_etcd:
        if said["status"] != 412:
            raise ValueError(f"etcd 3.4 answers 412 to a failed precondition, not {said['status']}")
        return {**said, "status": 400}
    return said


class Client:
    def __init__(self, server, wire):
        self.server, self.wire = server, wire
        self.channel = Channel(wire, server.target)
        self.steps, self.names, self._streams, self._processes = [], {}, [], []
        self._leases, self._begun = 0, time.monotonic()
        header = self.ask("Maintenance.Status").header
        self.names = {header.cluster_id: "its cluster", header.member_id: "itself"}
        self.places = {server.port: "CLIENT", server.peer_port: "PEER"}
        self.own_id = header.member_id
        self.base = header.revision

    # ---- a case from its beginning to its end ----

    def revision(self):
        return self.ask("KV.Range", key="reset").header.revision

    def revision_here(self):
        """The revision of this member, which may differ from that of the others."""
        return self.ask("KV.Range", key="reset", serializable=True).header.revision

    def empty(self, revision):
        """Removes all keys and leases, and leaves the server at the revision after this one."""
        for lease in self.leases():
            self.ask("Lease.LeaseRevoke", ID=lease)
        while self.ask("KV.Put", key="reset").header.revision < revision:
            pass
        self.base = self.ask("KV.DeleteRange", **EVERYTHING).header.revision

    def leases(self):
        return [lease.ID for lease in self.ask("Lease.LeaseLeases").leases]

    def begin(self):
        self.steps, self._leases, self._begun = [], 0, time.monotonic()
        self.names = {key: name for key, name in self.names.items() if "lease" not in name}

    def finish(self):
        """Closes everything that the case has left open."""
        for stream in self._streams:
            stream.cancel_call()
        for process in self._processes:
            process.kill()
            process.wait()
            process.stdout.close()
            process.stdin.close()
            if process.stderr:
                process.stderr.close()
        self._streams, self._processes = [], []

    def close(self):
        self.finish()
        self.channel.close()

    # ---- requests ----

    def prepare(self, request):
        """etcd 3.4 answers a change of members before its Raft counts it as applied, and until then drops the next one
        without an answer (https://github.com/etcd-io/etcd/issues/14040). A linearizable read returns after that."""
        if self.server.name == "etcd" and MEMBER_CHANGE.search(request):
            with contextlib.suppress(Failure):  # the case may have shut this client out
                self.revision()

    def ask(self, method, metadata=(), **fields):
        """Returns the answer without a record in the transcript. An error of the server is a failure."""
        self.prepare(method)
        request = self.wire.make(self.wire.method(method).input_type, fields)
        try:
            return self.channel.unary(method, request, metadata)
        except grpc.RpcError as error:
            raise Failure(f"{self.server.name}: {method} {fields}: {error_text(error)}") from error

    def call(self, method, metadata=(), not_yet=None, **fields):
        """Returns the answer, or None for an error, and records either. An error with the text `not_yet` is temporary,
        and the call is repeated."""
        request = self.wire.make(self.wire.method(method).input_type, fields)
        label, end = f"{method} {_short(fields)}", time.monotonic() + scaled(NOT_YET_SECONDS)
        while True:
            self.prepare(method)
            try:
                answer = self.channel.unary(method, request, metadata)
                break
            except grpc.RpcError as error:
                if not_yet and not_yet in error_text(error) and time.monotonic() < end:
                    time.sleep(0.1)
                    continue
                self.record(label, error_text(error))
                return None
        if method == "Lease.LeaseGrant" and fields.get("ID", 0) == 0:
            self._leases += 1
            self.names[answer.ID] = f"lease {self._leases}"
        if method == "Cluster.MemberAdd":
            self.names[answer.member.ID] = "the new member"
        self.record(label, show(answer))
        return answer

    def later(self, method, **fields):
        """Starts a call that waits for something. Later.take() records its answer."""
        return Later(self, method, fields)

    def all(self, method, metadata=(), **fields):
        """Records a stream of answers as one list, when the stream has ended."""
        request = self.wire.make(self.wire.method(method).input_type, fields)
        answers = []
        try:
            for answer in self.channel.server_stream(method, request, metadata):
                answers.append(show(answer))
        except grpc.RpcError as error:
            answers.append(error_text(error))
        self.record(f"{method} {fields}", answers)
        return answers

    def raw(self, path, body, metadata=(), **more):
        """Sends bytes as a request. Of an answer, it only records that there was one."""
        try:
            self.channel.raw(path, body, metadata, **more)
            self.record(f"{path} {body[:40]!r}", "answered")
        except grpc.RpcError as error:
            self.record(f"{path} {body[:40]!r}", error_text(error))

    def stream(self, method, metadata=(), seconds=60):
        stream = Stream(self, method, metadata, seconds)
        self._streams.append(stream)
        return stream

    # ---- the JSON gateway, and other HTTP ----

    def post(self, path, message=None, body=None, **headers):
        """Sends a message, or `body` as it is, through the gateway. Returns the message of the answer, if there is
        one."""
        return self.http("POST", path, json.dumps(message or {}) if body is None else body, **headers)

    def http(self, verb, path, body=None, **headers):
        self.prepare(path)
        connection = http.client.HTTPConnection(self.server.target, timeout=scaled(ANSWER_SECONDS))
        connection.request(verb, path, body, headers)
        answer = connection.getresponse()
        text = answer.read().decode()
        connection.close()
        kind = answer.headers.get("content-type", "")
        said = {"status": answer.status, "type": kind, "text": text}
        if kind == "application/json" and text.startswith("{"):
            said = {"status": answer.status, "type": kind, "message": json.loads(text)}
        said = gateway_like_the_other(self.server.name == "etcd", path, said)
        self.record(f"{verb} {path} {'' if body is None else body[:200]}", said)
        return said.get("message")

    def post_stream(self, path, message, count, **headers):
        """Gives `count` messages of a stream of the gateway; then the client disconnects."""
        connection = http.client.HTTPConnection(self.server.target, timeout=scaled(ANSWER_SECONDS))
        connection.request("POST", path, json.dumps(message), headers)
        answer = connection.getresponse()
        self.record(f"POST {path} {message}", {"status": answer.status, "type": answer.headers.get("content-type", "")})
        for _ in range(count):
            yield self._streamed(path, answer.readline())
        connection.close()

    def websocket(self, path, **headers):
        told = Told(self, path, headers)
        self._streams.append(told)
        return told

    def _streamed(self, path, line):
        message = json.loads(line) if line else None
        self.record(f"{path} tells", message)
        return message

    # ---- etcdctl ----

    def run_etcdctl(self, *words, value=b"", seconds=ANSWER_SECONDS, **environment):
        """Runs etcdctl and returns the finished process without a record in the transcript."""
        self.prepare(str(words))
        return subprocess.run(["etcdctl", *words], input=value, timeout=scaled(seconds), check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, cwd=self.server.folder,
                              env=self.etcdctl_environment() | environment)

    def etcdctl_environment(self):
        return {"PATH": os.environ["PATH"], "ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": self.server.target,
                "ETCDCTL_DIAL_TIMEOUT": f"{scaled(2):g}s", "ETCDCTL_COMMAND_TIMEOUT": f"{scaled(5):g}s"}

    def etcdctl(self, *words, **more):
        """Runs etcdctl, and records its output and status."""
        done = self.run_etcdctl(*words, **more)
        said = {"status": done.returncode, "out": self.lines(done.stdout), "err": self.lines(done.stderr)}
        self.record(f"etcdctl {' '.join(map(str, words))}", said)
        return done.stdout.decode(errors="replace")

    def etcdctl_until(self, *words, count, masked=None):
        """Records the first `count` lines of a command that does not end by itself. It runs until the case ends."""
        return Running(self, words).take(count, masked)

    def etcdctl_begin(self, *words, value=b""):
        return Running(self, words, value)

    def until_keys(self, prefix, count):
        end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
        until(lambda: self.ask("KV.Range", key=prefix, range_end=end).count == count, ANSWER_SECONDS,
              f"{count} keys of {prefix}")

    def keep(self, process):
        """The process ends with the case."""
        self._processes.append(process)

    @staticmethod
    def lines(text):
        """The lines of a text. A line of JSON becomes its value."""
        text = text if isinstance(text, str) else text.decode(errors="replace")
        lines = _TERM.sub(r'\1 some', _LOGGED.sub("", text)).splitlines()
        return [json.loads(line) if line.startswith(("{", "[{")) else line for line in lines]

    # ---- short forms of etcd's requests ----

    def put(self, key, value="", **more):
        return self.call("KV.Put", key=key, value=value, **more)

    def fill(self, *keys, **more):
        for key in keys:
            self.ask("KV.Put", key=key, value=f"value of {key}", **more)

    def range(self, key, **more):
        return self.call("KV.Range", key=key, **more)

    def delete(self, key, **more):
        return self.call("KV.DeleteRange", key=key, **more)

    def txn(self, compare=(), success=(), failure=(), **more):
        return self.call("KV.Txn", compare=compare, success=success, failure=failure, **more)

    def compact(self, revision, **more):
        return self.call("KV.Compact", revision=revision, **more)

    def grant(self, ttl=600, lease=0):
        return self.call("Lease.LeaseGrant", TTL=ttl, ID=lease)

    def watch(self, metadata=()):
        return self.stream("Watch.Watch", metadata)

    def at(self, distance):
        """The revision after `distance` changes since the beginning of the case."""
        return self.base + distance

    # ---- the transcript ----

    def record(self, label, answer):
        self.steps.append((label, self.normal(None, answer)))

    def normal(self, name, value):
        if isinstance(value, dict):
            age = time.monotonic() - self._begun
            value = value | {left: "nearly all" for left, granted in LIFETIMES if _is_fresh(value, left, granted, age)}
            return {key: self.normal(key, one) for key, one in value.items()}
        if isinstance(value, list):
            shown = [self.normal(name, one) for one in value]
            return sorted(shown, key=str) if name in UNORDERED else shown
        if isinstance(value, str) and name in REVISIONS | SOME | IDS and value.lstrip("-").isdigit():
            return f"text {self.normal(name, int(value))}"  # JSON writes numbers of 64 bits as text
        if isinstance(value, bytes) and len(value) > LONG_BYTES:
            return f"{len(value)} bytes, {hashlib.sha256(value).hexdigest()}"
        if isinstance(value, (str, bytes)):
            return self._normal_text(value)
        if name in REVISIONS and value > 0:
            return f"@{value - self.base:+d}"
        if name in SOME:
            return "some"
        if name in IDS:
            return self.names.get(value, self.names.get(value & (1 << 64) - 1, value))
        return value

    def _normal_text(self, text):
        if isinstance(text, bytes):
            for number, name in self.names.items():
                text = re.sub(b"%x" % (number & (1 << 64) - 1), f"<{name}>".encode(), text)
            return text
        for number, name in self.names.items():
            text = re.sub(f"{number & (1 << 64) - 1:x}|{number}", f"<{name}>", text)
        for port, name in self.places.items():
            text = text.replace(f"127.0.0.1:{port}", name)
        return text


def _is_fresh(lease, left, granted, case_seconds):
    """Whether nearly all of a lease's time remains. The exact number of seconds depends on the time of the request, so
    in a long case, the lease may have lost as much time as the case has taken. Servers round the rest down."""
    left, granted = int(lease.get(left, 0)), int(lease.get(granted, 0))
    return 0 < left <= granted < left + max(scaled(SOON), case_seconds + 1)


def _short(fields):
    """A request with long values cut, for people."""
    return {name: f"{value[:20]!r}..." if isinstance(value, (str, bytes)) and len(value) > 100 else value
            for name, value in fields.items()}


def b64(text):
    return base64.b64encode(text.encode() if isinstance(text, str) else text).decode()


_TERM = re.compile(r'^("RaftTerm" :) \d+$', re.MULTILINE)
# etcdctl's log of its own work: times, places in its source, durations.
_LOGGED = re.compile(r'^{"level":.*\n', re.MULTILINE)


class Running:
    """A running etcdctl that does not end by itself."""

    def __init__(self, client, words, value=b""):
        self._client, self._label = client, f"etcdctl {' '.join(map(str, words))}"
        client.prepare(self._label)
        self._process = subprocess.Popen(["etcdctl", *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                         stderr=subprocess.PIPE, text=True, cwd=client.server.folder,
                                         env=client.etcdctl_environment())
        self._process.stdin.write(value.decode())
        self._process.stdin.flush()
        client.keep(self._process)

    def take(self, count, masked=None):
        """Records `count` lines. A word replaces the text that matches the pattern `masked`."""
        lines = self._read(lambda out: "".join(out.readline() for _ in range(count)), masked)
        expect(len(lines) == count, f"{self._client.server.name}: {self._label} has ended after {lines}")
        self._client.record(self._label, lines)
        return self

    def rest(self, masked=None):
        """Records the rest of the output, the exit status, and the reason of a failure."""
        self._process.stdin.close()
        said = {"out": self._read(lambda said: said.read(), masked), "status": self._process.wait()}
        if said["status"] != 0:
            said["err"] = self._client.lines(self._process.stderr.read())
        self._client.record(f"{self._label}, to its end", said)

    def _read(self, read, masked):
        seconds = scaled(ANSWER_SECONDS)
        end, killer = time.monotonic() + seconds, threading.Timer(seconds, self._process.kill)
        killer.start()
        text = read(self._process.stdout)
        killer.cancel()
        expect(time.monotonic() < end, f"{self._client.server.name}: {self._label} takes over {ANSWER_SECONDS} s")
        return self._client.lines(re.sub(masked, "MASKED", text, flags=re.M) if masked else text)

    def interrupt(self):
        self._process.send_signal(signal.SIGINT)
        return self


class Later:
    def __init__(self, client, method, fields):
        self._client, self._label = client, f"{method} {fields}"
        request = client.wire.make(client.wire.method(method).input_type, fields)
        self._answers = queue.Queue()
        threading.Thread(target=self._run, args=(method, request), daemon=True).start()

    def _run(self, method, request):
        try:
            self._answers.put(self._client.channel.unary(method, request))
        except grpc.RpcError as error:
            self._answers.put(error_text(error))

    def is_waiting(self):
        """Whether no answer has come, and none comes for a moment."""
        try:
            self._answers.put(self._answers.get(timeout=QUIET_SECONDS))
        except queue.Empty:
            self._client.record(f"{self._label}, for a moment", "waits")
            return True
        self._client.record(f"{self._label}, for a moment", "is answered")
        return False

    def answer(self):
        return self._answers.get(timeout=scaled(ANSWER_SECONDS))

    def take(self):
        answer = self.answer()
        self._client.record(self._label, answer if isinstance(answer, str) else show(answer))
        return None if isinstance(answer, str) else answer


class Told:
    """A stream of the gateway over WebSocket."""

    def __init__(self, client, path, headers):
        self._client, self._path = client, path
        self._socket = WebSocket(client.server.port, path, **headers)
        protocol = self._socket.headers.get("sec-websocket-protocol", "none")
        client.record(f"{path} over WebSocket {headers}", {"status": self._socket.status, "protocol": protocol})

    def say(self, message):
        return self.send(frame(TEXT, json.dumps(message).encode()))

    def send(self, data):
        self._socket.send(data)
        return self

    def take(self, count=1):
        """Records `count` frames. The last one may be the end of the connection."""
        for _ in range(count):
            heard = self._socket.hear()
            if heard and heard[0] == TEXT and heard[1].startswith(b"{"):
                heard = json.loads(heard[1])
            self._client.record(f"{self._path} tells", "ended" if heard is None else heard)
        return self

    def cancel_call(self):
        self._socket.close()


class Stream:
    """A stream in both directions. It keeps the answers until a step takes them."""

    def __init__(self, client, method, metadata, seconds):
        self._client, self._method = client, method
        self._input = client.wire.method(method).input_type
        self._requests, self._answers = queue.Queue(), queue.Queue()
        self._call = client.channel.stream(method, iter(self._requests.get, None), metadata, seconds)
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        try:
            for answer in self._call:
                self._answers.put(answer)
            self._answers.put("ended")
        except grpc.RpcError as error:
            self._answers.put(error_text(error))

    def send(self, **fields):
        self._requests.put(self._client.wire.make(self._input, fields))
        return self

    def half_close(self):
        self._requests.put(None)
        return self

    def cancel_call(self):
        self._requests.put(None)
        self._call.cancel()

    def get(self, seconds=ANSWER_SECONDS):
        """The next answer, the end of the stream as text, or None if nothing came."""
        try:
            return self._answers.get(timeout=scaled(seconds))
        except queue.Empty:
            return None

    def _next(self):
        answer = self.get()
        expect(answer is not None, f"{self._client.server.name}: {self._method} is silent for {ANSWER_SECONDS} s")
        return answer

    def take(self, count=1):
        """Records `count` answers one by one, and returns the last."""
        for _ in range(count):
            answer = self._next()
            shown = answer if isinstance(answer, str) else show(answer)
            self._client.record(f"{self._method} tells", shown)
        return answer

    def silent(self):
        answer = self.get(QUIET_SECONDS)
        shown = "silence" if answer is None else answer if isinstance(answer, str) else show(answer)
        self._client.record(f"{self._method}, for a moment", shown)

    # ---- for watches ----

    def create(self, key, **more):
        return self.send(create_request={"key": key, **more})

    def cancel(self, watch_id):
        return self.send(cancel_request={"watch_id": watch_id})

    def progress(self):
        return self.send(progress_request={})

    def created(self, key, **more):
        """Creates a watch, and records the answer that confirms it."""
        self.create(key, **more)
        return self.take()

    def events(self, count):
        """Records `count` events for each watch, without headers: each server may bundle the events in its own way."""
        told, total = {}, 0
        while total < count:
            answer = self._next()
            if isinstance(answer, str):
                told["ended"] = answer
                break
            if not answer.events and not answer.created and not answer.canceled:
                continue  # a progress notice, which depends on time
            expect(answer.events, f"events, not {show(answer)}")
            told.setdefault(answer.watch_id, []).extend(show(answer).get("events"))
            total += len(answer.events)
        self._client.record(f"{self._method} tells {count} events", dict(sorted(told.items(), key=str)))
        return told
