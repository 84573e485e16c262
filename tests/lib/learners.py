# SPDX-License-Identifier: Apache-2.0
"""A cluster with learners, and checks of what they know about each other."""

import itertools
import os
import re

from lib.cluster import Cluster
from lib.harness import expect, save, sh, until
from lib.recorder import Recorder

SECONDS = 30
_numbers = itertools.count()


class WithLearners(Cluster):
    """The first nodes vote. programs: the folder of the daemon that all begin with."""

    def __init__(self, voters, learners, programs=None):
        super().__init__(voters + learners, voters=voters)
        self.programs = programs

    def start(self):
        count = self.options["voters"]
        self.voters, self.learners = self.nodes[:count], self.nodes[count:]
        for node in self.voters:
            node.options["initial_cluster"] = ",".join(voter.peer for voter in self.voters)
        for node in self.learners:
            node.options.update(initial_cluster=None, join=self[1].peer_url, listen_peer_urls=node.peer_url)
        for node in self.nodes if self.programs else ():
            node.program = self.programs / "etcfsd"
        super().start()


def connections(node):
    """The local and the remote port of each TCP connection of the daemon."""
    lines = [line for line in sh("ss -Htnp state established").splitlines() if f"pid={node.process.pid}," in line]
    return [tuple(map(int, re.findall(r":(\d+)\s", line))) for line in lines]


def wait_connected(node, others):
    """Until the node has one connection to each of the others, as many from them, and no more."""
    wanted = sorted([other.peer_port for other in others] + [node.peer_port] * len(others))
    until(lambda: sorted(own if own == node.peer_port else far for own, far in connections(node)) == wanted, SECONDS,
          f"{node.name} is connected to {[other.name for other in others]} alone")


def unreachable(node):
    return {name for name, member in node.members().items() if member["role"] == "unreachable"}


def wait_all_known(cluster):
    for node in cluster.running:
        until(lambda node=node: not unreachable(node), SECONDS, f"{node.name} hears of all members")


def closes_seen(writer, watcher, times):
    """Writes, syncs and closes a file, and then changes its mode, so many times. Returns the events at the watcher."""
    name = f"closes{next(_numbers)}"
    os.makedirs(writer / name / "marks")
    save(writer / name / "file", "")
    recorder = Recorder({"FILE": watcher / name / "file"}, watcher / name / "marks")
    recorder.begin(writer / name / "marks")

    def seen(*kinds):
        return [kind for line in list(recorder.lines) for kind in kinds if kind in line]

    for done in range(times):
        with open(writer / name / "file", "ab", buffering=0) as file:
            file.write(b"more")
            os.fsync(file.fileno())
            recorder.wait_mark(writer / name / "marks", f"synced{done}")
            expect(len(seen("CLOSE_WRITE")) == done, f"the file is still open: {recorder.lines}")
        os.chmod(writer / name / "file", 0o600 + done % 2)
        # Sooner than the files of a silent member count as closed.
        until(lambda done=done: len(seen("CLOSE_WRITE")) > done, 3, f"{watcher.name} sees the close on {writer.name}")
    recorder.end(writer / name / "marks")
    return seen("CLOSE_WRITE", "ATTRIB")
