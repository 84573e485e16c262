#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Members of 0.3.0 follow a leader that keeps a long history of files, and have the same state."""

from lib import etcdctl, former
from lib.cluster import SteadyCluster
from lib.harness import errno_of, expect, load, save, until
from lib.runner import run


def states_agree(cluster):
    cluster.wait_applied()
    expect(len({node.status()["compacted_revision"] for node in cluster}) == 1, "the history has one beginning")
    hashes = {etcdctl.ask(node, "endpoint", "hashkv")[0]["HashKV"]["hash"] for node in cluster}
    expect(len(hashes) == 1 and not any(node.status()["differs"] for node in cluster), f"the states differ: {hashes}")


def an_old_member_keeps_the_history_until_it_leads(cluster):
    new, old = cluster[1], cluster[2]
    new.options["history"] = "1h"
    for node in cluster.nodes[1:]:
        node.program = former.programs(former.THIRD) / "etcfsd"
    cluster.start()
    save(new / "file", "first")
    first = etcdctl.put(new, "/key", b"first")
    save(new / "file", "second")
    last = etcdctl.put(new, "/key", b"second")
    until(lambda: "compacted" in etcdctl.run(old, "get", "/key", "--rev", last - 1, status=None), 20, "it has expired")
    expect(load(old / f".etcfs/at/{first}/file") == "first", "the old member has the old file")
    states_agree(cluster)
    new.etcfs("leader", "move", old.name)
    until(lambda: errno_of(load, new / f".etcfs/at/{first}/file"), 20, "the old leader has removed the history")
    states_agree(cluster)


if __name__ == "__main__":
    run(SteadyCluster(3, starts=False, auto_compaction_retention="1s"), an_old_member_keeps_the_history_until_it_leads,
        needs=["etcdctl"], prepare=former.build_all)
