# SPDX-License-Identifier: Apache-2.0
"""A stand-in for systemd's descriptor store."""

import fcntl
import os
import socket
import subprocess
import threading


class Manager:
    """Does what systemd does with descriptors: keeps those that a service hands to it, and passes them to the next
    start."""

    def __init__(self, folder):
        self.path, self.kept = folder / "manager", {}
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(str(self.path))
        self.listener = threading.Thread(target=self._listen, daemon=True)
        self.listener.start()

    def _listen(self):
        while text := self._hear():
            words = dict(line.split("=", 1) for line in text.splitlines())
            if "FDSTOREREMOVE" in words and words["FDNAME"] in self.kept:
                os.close(self.kept.pop(words["FDNAME"]))

    def _hear(self):
        text, fds, _, _ = socket.recv_fds(self.socket, 4096, 4)
        name = text.decode().partition("FDNAME=")[2]
        for fd in fds:
            if text.startswith(b"FDSTORE="):
                self.kept[name] = fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 20)
            os.close(fd)
        return text.decode()

    def start(self, node):
        moved = " ".join(f"{3 + at}<&{fd} {fd}<&-" for at, fd in enumerate(self.kept.values()))
        names = ":".join(self.kept)
        script = f'export LISTEN_PID=$$ LISTEN_FDS={len(self.kept)} LISTEN_FDNAMES={names}; exec "$@" {moved}'
        with open(node.log, "a", encoding="utf-8") as log:
            node.process = subprocess.Popen([*node.prefix, "bash", "-c", script, "bash", *node.command()], stdout=log,
                                            stderr=log, pass_fds=list(self.kept.values()), start_new_session=True,
                                            env={**os.environ, "NOTIFY_SOCKET": str(self.path)})
