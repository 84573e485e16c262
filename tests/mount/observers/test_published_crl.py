#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`etcfs cert revoke --publish`: the list reaches every node, and nothing takes it back. Health names the nodes that
lack a list, even one that was copied by hand."""

import json
import os
import shutil

from lib.cluster import READY_SECONDS
from lib.harness import errno_of, expect, load, save, sh, until
from lib.observers import ObservedCluster
from lib.revocations import add_own_observer, findings, observers, publish, wait_refused
from lib.runner import Group, after, run_groups

CRL, COPY = "etcfs-crl.pem", "published-crl.pem"
FAILED = 1


def published(node):
    return node.etcfs("get", f"/{CRL}", status=None)


def wait_published(node, text):
    until(lambda: published(node) == text, READY_SECONDS, "the file has the newest list")


def the_quorum_is_protected(cluster):
    until(lambda: all(member["certificate_serial"] for member in cluster[1].members().values()), READY_SECONDS,
          "all members have reported their certificates")
    said = publish(cluster, "n2", "n3", status=FAILED)
    expect("voter n2 (" in said and "voter n3 (" in said and "only 1 of 3 voters" in said, said)
    expect("will be disconnected" in publish(cluster, "--dry-run", "n3"), "one voter may go")
    expect("--yes" in cluster[1].etcfs("cert", "revoke", "--publish", "n3", status=FAILED, cwd=cluster.folder),
           "a script must confirm that")
    cluster.cert("node", "n2")
    cluster[3].stop()
    until(lambda: not cluster[1].members()["n3"]["reachable"], READY_SECONDS, "n3 is missed")
    expect("only 1 of 3 voters" in publish(cluster, "--former", "n2", status=FAILED), "n2 still uses the old one")
    cluster[3].start().wait_ready()
    expect(not (cluster.certificates / "crl.pem").exists(), "nothing was revoked")


def one_observer_behind_a_relay_is_disconnected(cluster):
    cluster.add_profile("web", "/app")
    cluster.add_profile("site", "/app")
    relay = cluster.add_relay("site", [cluster[2]])
    stolen, other = (add_own_observer(cluster, "web", [relay]) for _ in range(2))
    shutil.copytree(cluster.certificates, cluster.folder / "old-ca")
    save(cluster.folder / "revision", str(cluster[1].status()["revision"]))
    expect("It serves 2 observers" in publish(cluster, "--dry-run", relay.name), "they would lose their upstream")
    said = publish(cluster, stolen.name)
    expect(f"observer {stolen.name} (127.0.0.1) will be" in said and said.count("disconnected") == 1, said)
    wait_refused(stolen)
    save(cluster[1] / "app", "secret")
    cluster.settle(other)
    expect(load(other / "app") == "secret" and not (stolen / "app").exists(), "only the other observer gets it")
    until(lambda: observers(cluster)[other.name]["enforces_crl"] and not findings(cluster[1], "crl_missing"),
          READY_SECONDS, "all have the list")


@after(one_observer_behind_a_relay_is_disconnected)
def the_file_is_repaired(cluster):
    n1, newest = cluster[1], load(cluster[1] / CRL)
    for damage in (lambda: n1.etcfs("restore", f"/{CRL}", "--at", load(cluster.folder / "revision"), "--yes"),
                   lambda: save(n1 / CRL, "nonsense"), lambda: n1.etcfs("del", f"/{CRL}")):
        damage()
        wait_published(n1, newest)
    sh(f"echo unrelated >linked && ln -f linked {CRL}", cwd=n1.mount)
    wait_published(n1, newest)
    expect(load(n1 / "linked") == "unrelated\n", "the repair does not write through a hard link")
    cluster.add_profile("later", "/other")
    until(lambda: f"profile later: /{CRL}" in n1.etcfs("log"), READY_SECONDS, "a new profile gets the list")


@after(one_observer_behind_a_relay_is_disconnected)
def an_old_copy_of_the_ca_undoes_nothing(cluster):
    relay, stolen, _ = cluster.observers
    cluster.cert("user", "--dir", "old-ca", "bob")
    publish(cluster, "--dir", "old-ca", "bob")
    expect(cluster.cert("list", "--dir", "old-ca").count("revoked") == 2, "the copy has learned the earlier revocation")
    for node in (stolen, relay):
        node.stop()
    relay.options["observe"] = f"https://127.0.0.1:{stolen.peer_port}"  # Nobody listens there.
    relay.forget()
    relay.start()
    stolen.ensure_running()
    wait_refused(stolen)
    for node in cluster.observers:
        node.stop()


def a_revoked_voter_is_disconnected(cluster):
    expect("voter n3 (" in publish(cluster, "n3"), "it is named")
    until(lambda: "revoked" in cluster[1].members()["n3"]["trouble"], READY_SECONDS, "n3 is refused")
    save(cluster[2] / "after", "new")
    cluster[3].etcfs("get", "--local", "/after", status=3)


def another_ca_cannot_publish(cluster):
    for words in (["init"], ["user", "eve"]):
        cluster.cert(*words, "--dir", "foreign")
    said = publish(cluster, "--dir", "foreign", "eve", status=FAILED)
    expect("does not trust the CA" in said and not (cluster.folder / "foreign/crl.pem").exists(), said)


def a_full_quota_does_not_block_it(cluster):
    n1 = cluster[1]
    n1.etcfs("backup", cluster.folder / "backup")
    cluster.add_profile("web", "/app")
    for name in ("a", "b"):
        save(n1 / name, "x" * 800000)
    n1.stop()
    n1.options["quota_backend_bytes"] = "1MiB"
    n1.start().wait_ready()
    expect(errno_of(save, n1 / "more", "x" * 100000) != 0 and n1.status()["alarms"], "the alarm is raised")
    cluster.cert("observer", "web")
    publish(cluster, "web")
    expect(errno_of(save, n1 / "more", "x" * 100000) != 0, "the quota still applies to others")


@after(a_full_quota_does_not_block_it)
def a_restored_cluster_keeps_the_list(cluster):
    n1, newest = cluster[1], load(cluster[1] / CRL)
    n1.stop()
    n1.forget()
    n1.options.update(initial_cluster=None, listen_peer_urls=n1.peer_url, restore=cluster.folder / "backup")
    wait_published(n1.start().wait_ready(), newest)


def only_root_can_publish_by_writing_the_file(cluster):
    n1 = cluster[1]
    cluster.cert("user", "carol")
    cluster.cert("revoke", "carol")
    save(n1 / "draft", load(cluster.certificates / "crl.pem"))
    os.chown(n1 / "draft", 1000, 1000)
    os.rename(n1 / "draft", n1 / CRL)
    until(lambda: n1.members()["n1"]["crl_revision"] >= n1.status()["revision"], READY_SECONDS, "n1 has seen the file")
    expect(not (n1.data / COPY).exists(), "the list of another user is ignored")
    os.chown(n1 / CRL, 0, 0)
    until((n1.data / COPY).exists, READY_SECONDS, "root's list is accepted")


def status_shows_who_uses_the_old_ca(cluster):
    n1 = cluster[1]
    cluster.add_profile("db", "/db")
    observer = cluster.add_observer("db")
    expect("old CA" not in n1.etcfs("status"), "there is no rotation")
    for words in (["init"], ["node", "n1"], ["observer", "db"]):
        cluster.cert(*words, "--dir", "next")
    for node in (n1, observer):
        save(node.certificates / "ca.crt", load(cluster.certificates / "ca.crt") + load(cluster.folder / "next/ca.crt"))
    for node, name, users in ((n1, "n1", f"n1, db/{observer.name}"), (observer, "db", f"db/{observer.name}")):
        until(lambda users=users: f"is still used by {users}\n" in n1.etcfs("status"), READY_SECONDS, users)
        for file in ("node.key", "node.crt"):
            shutil.copy(cluster.folder / "next" / name / file, node.certificates)
    until(lambda: "is not used by any" in n1.etcfs("status"), READY_SECONDS, "the old CA can be removed")
    name = n1.status()["trusted_cas"][-1]
    sh("cp next/ca.crt both.crt && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
       f"-keyout same.key -subj '/CN={name}' >>both.crt", cwd=cluster.folder)
    shutil.copy(cluster.folder / "both.crt", n1.certificates / "ca.crt")
    until(lambda: "several trusted CAs are named" in n1.etcfs("status"), READY_SECONDS, "namesakes are reported")


def replacing_the_whole_tree_spares_the_list_and_the_plans(cluster):
    n1, before, stale = cluster[1], cluster.folder / "before", cluster.folder / "stale"
    save(n1 / "app", "1")
    n1.etcfs("export", "/", before)
    revision = n1.status()["revision"]
    for name, stages in (("anna", "1,all"), ("bert", "1,ask,all")):
        cluster.cert("user", name)
        publish(cluster, name)
        n1.etcfs("rollout", "plan", "/app", "--stages", stages)
        if not stale.exists():
            n1.etcfs("export", "/", stale)
    for words in (["restore", "/", "--at", str(revision)], ["apply", "--delete", "--to", "/", before],
                  ["apply", stale], ["import", "--delete", "--to", "/", before], ["import", stale]):
        expect("/etcfs-" not in (said := n1.etcfs(*words, "--yes")), f"{words}: {said}")
    expect("1,ask,all" in n1.etcfs("rollout", "plan"), "the plan is still in force")


@after(replacing_the_whole_tree_spares_the_list_and_the_plans)
def scripts_see_only_their_own_paths_in_a_profile(cluster):
    n1 = cluster[1]
    cluster.add_profile("web", "/app", "/other")
    observer = cluster.add_observer("web")
    until(lambda: (observer / CRL).exists() and (observer / "etcfs-rollouts/app").exists(), READY_SECONDS,
          "the observer has the list and the plan")
    expect(len(json.loads(n1.etcfs("profile", "list", "--json"))["paths"]) == 2, n1.etcfs("profile", "list"))
    for path in (f"/{CRL}", "/etcfs-rollouts/app"):
        expect("automatically" in n1.etcfs("profile", "remove", "web", path, status=None), path)
    n1.etcfs("profile", "remove", "web", "/app")
    expect(f"profile web: /{CRL} /other " in n1.etcfs("log", "--limit", "1"), "the plan has left with its path")


def machines_that_are_offline_or_keep_their_access_are_named(cluster):
    cluster.add_profile("db", "/db")
    shared, off = cluster.add_observer("db"), add_own_observer(cluster, "db", [cluster[1]])
    until(lambda: shared.name in observers(cluster), READY_SECONDS, f"{shared.name} has reported")
    cluster.cert("observer", "db", shared.name)  # It is never installed.
    expect(f"{shared.name} still has access" in publish(cluster, shared.name, status=FAILED), "it is no success")
    off.stop()
    until(lambda: observers(cluster)[off.name]["gone"], READY_SECONDS, f"{off.name} is missed")
    expect(f"{off.name} (127.0.0.1) is offline" in publish(cluster, off.name), "it is named")
    expect(off.name not in publish(cluster, "--dry-run", "db"), "a later revocation does not name it again")


def health_names_the_nodes_that_lack_a_copied_list(cluster):
    n1, n2, learner = cluster
    cluster.add_profile("site", "/app")
    relay = cluster.add_relay("site", [n1])
    add_own_observer(cluster, "site", [relay])  # It serves nobody, so it needs no copy.
    n1.etcfs("member", "demote", learner.name)

    def copy_list(nodes, lacking):
        for node in nodes:
            shutil.copy(cluster.certificates / "crl.pem", node.certificates)
        for node in (n1, learner):
            until(lambda node=node: findings(node, "crl_missing") == lacking, READY_SECONDS,
                  f"{node.name} reports {lacking or 'nobody'}")

    for name in ("anna", "bert"):
        cluster.cert("user", name)
    cluster.cert("revoke", "anna")
    copy_list([n1, learner], {"n2", "site@"})
    expect([name for name, one in observers(cluster).items() if one["troubles"]] == [relay.name], "it is the relay")
    copy_list([n2, relay], set())
    cluster.cert("revoke", "bert")
    copy_list([relay], {"n1", "n2", "n3"})
    publish(cluster)
    copy_list([], set())


if __name__ == "__main__":
    run_groups(
        Group(ObservedCluster(3), the_quorum_is_protected, one_observer_behind_a_relay_is_disconnected,
              the_file_is_repaired, an_old_copy_of_the_ca_undoes_nothing, a_revoked_voter_is_disconnected),
        Group(ObservedCluster(1), another_ca_cannot_publish, a_full_quota_does_not_block_it,
              a_restored_cluster_keeps_the_list),
        Group(ObservedCluster(1), only_root_can_publish_by_writing_the_file, status_shows_who_uses_the_old_ca),
        Group(ObservedCluster(1), replacing_the_whole_tree_spares_the_list_and_the_plans,
              scripts_see_only_their_own_paths_in_a_profile, machines_that_are_offline_or_keep_their_access_are_named),
        Group(ObservedCluster(3), health_names_the_nodes_that_lack_a_copied_list),
        needs=["openssl"], essential=[one_observer_behind_a_relay_is_disconnected])
