#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Without TLS, a peer on the same machine must be root or the daemon's user, whichever of the two has connected. The
script has its own network namespace, with further addresses that are not in the loopback range."""

import contextlib
import os
import select
import shutil
import signal
import socket
import struct

from lib.cluster import Cluster, Node
from lib.faults import findings, wait_finding
from lib.harness import BUILDDIR, enter_namespace, expect, load, save, scaled, sh, until
from lib.runner import Group, run_groups
from lib.users import GID, UID

OWN_ADDRESS, OWN_IPV6 = "10.9.0.1", "fd00::1"
OTHER_USER = "it runs as another user of this machine"
SECONDS = 30
WRONG_CONFIGURATION = 3


def prepare():
    enter_namespace("--net")
    sh(f"ip link set lo up && ip address add {OWN_ADDRESS} dev lo && ip address add {OWN_IPV6} dev lo nodad")


def _users_socket():
    """A socket belongs to the user who has created it."""
    os.seteuid(UID)
    try:
        made = socket.socket()
    finally:
        os.seteuid(0)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return made


def _users_node(cluster, name, **options):
    """A daemon of an ordinary user, without a mount."""
    node = Node(name, cluster.folder / name, cluster.ports)
    os.chmod(cluster.folder, 0o755)
    node.program = shutil.copy(BUILDDIR / "etcfsd", node.folder)
    os.chown(node.folder, UID, GID)
    node.prefix = ["setpriv", f"--reuid={UID}", f"--regid={GID}", "--clear-groups", "--pdeathsig", "KILL"]
    node.options.update(mount=None, **options)
    return node


@contextlib.contextmanager
def _running(node):
    try:
        yield node.start()
    finally:
        node.clean()


def _joiner(cluster, name, url):
    node = _users_node(cluster, name, initial_cluster=None, join=url, allow_plain_peers=True)
    node.host = OWN_ADDRESS
    node.options["listen_peer_urls"] = node.peer_url
    return node


def another_user_cannot_join_at_any_address(cluster):
    node = cluster[1]
    node.options.update(listen_peer_urls=f"tcp://[::]:{node.peer_port}", allow_plain_peers=True)
    node.start().wait_ready()
    for number, host in enumerate(("127.0.0.1", "127.0.0.9", "[::1]", OWN_ADDRESS, f"[{OWN_IPV6}]")):
        with _running(_joiner(cluster, f"user{number}", f"tcp://{host}:{node.peer_port}")) as joiner:
            expect(joiner.process.wait(scaled(SECONDS)) == WRONG_CONFIGURATION, f"the joiner at {host} gives up")
            joiner.wait_logged("must be known to run as root or as the member's user")
    node.wait_logged(OTHER_USER)
    expect(list(node.members()) == [node.name], "nobody has joined")


def a_node_without_a_peer_url_takes_only_added_members(cluster):
    """Otherwise root in a container with the host's network could join it."""
    node, joiner = cluster[1], Node("second", cluster.folder / "second", cluster.ports)
    node.options["initial_cluster"] = None
    node.start().wait_ready()
    joiner.options.update(mount=None, initial_cluster=None, join="tcp://127.0.0.1:2380",
                          listen_peer_urls=joiner.peer_url)
    with _running(joiner):
        expect(joiner.process.wait(scaled(SECONDS)) == WRONG_CONFIGURATION, "the joiner gives up")
        joiner.wait_logged("first add it with 'etcfs member add'")
    node.etcfs("member", "add", joiner.name, joiner.peer_url)
    with _running(joiner):
        joiner.wait_logged(" ready ")
    node.kill()


def _request_to_join(cluster):
    """Records what a daemon sends when it asks to join."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(scaled(SECONDS))
        with _running(_joiner(cluster, "recorded", f"tcp://127.0.0.1:{server.getsockname()[1]}")):
            with server.accept()[0] as connection:
                return connection.recv(4096)


def a_user_who_has_disconnected_is_not_trusted(cluster):
    """The kernel no longer reports an owner then, but the daemon can still read the request."""
    node, request = cluster[1].ensure_running(), _request_to_join(cluster)
    for resets, reason in (0, "does not report which user"), (1, "it has reset the connection"):
        node.signal(signal.SIGSTOP)
        with _users_socket() as user:
            user.connect(("127.0.0.1", node.peer_port))
            user.sendall(request)
            user.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
        node.signal(signal.SIGCONT)
        node.wait_logged(reason)
    expect(list(node.members()) == [node.name], "nobody has joined")


def nodes_of_one_ordinary_user_form_a_cluster_that_root_does_not_use(cluster):
    with _running(_users_node(cluster, "first")) as first:
        with _running(_joiner(cluster, "second", first.peer_url)) as second:
            until(lambda: "first" in second.etcfs("member", "list", status=None).split(), SECONDS, "it has joined")
            command = f"'{BUILDDIR / 'etcfs'}' --endpoint {first.client_url} member list"
            said = sh(command, status=None)
            expect(f"served by the local user with id {UID}" in said and "--data-dir" in said, said)
            expect("second" in sh(command, env={"SUDO_UID": str(UID)}), "the user who called sudo is trusted")
            expect("second" in first.etcfs("member", "list"), "the advice works")


def nothing_is_sent_to_a_user_who_listens_on_a_stopped_members_port(cluster):
    first, second = cluster
    save(first / "file", "before")
    second.stop()
    with _users_socket() as user:
        user.bind(("127.0.0.1", second.peer_port))
        user.listen()
        first.wait_logged(OTHER_USER)
        expect(OTHER_USER in wait_finding(first, "voter_down", second.name), "health names the cause")
        joiner = cluster.join(second, mount=None)
        joiner.wait_logged(OTHER_USER)
        joiner.clean()
        expect(select.select([user], [], [], 0)[0], "the nodes have connected")
        while select.select([user], [], [], 0)[0]:
            with user.accept()[0] as connection:
                expect(connection.recv(1) == b"", "they have sent nothing")
        expect(not findings(first, "was_refused") and not (first.data / "refused").exists(), "no member has refused")
    second.start().wait_ready()
    expect(load(second / "file") == "before", "the member is back")


if __name__ == "__main__":
    run_groups(Group(Cluster(1, starts=False), another_user_cannot_join_at_any_address),
               Group(Cluster(1, starts=False), a_user_who_has_disconnected_is_not_trusted,
                     nodes_of_one_ordinary_user_form_a_cluster_that_root_does_not_use),
               Group(Cluster(1, starts=False), a_node_without_a_peer_url_takes_only_added_members),
               Group(Cluster(2), nothing_is_sent_to_a_user_who_listens_on_a_stopped_members_port),
               needs=["ip", "setpriv"], prepare=prepare)
