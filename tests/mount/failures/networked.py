# SPDX-License-Identifier: Apache-2.0
"""Three nodes in separate network namespaces, connected by a switch in a fourth. The mounts are in our namespace.

No packet filter is needed. A link that is down cuts a node off. Isolated ports separate two nodes. A neighbour entry
with an unused address loses the packets in one direction.
"""

import os
import random
import re
import subprocess

from lib.cluster import Cluster
from lib.harness import sh

FAILURES = ("isolate leader", "deafen leader", "mute leader", "part followers", "isolate follower", "deafen follower",
            "mute follower", "part leader")
NOBODY = "02:00:00:00:00:01"
TCP = 6  # by its number: a small system does not have the list of names
NAME = re.compile(r"etcfs-(\d+)\b")


def _clear_left_over():
    """Removes the namespaces of killed scripts. These leave nothing else."""
    for space in sh("ip netns list").split():
        name = NAME.match(space)
        if name and not os.path.exists(f"/proc/{name.group(1)}"):
            subprocess.run(["ip", "netns", "del", space], check=False)


class Wired(Cluster):
    """Needs starts=False."""

    def __enter__(self):
        _clear_left_over()
        super().__enter__()
        self.switch = f"etcfs-{os.getpid()}"
        try:
            self._wire()
        except BaseException:
            self._clean()
            raise
        return self

    def _wire(self):
        sh(f"ip netns add {self.switch} && ip -n {self.switch} link add switch type bridge &&"
           f"ip -n {self.switch} link set switch up")
        for number, node in enumerate(self, 1):
            self._plug(number, node)
        for node in self:
            node.options["initial_cluster"] = ",".join(other.peer for other in self)

    def _space(self, node):
        return f"{self.switch}-{node.name}"

    def _plug(self, number, node):
        space, node.host = self._space(node), f"10.0.0.{number}"
        sh(f"ip netns add {space} && ip -n {space} link set lo up &&"
           f"ip link add eth0 netns {space} type veth peer name {node.name} netns {self.switch} &&"
           f"ip -n {self.switch} link set {node.name} master switch up &&"
           f"ip -n {space} addr add {node.host}/24 dev eth0 && ip -n {space} link set eth0 up")
        node.prefix = ["nsenter", f"--net=/run/netns/{space}", *node.prefix]

    def _clean(self):
        super()._clean()
        for space in [self._space(node) for node in self] + [self.switch]:
            if os.path.exists(f"/run/netns/{space}"):
                subprocess.run(["ip", "netns", "del", space], check=False)

    def isolate(self, node):
        """Cuts the node off. No connection gets an error."""
        sh(f"ip -n {self.switch} link set {node.name} down")

    def reconnect(self, node):
        sh(f"ip -n {self.switch} link set {node.name} up")


class Networked(Wired):
    def __init__(self, **options):
        super().__init__(3, starts=False, allow_plain_peers=True, **options)

    def __enter__(self):
        super().__enter__()
        self.start()
        return self

    def part(self, one, other):
        """These two nodes do not reach each other, but both reach the third."""
        for node in (one, other):
            sh(f"bridge -n {self.switch} link set dev {node.name} isolated on")

    def mute(self, node):
        """The node hears the others, but they do not hear it."""
        for other in self:
            if other is not node:
                self._lose(node, other)

    def deafen(self, node):
        """The others hear the node, but it does not hear them."""
        for other in self:
            if other is not node:
                self._lose(other, node)

    def block(self, node):
        """Blocks the node's packets to the peer ports of the others, like a firewall that allows answers, but no
        connections from inside."""
        for other in self:
            if other is not node:
                sh(f"ip -n {self._space(node)} rule add ipproto {TCP} dport {other.peer_port} blackhole")

    def _lose(self, sender, receiver):
        sh(f"ip -n {self._space(sender)} neigh replace {receiver.host} lladdr {NOBODY} dev eth0 nud permanent")

    def fail(self, what):
        """Causes a fault. `what` names it (isolate, deafen, mute or part) and its target (leader or follower(s))."""
        leader, (how, whom) = self.leader(), what.split()
        others = [node for node in self if node is not leader]
        if how == "part":
            self.part(*(others if whom == "followers" else (leader, random.choice(others))))
        else:
            getattr(self, how)(leader if whom == "leader" else random.choice(others))

    def heal(self):
        for node in self:
            self.reconnect(node)
            sh(f"bridge -n {self.switch} link set dev {node.name} isolated off")
            sh(f"ip -n {self._space(node)} neigh flush dev eth0 nud permanent")
            while " blackhole" in sh(f"ip -n {self._space(node)} rule list"):
                sh(f"ip -n {self._space(node)} rule del blackhole")
