# SPDX-License-Identifier: Apache-2.0
"""`etcfs cert revoke --publish` in an ObservedCluster."""

import json
import shutil

from lib.cluster import READY_SECONDS
from lib.harness import scaled, until


def publish(cluster, *words, status=0, node=None, seconds=READY_SECONDS):
    return (node or cluster[1]).etcfs("cert", "revoke", "--publish", "--yes", "--timeout", f"{int(scaled(seconds))}s",
                                      *words, status=status, cwd=cluster.folder)


def add_own_observer(cluster, profile, upstreams, program=None):
    """An observer whose certificate is named after it."""
    node = cluster.add_observer(profile, upstreams, starts=False)
    cluster.cert("observer", profile, node.name)
    shutil.copytree(cluster.certificates / node.name, node.certificates, dirs_exist_ok=True)
    node.program = program or node.program
    node.ensure_running()
    until(lambda: node.name in observers(cluster), READY_SECONDS, f"{node.name} has reported")
    return node


def observers(cluster):
    listed = json.loads(cluster[1].etcfs("status", "--observers", "--json", status=None))
    return {observer["name"]: observer for observer in listed["observers"]}


def findings(node, name):
    """The members and groups of observers that have this finding."""
    return {finding["member"] for finding in node.status()["health"]["findings"] if finding["name"] == name}


def wait_refused(observer):
    until(lambda: "revoked" in observer.status()["observing"]["reason"], READY_SECONDS, f"{observer.name} is refused")
