#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcdctl uses a node through a Unix socket, whose mode and group say who can connect."""

import os
import signal
import stat
import subprocess
import types

from lib import etcdctl
from lib.cluster import Cluster
from lib.harness import expect, scaled, sh, until
from lib.runner import run

GROUP, GROUP_ID = "adm", 4
READY_SECONDS = 20
FAILED, IN_THE_WAY = 1, 3


class Local(Cluster):
    """One node that listens on a port and on a Unix socket."""

    def __init__(self):
        super().__init__(1, starts=False, client_socket_group=GROUP)

    def __enter__(self):
        super().__enter__()
        self.folder.chmod(0o711)  # other users can reach the socket
        self.socket = self.folder / "client.sock"
        self.client = types.SimpleNamespace(name="n1", client_url=f"unix://{self.socket}")
        self[1].options["listen_client_urls"] += f",unix://{self.socket}"
        self.start()
        return self

    def get_as(self, *identity, status=0):
        # etcdctl repeats a refused connection until its time is over.
        deadlines = ("--dial-timeout=1s", "--command-timeout=2s") if status else etcdctl.DEADLINES
        command = ["setpriv", *identity, "etcdctl", "--endpoints", self.client.client_url, *deadlines, "get", "/motd"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=scaled(60), check=False,
                              env={**os.environ, "ETCDCTL_API": "3"})
        expect((done.returncode == 0) == (status == 0), f"{' '.join(command)}\n{done.stdout}{done.stderr}")
        return done.stdout


def etcdctl_uses_the_socket(local):
    etcdctl.put(local.client, "/motd", b"hello")
    expect((local[1].mount / "motd").read_text() == "hello", "the file has what was put through the socket")
    expect(etcdctl.get(local[1], "/motd")["value"] == b"hello", "the port serves the same")


def mode_and_group_say_who_can_connect(local):
    etcdctl.put(local.client, "/motd", b"hello")
    found = local.socket.stat()
    expect(stat.S_IMODE(found.st_mode) == 0o660, f"the mode is {found.st_mode:o}")
    expect((found.st_uid, found.st_gid) == (0, GROUP_ID), f"the owners are {found.st_uid}:{found.st_gid}")
    nobody = ("--reuid", "65534", "--regid", "65534")
    local.get_as(*nobody, "--clear-groups", status=1)
    expect("hello" in local.get_as(*nobody, "--groups", str(GROUP_ID)), "a member of the group can read")


def members_are_listed_without_the_socket(local):
    urls = until(lambda: etcdctl.ask(local.client, "member", "list")["members"][0].get("clientURLs"), READY_SECONDS,
                 "the node has published its client URLs")
    expect(urls == [local[1].client_url], f"the list of members has {urls}")


def _refused(local, path, status, why):
    """Another daemon cannot listen at this path."""
    other = local[1].command(data_dir=local.folder / f"{path.name}.data", mount=None,
                             listen_client_urls=f"unix://{path}",
                             initial_cluster=f"n1=tcp://127.0.0.1:{local.ports.take()}")
    done = subprocess.run(other, capture_output=True, text=True, timeout=scaled(60), check=False)
    expect(done.returncode == status and why in done.stderr, f"exit status {done.returncode}\n{done.stderr}")


def a_socket_in_use_is_not_replaced(local):
    etcdctl.put(local.client, "/motd", b"hello")
    _refused(local, local.socket, FAILED, "in use")
    expect(etcdctl.get(local.client, "/motd")["value"] == b"hello", "the first daemon still serves")


def a_file_that_is_no_socket_is_not_replaced(local):
    path = local.folder / "notes"
    path.write_text("mine")
    _refused(local, path, IN_THE_WAY, "not a socket")
    expect(path.read_text() == "mine", "the file is as it was")


def the_socket_outlives_its_daemon_until_the_next(local):
    etcdctl.put(local.client, "/motd", b"hello")
    before = local.socket.stat().st_ino
    local[1].signal(signal.SIGUSR2)
    until(lambda: local.socket.stat().st_ino != before, READY_SECONDS, "the next daemon listens")
    expect(etcdctl.get(local.client, "/motd")["value"] == b"hello", "the next daemon serves")
    local[1].kill()
    expect(local.socket.is_socket(), "a killed daemon leaves its socket")
    local.start()
    expect(etcdctl.get(local.client, "/motd")["value"] == b"hello", "the daemon after it serves")
    local[1].stop()
    expect(not local.socket.exists(), f"a stop removes the socket: {sh(f'ls -la {local.folder}')}")


if __name__ == "__main__":
    run(Local(), etcdctl_uses_the_socket, mode_and_group_say_who_can_connect, members_are_listed_without_the_socket,
        a_socket_in_use_is_not_replaced, a_file_that_is_no_socket_is_not_replaced,
        the_socket_outlives_its_daemon_until_the_next, needs=["etcdctl", "setpriv"])
