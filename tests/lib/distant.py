# SPDX-License-Identifier: Apache-2.0
"""A cluster whose members are far apart. Each peer port is behind a proxy that delays the data in both directions, so
neither netem nor network namespaces are needed. Clients reach the nodes without delay."""

import collections
import contextlib
import multiprocessing
import select
import socket
import threading
import time

from lib.cluster import Cluster

HOST = "127.0.0.1"
READ_BYTES = 1 << 18


def _forward(source, target, round_trip_ms):
    """Unlike poll(2), select(2) takes timeouts of less than a millisecond."""
    queue, sources = collections.deque(), [source]
    with contextlib.suppress(OSError):
        while sources or queue:
            timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
            if select.select(sources, [], [], timeout)[0]:
                data = source.recv(READ_BYTES)
                queue.append((time.monotonic() + round_trip_ms.value / 2000, data))
                sources = sources if data else []
            while queue and queue[0][0] <= time.monotonic():
                target.sendall(queue.popleft()[1])
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def _connect(client, port, round_trip_ms):
    with client, contextlib.suppress(OSError), socket.create_connection((HOST, port)) as server:
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        back = threading.Thread(target=_forward, args=(server, client, round_trip_ms), daemon=True)
        back.start()
        _forward(client, server, round_trip_ms)
        back.join()


def _serve(listener, port, round_trip_ms):
    parent = multiprocessing.parent_process().sentinel
    while parent not in select.select([listener, parent], [], [])[0]:
        threading.Thread(target=_connect, args=(listener.accept()[0], port, round_trip_ms), daemon=True).start()


def _start_proxy(port, target_port, round_trip_ms):
    with socket.create_server((HOST, port)) as listener:
        proxy = multiprocessing.get_context("fork").Process(
            target=_serve, args=(listener, target_port, round_trip_ms), daemon=True)
        proxy.start()
    return proxy


@contextlib.contextmanager
def delaying(port, target_port, round_trip_ms):
    """The same proxy for any other port."""
    proxy = _start_proxy(port, target_port, multiprocessing.RawValue("d", round_trip_ms))
    try:
        yield
    finally:
        proxy.kill()
        proxy.join()


class DistantCluster(Cluster):
    def __init__(self, count, round_trip_ms, starts=True, **options):
        super().__init__(count, starts=False, **options)
        self.round_trip_ms = multiprocessing.RawValue("d", round_trip_ms)  # the proxies follow changes of its value
        self.starts_later, self.proxies = starts, []

    def __enter__(self):
        super().__enter__()
        try:
            for node in self:
                self._add_proxy(node)
            if self.starts_later:
                self.start()
        except BaseException:
            self._show_logs()
            self._clean()
            raise
        return self

    def _add_proxy(self, node):
        port = self.ports.take()
        node.options["listen_peer_urls"] = f"{node.scheme}://{HOST}:{port}"
        self.proxies.append(_start_proxy(node.peer_port, port, self.round_trip_ms))

    def _clean(self):
        super()._clean()
        for proxy in self.proxies:
            proxy.kill()
            proxy.join()
