# SPDX-License-Identifier: Apache-2.0
"""A cluster that serves observers, with certificates of `etcfs cert`.

    with ObservedCluster(1) as cluster:
        cluster.add_profile("web", "/nginx")
        relay = cluster.add_relay("web", zone="a")
        observer = cluster.add_observer("web", upstreams=[relay], zone="a")
        (cluster[1] / "nginx").mkdir()
        cluster.settle(observer)

Observers and relays are Nodes called o1, r2, ... They are in cluster.observers, and not among the cluster's members.
"""

import contextlib
import shlex
import shutil

from lib.cluster import READY_SECONDS, STEADY_ELECTION_TIMEOUT, Node, Ports, SteadyCluster
from lib.harness import BUILDDIR, save, sh, until


class ManyPorts:
    """As Ports, without a limit."""

    def __init__(self):
        self._blocks, self._taken = [], 0

    def take(self):
        if self._taken % Ports.BLOCK == 0:
            self._blocks.append(Ports())
        self._taken += 1
        return self._blocks[-1].take()


def revision_of(node):
    return int(node.status().get("revision", 0))


class ObservedCluster(SteadyCluster):
    """Members and relays have an observer_url. Each node has its own copy of its certificates, in node.certificates."""

    def __init__(self, count, zones=(), starts=True, election_timeout=STEADY_ELECTION_TIMEOUT, **options):
        """Zones and options are those of the members. A script that kills members needs a shorter election_timeout."""
        super().__init__(count, starts=False, election_timeout=election_timeout, **options)
        self.zones, self.starts_members, self.observers, self.more_ports = zones, starts, [], ManyPorts()
        self._added = 0

    def __enter__(self):
        super().__enter__()
        try:
            self._prepare_members()
            if self.starts_members:
                self.start()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def _prepare_members(self):
        self.cert("init")
        for node in self:
            self.issue_certificate(node)
            self._listen(node, self.more_ports.take())
            node.scheme = "https"
        for node, zone in zip(self, self.zones):
            node.options["zone"] = zone
        for node in self:
            node.options["initial_cluster"] = ",".join(member.peer for member in self)

    def issue_certificate(self, member):
        self.cert("node", member.name, *{member.host} - {"127.0.0.1"})
        self._give(member, member.name)

    def __exit__(self, kind, *rest):
        self.nodes = self.observers[::-1] + self.nodes
        super().__exit__(kind, *rest)

    @property
    def certificates(self):
        """The directory of the CA."""
        return self.folder / "certificates"

    def cert(self, *words):
        return sh(f"'{BUILDDIR / 'etcfs'}' cert {' '.join(words)}", cwd=self.folder)

    def _give(self, node, name):
        node.certificates = shutil.copytree(self.certificates / name, node.folder / "certificates", dirs_exist_ok=True)
        node.options["certificates"] = node.certificates

    @staticmethod
    def _listen(node, port):
        node.observer_port, node.observer_url = port, f"https://{node.host}:{port}"
        node.options["listen_observer_urls"] = node.observer_url

    def add_profile(self, name, *paths):
        self.running[0].etcfs("profile", "add", name, *paths)

    def _new(self, letter, upstreams):
        self._added += 1
        name = f"{letter}{self._added}"
        node = Node(name, self.folder / name, self.more_ports)
        urls = [getattr(upstream, "observer_url", upstream) for upstream in upstreams or self.nodes]
        node.options.update(initial_cluster=None, observe=",".join(urls))
        self.observers.append(node)
        return node

    def add_observer(self, profile, upstreams=None, starts=True, **options):
        """Starts an observer, and waits until it has its files. Upstreams are nodes or URLs; None: all members."""
        node = self._new("o", upstreams)
        if not (self.certificates / profile).exists():
            self.cert("observer", profile)
        self._give(node, profile)
        node.options.update(options)
        return node.ensure_running() if starts else node

    def add_relay(self, profile, upstreams=None, starts=True, **options):
        node = self._new("r", upstreams)
        self.cert("relay", node.name, "--profile", profile, node.host)
        self._give(node, node.name)
        self._listen(node, node.peer_port)
        node.options.update(options)
        return node.ensure_running() if starts else node

    @staticmethod
    def sign_off(node, status=0):
        """Does what a machine with systemd does when it is powered off."""
        node.ensure_stopped()
        return sh(shlex.join(node.command(sign_off=True)), status=status)

    def settle(self, *observers, seconds=READY_SECONDS):
        """Waits until these observers, or all that run, have the members' present revision."""
        revision = max(revision_of(node) for node in self.running)
        for node in observers or [node for node in self.observers if node.is_running]:
            until(lambda node=node: revision_of(node) >= revision, seconds, f"{node.name} has revision {revision}")

    @contextlib.contextmanager
    def observing(self, name, /, starts=True, **options):
        """An observer of a new profile with /NAME/a and /NAME/b. These and /NAME/other each have a `file` with "1"."""
        self.start()
        for folder in ("a", "b", "other"):
            (self[1] / name / folder).mkdir(parents=True)
            save(self[1] / name / folder / "file", "1")
        self.add_profile(name, f"/{name}/a", f"/{name}/b")
        observer = self.add_observer(name, starts=starts, **options)
        yield observer
        observer.ensure_stopped()
        self.observers.remove(observer)
