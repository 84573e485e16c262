#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each level of a key is a directory with a row of its own, so a few kilobytes of keys can make megabytes of rows. No
request within the limits may make a member or an observer run out of memory."""

import base64
import errno
import json
import os
import urllib.error
from pathlib import Path

from lib.cluster import is_sanitized
from lib.harness import errno_of, expect, fetch, save, until
from lib.observers import ObservedCluster
from lib.runner import run

ADMITTED_LEVELS = 1300  # The directories of such a key weigh 1.9 MB, just below the limit for one request.
HEAVY_KEYS = 80  # Together, they weigh more than two revisions may.
MEMORY_BYTES_MAX = 700 << 20
SECONDS = 120


def _key(top, number, levels):
    return base64.b64encode(f"{top}/{number}{'/d' * levels}".encode()).decode()


def _ask(node, path, **request):
    try:
        return json.loads(fetch(f"{node.client_url}/v3/{path}", json.dumps(request).encode(), SECONDS))
    except urllib.error.HTTPError as error:
        return json.load(error)


def _put_heavy_keys(node, top, lease=0):
    for number in range(HEAVY_KEYS):
        answer = _ask(node, "kv/put", key=_key(top, number, ADMITTED_LEVELS), lease=lease)
        expect("header" in answer, f"the put is admitted: {answer}")


def _expect_modest_memory(*nodes):
    for node in nodes:
        status = Path(f"/proc/{node.daemon_pid()}/status").read_text("ascii")
        peak = int(status.split("VmHWM:")[1].split()[0]) << 10
        expect(peak < MEMORY_BYTES_MAX or is_sanitized(), f"{node.name} has used {peak >> 20} MiB")


def a_short_request_with_deep_keys_is_too_large(cluster):
    node, deep = cluster[1], [_key("/jobs", number, 4000) for number in range(32)]
    lease = _ask(node, "lease/grant", TTL=600)["ID"]
    for path, request in (("kv/put", {"key": deep[0]}),
                          ("kv/txn", {"success": [{"request_put": {"key": key}} for key in deep]}),
                          ("kv/txn", {"compare": [{"key": key} for key in deep],
                                      "success": [{"request_put": {"key": "eA=="}}]}),
                          ("lock/lock", {"name": deep[0], "lease": lease}),
                          ("election/campaign", {"name": deep[0], "lease": lease})):
        answer = _ask(node, path, **request)
        expect(answer.get("message") == "etcdserver: request is too large", f"{path} is refused: {answer}")
    expect("header" in _ask(node, "kv/deleterange", key=deep[0]), "any key can be deleted")


def a_heavy_lease_is_revoked_completely_and_an_observer_follows(cluster):
    node = cluster[1]
    cluster.add_profile("all", "/")
    observer = cluster.add_observer("all")
    observer.stop()
    lease = _ask(node, "lease/grant", TTL=3600)["ID"]
    _put_heavy_keys(node, "/leased", lease)
    observer.start().wait_ready(SECONDS)
    cluster.settle(observer, seconds=SECONDS)
    newcomer = cluster.add_observer("all", starts=False).start().wait_ready(SECONDS)
    expect(len(os.listdir(newcomer / "leased")) == HEAVY_KEYS, "a new observer gets all keys")
    expect("header" in _ask(node, "lease/revoke", ID=lease), "the revocation succeeds")
    expect(not (node / "leased").exists(), "all keys are gone when it is answered")
    cluster.settle(observer, seconds=SECONDS)
    expect(not (observer / "leased").exists(), "the observer has followed")
    _expect_modest_memory(node, observer, newcomer)
    for each in observer, newcomer:
        each.kill()  # A stop would first write out hundreds of megabytes.


def a_heavy_lease_expires_completely(cluster):
    node = cluster[1]
    lease = _ask(node, "lease/grant", TTL=10)["ID"]
    for number in range(HEAVY_KEYS // 2):
        _ask(node, "lease/keepalive", ID=lease)
        expect("header" in _ask(node, "kv/put", key=_key("/expiring", number, ADMITTED_LEVELS), lease=lease), "put")
    until(lambda: _ask(node, "lease/timetolive", ID=lease).get("TTL") == "-1", SECONDS, "the lease is gone")
    expect(not (node / "expiring").exists(), "its keys are gone")


def a_heavy_directory_is_removed_in_parts_but_not_renamed(cluster):
    node = cluster[1]
    _put_heavy_keys(node, "/heavy")
    expect(errno_of(os.rename, node / "heavy", node / "moved") == errno.EMLINK, "the rename is refused")
    start, end = (base64.b64encode(text).decode() for text in (b"/heavy/", b"/heavy0"))
    expect("smaller ranges" in _ask(node, "kv/deleterange", key=start, range_end=end)["message"], "one delete fails")
    node.etcfs("del", "--recursive", "/heavy")
    expect(not (node / "heavy").exists(), "the directory is gone")
    _expect_modest_memory(node)


def the_longest_key_can_be_put_and_deleted_but_not_made_longer(cluster):
    node = cluster[1]
    key = ("/long" + ("/" + "n" * 200) * 41)[:8192]
    for words in (), ("--recursive",):
        node.etcfs("put", key, "value")
        expect(errno_of(os.rename, node / "long", node / "longer") == errno.ENAMETOOLONG, "the rename is refused")
        node.etcfs("del", *words, key)
    expect("too long" in node.etcfs("put", key + "n", "value", status=1), "one more byte is refused")
    save(node / "after", "works")


if __name__ == "__main__":
    run(ObservedCluster(1), a_short_request_with_deep_keys_is_too_large,
        a_heavy_lease_is_revoked_completely_and_an_observer_follows, a_heavy_lease_expires_completely,
        a_heavy_directory_is_removed_in_parts_but_not_renamed,
        the_longest_key_can_be_put_and_deleted_but_not_made_longer)
