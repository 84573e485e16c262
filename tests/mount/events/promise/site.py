# SPDX-License-Identifier: Apache-2.0
"""Three voters and an observer, each in its own network namespace. Changes enter at the leader, and programs watch on a
follower and on the observer."""

import base64
import contextlib
import http.client
import json
import re
import socket

from lib.harness import expect, scaled, sh, until
from lib.observers import ObservedCluster
from mount.failures.networked import Wired

SECONDS = 120
ROOT, MARK = "/apps", "/apps/mark"


def encoded(**fields):
    return {name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}


def _request(node, path, body=None):
    """Uses the node's Unix socket, because its ports are in another network namespace."""
    connection = http.client.HTTPConnection("localhost")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.settimeout(scaled(SECONDS))
        connection.sock.connect(str(node.folder / "client.sock"))
        connection.request("POST" if body else "GET", path, body)
        response = connection.getresponse()
        text = response.read().decode()
    expect(response.status == 200, f"{node.name} answers {path} with {text}")
    return text


def metric(node, name):
    return float(re.search(rf"\n{name} (\S+)", _request(node, "/metrics"))[1])


def revision(node):
    body = json.dumps({**encoded(key=f"{ROOT}/"), "serializable": True})
    return int(json.loads(_request(node, "/v3/kv/range", body))["header"]["revision"])


class Site(ObservedCluster, Wired):
    # Reads wait until a partition ends, and a busy machine does not make a reload lose the mount.
    WATCHING_OPTIONS = {"supervise": True, "read_timeout": "600s", "takeover_timeout": "600s"}

    def __init__(self):
        super().__init__(3, write_timeout=f"{SECONDS}s")

    def start(self):
        self.writer, self.follower = self[1], self[2]
        self.observer = self.add_observer("apps", [self.writer], starts=False)
        self.watching = [self.follower, self.observer]
        self._plug(len(self.nodes) + 1, self.observer)
        for node in (self.writer, *self.watching):
            node.options["listen_client_urls"] += f",unix://{node.folder}/client.sock"
        for node in self.watching:
            node.options.update(self.WATCHING_OPTIONS)
        super().start()
        (self.writer / ROOT[1:]).mkdir()
        self.add_profile("apps", ROOT)
        self.observer.ensure_running()

    def kill_all(self):
        self.observer.kill()
        super().kill_all()

    @contextlib.contextmanager
    def partitioned(self):
        for node in self.watching:
            self.isolate(node)
        try:
            yield
        finally:
            for node in self.watching:
                self.reconnect(node)

    def close_connections(self, node):
        """The node must be partitioned. If the kernel cannot close sockets, this waits until they time out."""
        ss = f"ss --net {self._space(node)} -Htn state established"
        sh(f"{ss} --kill; ss --net {self._space(self.writer)} -tn dst {node.host} --kill", status=None)
        until(lambda: not sh(ss), SECONDS, f"{node.name} has no connections")

    def call(self, method, **request):
        """Calls the etcd API of the writer."""
        return json.loads(_request(self.writer, f"/v3/{method}", json.dumps(request)))

    def wait_replayed(self):
        """Waits until the watching nodes have raised the events of all changes so far, and returns the revision. This
        does not touch their mounts, because a lookup could repair what the test is looking for."""
        # The metric leaves out the change that is being replayed, and a node can report a revision before it has queued
        # that revision's events. So end with two changes that do not matter.
        for _ in range(2):
            last = int(self.call("kv/put", **encoded(key=MARK))["header"]["revision"])
        for node in self.watching:
            until(lambda node=node: revision(node) >= last, SECONDS, f"{node.name} has revision {last}")
            until(lambda node=node: metric(node, "etcfs_replay_queue") == 0, SECONDS, f"{node.name} has replayed all")
        return last
