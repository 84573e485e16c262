# SPDX-License-Identifier: Apache-2.0
"""A fleet that syncs SSH keys and accounts, and the steps to restore its voters from a backup."""

import contextlib
import json
import shutil

from lib.harness import until
from lib.observers import ObservedCluster
from lib.synced import ARRIVAL_SECONDS, Machine

KEYS, USERS = "/etc/ssh/keys", "--users --groups sudo"
BEFORE = ("mkdir ssh/keys; for user in anna bert; "
          "do useradd -G sudo -p one $user; echo ssh-rsa $user >ssh/keys/$user; done")
RESTORED = "the cluster was restored"


@contextlib.contextmanager
def fleet(count):
    with ObservedCluster(count, starts=False) as cluster:
        cluster.machines = []
        try:
            yield cluster
        except BaseException:
            for machine in cluster.machines:
                print(machine.name, machine.log.read_text(errors="replace")[-1500:] if machine.log.exists() else "")
            raise
        finally:
            for machine in cluster.machines:
                machine.kill()
                shutil.rmtree(machine.root)


def add_machines(cluster, nodes, paths):
    """Each machine runs the same release as its node. The first one has the files."""
    for number, node in enumerate(nodes, 1):
        machine = Machine(cluster.folder / f"m{number}", node, number)
        cluster.machines.append(machine)
        (machine.root / "bin/sshd").symlink_to("/bin/true")
        (machine.root / "bin/etcfs").unlink()
        (machine.root / "bin/etcfs").symlink_to(node.program.with_name("etcfs"))
        machine.sh(BEFORE if number == 1 else "true")
        cluster.settle()
        for path in paths:
            machine.sync(f"add --yes {path}")
        machine.serve()
    cluster[1].etcfs("rollout", "--wait")
    return cluster.machines


def restore(cluster, backup):
    """Replaces all voters, and waits until every observer follows the new cluster."""
    for node in reversed(cluster.nodes):
        node.kill()
        node.clean()
        node.forget()
    for node in cluster.nodes[1:]:  # The restore ends their old certificates.
        cluster.issue_certificate(node)
    cluster[1].options.update(initial_cluster=None, listen_peer_urls=cluster[1].peer_url, restore=backup)
    for node in cluster:
        node.ensure_running()
    cluster.wait_voters(*cluster)
    cluster.settle()
    wanted = cluster[1].status()["cluster_id"]
    for node in cluster.observers:
        until(lambda node=node: node.status()["cluster_id"] == wanted, ARRIVAL_SECONDS, f"{node.name} has followed")


def has_bert(machine):
    return machine.text("ssh/keys/bert") is not None or "bert" in machine.text("passwd")


def wait_previews(member, count):
    """Waits until this many paths of machines have a preview. Returns the summary."""
    def ask():
        summary = json.JSONDecoder().raw_decode(member.etcfs("sync", "accept", "--dry-run", "--json"))[0]
        return sum(len(group["machines"]) for group in summary["groups"]) == count and summary
    return until(ask, ARRIVAL_SECONDS, f"{count} paths have a preview")
