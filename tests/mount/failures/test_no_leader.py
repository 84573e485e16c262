#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A member has lost its quorum. It answers etcd's changes as etcd 3.7.4 does, and the quorum comes back."""

import json
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import Cluster
from lib.harness import expect, scaled, until
from lib.runner import after, run

WAIT_SECONDS = 60
KEY = "YQ=="
LEADER = {"leader": {"name": KEY, "key": KEY, "rev": "2", "lease": "7"}}
CHANGES = {"kv/put": {"key": KEY}, "kv/deleterange": {"key": KEY}, "kv/compaction": {"revision": "2"},
           "kv/txn": {"success": [{"request_put": {"key": KEY}}]},
           "lease/grant": {"TTL": "60"}, "lease/revoke": {"ID": "7"},
           "maintenance/alarm": {"action": "ACTIVATE", "memberID": "1", "alarm": "NOSPACE"},
           "auth/enable": {}, "auth/user/add": {"name": "u", "password": "p"}, "auth/role/add": {"name": "r"},
           "lock/lock": {"name": KEY, "lease": "7"}, "lock/unlock": {"key": KEY},
           "election/campaign": {"name": KEY, "lease": "7"}, "election/proclaim": LEADER, "election/resign": LEADER}


def ask(node, path, request):
    body = json.dumps(request).encode()
    try:
        with urllib.request.urlopen(f"{node.client_url}/v3/{path}", body, scaled(WAIT_SECONDS)) as said:
            return json.load(said)
    except urllib.error.HTTPError as error:
        return json.load(error)


def each_change_ends_so_that_clients_try_it_again(cluster):
    n1, n2, n3 = cluster
    ask(n1, "lease/grant", {"ID": "7", "TTL": "600"})
    cluster.revision = ask(n1, "kv/put", {"key": KEY})["header"]["revision"]
    n2.kill()
    n3.stop()
    until(lambda: "leader" not in ask(n1, "maintenance/status", {}), WAIT_SECONDS, "n1 has no leader")
    with ThreadPoolExecutor(len(CHANGES)) as pool:
        for path, said in zip(CHANGES, pool.map(lambda path: ask(n1, path, CHANGES[path]), CHANGES)):
            expect((said.get("code"), said.get("message")) == (4, "context deadline exceeded"), f"{path}: {said}")


@after(each_change_ends_so_that_clients_try_it_again)
def only_a_clean_stop_shortens_the_wait_for_the_vote(cluster):
    n1, n2, n3 = cluster
    cluster.start()
    expect("last_stop" in n3.log.read_text(), "n3 knows when it has stopped")
    expect(ask(n1, "kv/range", {"key": KEY})["header"]["revision"] == cluster.revision, "no change has happened")
    n3.kill()
    n3.start().wait_ready()
    expect(n3.log.read_text().count("last_stop") == 1, "the stop of an earlier run does not count")
    expect("last_stop" not in n2.log.read_text(), "n2 was killed at an unknown time")


def a_watch_may_reconnect_before_a_new_daemon_knows_the_leader(cluster):
    """etcd's client for Go requires a leader for a watch, and gives the watch up if it is refused."""
    for node in cluster:
        node.stop()
    request = urllib.request.Request(f"{cluster[1].client_url}/v3/watch", b'{"create_request": {"key": "YQ=="}}',
                                     {"Grpc-Metadata-hasleader": "true"})
    lines = []

    def watches():
        try:
            with urllib.request.urlopen(request, timeout=scaled(WAIT_SECONDS)) as said:
                lines.extend(said)
        except urllib.error.HTTPError as error:
            lines.extend(error)
        except OSError:
            pass
        return lines

    cluster[1].start()
    until(watches, WAIT_SECONDS, "the node answers")
    expect(b'"created":true' in lines[0], f"the watch is refused: {lines}")
    expect(b"no leader" in lines[-1], f"it still ends if no leader appears: {lines}")


if __name__ == "__main__":
    run(Cluster(3), each_change_ends_so_that_clients_try_it_again, only_a_clean_stop_shortens_the_wait_for_the_vote,
        a_watch_may_reconnect_before_a_new_daemon_knows_the_leader)
