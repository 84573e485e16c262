#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A leader whose clock has stopped, as on a paused virtual machine, believes in its lease. Clients of etcd must not get
an old value from it."""

import base64
import json
import struct
import subprocess
import time

from lib.cluster import READY_SECONDS
from lib.harness import BUILDDIR, expect, scaled, until
from lib.runner import run
from networked import Networked

KEY = base64.b64encode(b"key").decode()
TIMED_OUT = 28  # curl(1)


class Stoppable(Networked):
    def start(self):
        for node in self:
            node.program = BUILDDIR / "tests/mount/faulty"
            node.prefix += ["env", f"FAULTY_STOPPED_CLOCK={node.folder / 'stopped'}"]
        super().start()

    def ask(self, node, path, seconds=READY_SECONDS, **request):
        """The answer, or None if there is none in time."""
        done = subprocess.run(["nsenter", f"--net=/run/netns/{self._space(node)}", "curl", "-s", "-m",
                               str(scaled(seconds)), "-d", json.dumps(request), f"{node.client_url}/v3/{path}"],
                              capture_output=True, check=False)
        expect(done.returncode in (0, TIMED_OUT), done)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def put(self, node, value):
        return "header" in self.ask(node, "kv/put", key=KEY, value=base64.b64encode(value).decode())

    def get(self, node, **options):
        said = self.ask(node, "kv/range", key=KEY, **options) or {}
        return base64.b64decode(said["kvs"][0]["value"]) if "kvs" in said else None


def a_deposed_leader_does_not_answer_from_its_lease(cluster):
    leader = cluster.leader()
    other = next(node for node in cluster if node is not leader)
    expect(cluster.put(leader, b"old") and cluster.get(leader) == b"old", "the leader serves")
    (leader.folder / "stopped").write_bytes(struct.pack("Q", time.clock_gettime_ns(time.CLOCK_BOOTTIME)))
    try:
        cluster.isolate(leader)
        until(lambda: cluster.put(other, b"new"), READY_SECONDS, "the others have another leader")
        expect(cluster.get(leader, serializable=True) == b"old", "the former leader knows nothing of that")
        said = cluster.get(leader, seconds=1)
        expect(said is None, f"a linearizable read has returned {said}")
        said = cluster.ask(leader, "kv/txn", seconds=1, success=[{"request_range": {"key": KEY}}])
        expect("responses" not in (said or {}), f"a transaction that only reads has returned {said}")
    finally:
        (leader.folder / "stopped").unlink()
        cluster.reconnect(leader)
    until(lambda: cluster.get(leader) == b"new", READY_SECONDS, "the former leader has caught up")


if __name__ == "__main__":
    run(Stoppable(), a_deposed_leader_does_not_answer_from_its_lease, needs=["ip", "nsenter", "curl"])
