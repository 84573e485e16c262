#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A reload is no outage for any kind of health check, but a reloaded node still reports a lost quorum."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import READY_SECONDS, SteadyCluster
from lib.harness import expect, fetch, scaled, sh, until
from lib.restarts import restart
from lib.runner import run

QUIET = [word for name in ("no_backup", "slow_disk", "lag") for word in ("--exclude", name)]


def _findings(node):
    return {finding["name"] for finding in json.loads(node.etcfs("health", "--json", *QUIET, status=None))["findings"]}


def _wait_well(cluster):
    for node in cluster:
        until(lambda node=node: not _findings(node), READY_SECONDS, f"{node.name} has no findings")


def checks_wait_for_a_reloaded_node_to_reconnect(cluster):
    """The other members are paused until the new daemon has been asked, so it cannot have reconnected before."""
    n1, n2, n3 = cluster
    _wait_well(cluster)
    with ThreadPoolExecutor(3) as pool:
        for node in (n1, n2):
            node.signal(signal.SIGSTOP)
        restart(n3)
        checks = [pool.submit(n3.etcfs, "health", *QUIET), pool.submit(n3.etcfs, "status"),
                  pool.submit(fetch, f"{n3.client_url}/health")]
        expect("no quorum" in sh(f"cat {n3 / '.etcfs/health'}"), "the new daemon has not reconnected yet")
        for node in (n1, n2):
            node.signal(signal.SIGCONT)
        for check in checks:
            check.result()


def other_members_do_not_take_a_reloaded_one_for_unhealthy(cluster):
    """n3 reports to n2, but cannot hear the leader yet."""
    n1, n2, n3 = cluster
    _wait_well(cluster)
    started = n2.members()["n3"]["up_since"]
    n1.signal(signal.SIGSTOP)
    try:
        restart(n3)
        until(lambda: n2.members()["n3"]["up_since"] != started, READY_SECONDS, "n2 has heard the new daemon")
        expect("member_unhealthy" not in (found := _findings(n2)), found)
    finally:
        n1.signal(signal.SIGCONT)


def a_lost_quorum_is_reported_right_after_a_reload(cluster):
    n1, n2, n3 = cluster
    for node in (n2, n1):
        node.kill()
    restart(n3)
    said = n3.etcfs("health", *QUIET, status=2)
    expect("no_quorum" in said and "voter_down" in said, said)
    restart(n3)
    said = sh(f"curl --silent {n3.client_url}/health")
    expect(json.loads(said) == {"health": "false", "reason": "RAFT NO LEADER"}, said)
    n3.etcfs("status", status=1)


if __name__ == "__main__":
    run(SteadyCluster(3, election_timeout=f"{scaled(10):.0f}s"), checks_wait_for_a_reloaded_node_to_reconnect,
        other_members_do_not_take_a_reloaded_one_for_unhealthy, a_lost_quorum_is_reported_right_after_a_reload,
        needs=["curl"])
