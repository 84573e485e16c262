#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A daemon of the release before observers refuses their certificates, although it trusts their CA."""

from lib import former
from lib.harness import expect
from lib.observers import ObservedCluster
from lib.runner import run
from test_who_observes import gets_in


def the_former_release_refuses_observers_and_relays(cluster):
    n1 = cluster[1]
    n1.program = former.programs(former.SECOND) / "etcfsd"
    n1.options.update(listen_observer_urls=None, listen_client_urls=f"https://127.0.0.1:{n1.client_port}")
    cluster.start()
    cluster.cert("observer", "web")
    cluster.cert("relay", "r1", "--profile", "web", n1.host)
    for port in n1.client_port, n1.peer_port:
        accepted = [name for name in ("web", "r1", "n1") if gets_in(cluster.certificates / name, port)]
        expect(accepted == ["n1"], f"port {port} accepts {accepted}")


if __name__ == "__main__":
    run(ObservedCluster(1, starts=False), the_former_release_refuses_observers_and_relays,
        prepare=lambda: former.programs(former.SECOND))
