#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The kernel caches a tree of 60,000 files, and the daemon stays small. test_many_names.py tests eviction with a lower
limit."""

import re

from lib.cluster import Cluster, is_sanitized
from lib.harness import expect, load, sh, until
from lib.metrics import Metrics
from lib.restarts import crash
from lib.runner import run

FOLDERS, FILES = 60, 1000
MEMORY_MIB_MAX = 128


def _lookups(node):
    return Metrics(node).value("etcfs_mount_requests_total", operation="lookup")


def _expect_cached(node):
    def is_cached():
        before = _lookups(node)
        sh("find tree -size +1M", cwd=node.mount, seconds=300)
        return _lookups(node) - before < FOLDERS * FILES / 100

    until(is_cached, 60, "a walk looks up hardly any names")
    memory_mib = int(re.search(r"VmRSS:\s+(\d+)", load(f"/proc/{node.daemon_pid()}/status"))[1]) / 1024
    print(f"     the daemon uses {memory_mib:.0f} MiB")
    expect(memory_mib < MEMORY_MIB_MAX or is_sanitized(), f"the daemon uses {memory_mib:.0f} MiB")


def a_large_tree_is_cached_before_and_after_a_crash(cluster):
    node, source = cluster[1], cluster.folder / "source"
    source.mkdir()
    for number in range(FILES):
        (source / f"f{number}").write_text("setting = on\n")
    for number in range(FOLDERS):
        node.etcfs("apply", "--to", f"/tree/d{number}", source)
    _expect_cached(node)
    crash(node)
    _expect_cached(node)


if __name__ == "__main__":
    run(Cluster(1, supervise=True), a_large_tree_is_cached_before_and_after_a_crash, seconds=900)
