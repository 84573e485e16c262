# SPDX-License-Identifier: Apache-2.0
"""etcd for comparison: a recent release with default options, and the same number of nodes, disk and durability."""

import json
import shutil
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from lib.cluster import Ports
from lib.etcd import etcd_of_go
from lib.harness import expect, until

VERSION = etcd_of_go.VERSION
STOP_SECONDS = 60


def program(name):
    """Go builds it when it is first needed."""
    problem = etcd_of_go.build(VERSION, (name,))
    expect(not problem, f"cannot build {name} {VERSION}: {problem}")
    return etcd_of_go.program(name, VERSION)


class Etcd:
    def __init__(self, count):
        self.count = count

    def __enter__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="etcfs-bench-etcd."))
        self.ports = Ports()
        urls = [tuple(f"http://127.0.0.1:{self.ports.take()}" for _ in range(2)) for _ in range(self.count)]
        self.clients = [client for client, _ in urls]
        peers = ",".join(f"e{i}={peer}" for i, (_, peer) in enumerate(urls))
        self.commands = [["setpriv", "--pdeathsig", "KILL", program("etcd"),
                          "--name", f"e{i}", "--data-dir", self.folder / f"e{i}",
                          "--listen-client-urls", client, "--advertise-client-urls", client,
                          "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                          "--initial-cluster", peers] for i, (client, peer) in enumerate(urls)]
        self.start()
        self.wait_ready()
        return self

    def start(self):
        with open(self.folder / "log", "a", encoding="utf-8") as log:
            self.processes = [subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
                              for command in self.commands]  # as for etcfs: processors are shared out by session

    def wait_ready(self):
        until(self._is_ready, 30, f"etcd is ready; see {self.folder}/log")

    def stop(self):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait(STOP_SECONDS)

    def restart(self):
        self.stop()
        self.start()
        self.wait_ready()

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def pids(self):
        return [process.pid for process in self.processes]

    def _is_ready(self):
        try:
            return all("leader" in self._status(client) for client in self.clients)
        except OSError:
            return False

    def _status(self, client):
        with urllib.request.urlopen(f"{client}/v3/maintenance/status", b"{}", timeout=10) as answer:
            return json.load(answer)

    def _follows(self, client):
        status = self._status(client)
        return status["leader"] != status["header"]["member_id"]

    def addresses(self):
        """That of the leader comes first."""
        return [client.removeprefix("http://") for client in sorted(self.clients, key=self._follows)]
