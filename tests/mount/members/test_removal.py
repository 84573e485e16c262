#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A member's certificate ends with its membership, without the CA's key, and never locks out a present member."""

import shutil

from lib import recovery
from lib.cluster import READY_SECONDS
from lib.harness import expect, load, save, scaled, sh, until
from lib.observers import ObservedCluster
from lib.runner import Group, after, run_groups
from test_revocation import CERTIFICATES, RELOAD_SECONDS, Site

CRL, REFUSAL = "etcfs-crl.pem", "belongs to a member that was removed or replaced"


def _keep(site, node, name):
    """Copies the node's certificate and key, as on a disk that has left the building."""
    shutil.copytree(node.folder / CERTIFICATES, site.folder / name)
    site.ask(site[1], name)


def _wipe(node):
    node.clean()
    node.forget()


def _set_up_again(site, node, words=""):
    _wipe(node)
    shutil.rmtree(node.folder / CERTIFICATES)
    node.options["config_file"].unlink()
    site.setup(f"{words} {node.peer}")
    return site.install(node).wait_ready()


def _expect_refused_join(site, node, member=None):
    _wipe(node)
    before = node.logged(REFUSAL)
    expect(node.start().process.wait(scaled(READY_SECONDS)) != 0 and node.logged(REFUSAL) > before, node.log_tail())
    expect(node.name not in (member or site[1]).members(), "it has no place in the cluster")


def _wait_recorded(site, node):
    serial = site.listed(node.name)[0]["serial"]
    until(lambda: any(serial.encode() in file.read_bytes() for file in site[1].data.glob("log/*.log")), RELOAD_SECONDS,
          "the leader has recorded it")
    site.wait_applied()
    return serial


def a_removed_machine_stays_out(site):
    site.joiner = node = site.machine()
    site.setup(node.peer)
    site.install(node).wait_ready()
    _keep(site, node, "first")
    expect("warning" not in site[1].etcfs("member", "remove", node.name), "nothing is left to do")
    node.wait_removed()
    _expect_refused_join(site, node)
    for other in site.running:
        site.wait_refused(other, "first")
    _expect_refused_join(site, node)


@after(a_removed_machine_stays_out)
def it_comes_back_when_it_is_set_up_again(site):
    """Its first setup file is still there."""
    save(_set_up_again(site, site.joiner) / "motd", "back")
    site.wait_refused(site.joiner, "first")


@after(it_comes_back_when_it_is_set_up_again)
def a_member_that_was_down_learns_of_it_and_loses_its_renewal_too(site):
    node = site.joiner
    _keep(site, node, "second")
    site.copy_as_told(site.cert(f"renew {node.name}"))
    _wait_recorded(site, node)
    _keep(site, node, "renewed")
    node.stop()
    site[1].etcfs("member", "remove", node.name)
    for other in site.running:
        for name in "second", "renewed":
            site.wait_refused(other, name)
    node.start().wait_removed()


def a_replacement_with_the_same_certificate_keeps_it(site):
    node = site[3]
    _keep(site, node, "same")
    former = node.status()["member_id"]
    _wipe(node)
    config = node.options["config_file"]
    sh(f"sed -i /^initial-cluster/d {config}; echo 'join = {site[1].peer_url}\nreplace = n3' >>{config}")
    node.start().wait_ready()
    until(lambda: former not in site[1].etcfs("members"), READY_SECONDS, "the former member is removed")
    spare = site.machine()  # Its removal shows that the leader has published whatever it is going to.
    site.setup(spare.peer)
    _keep(site, site.install(spare).wait_ready(), "spare")
    site[1].etcfs("member", "remove", spare.name)
    spare.wait_removed()
    site.wait_refused(site[1], "spare")
    site.ask(site[1], "same")
    node.stop()
    node.start().wait_ready()


@after(a_replacement_with_the_same_certificate_keeps_it)
def a_replacement_from_setup_ends_the_old_certificate(site):
    serial = _wait_recorded(site, site[3])
    site[3].stop()
    site[1].stop()
    site[1].start().wait_ready()
    expect(site[1].members()["n3"]["certificate_serial"] == serial, "the record outlasts a restart")
    _set_up_again(site, site[3], "--replace n3")
    for node in site.running:
        site.wait_refused(node, "same")


def a_read_only_member_loses_its_certificate_too(site):
    node = site.machine()
    site.setup(f"--read-only {node.peer}")
    shutil.copytree(site.install(node).wait_ready().folder / CERTIFICATES, site.folder / "reader")
    site[1].etcfs("member", "remove", node.name)
    node.wait_removed()
    for other in site.running:  # The leader refuses it before it has stored the list, which the next case reads.
        site.wait_refused(other, "reader")


@after(a_removed_machine_stays_out)
def it_outlasts_a_deletion_a_recovery_and_a_restore(site):
    """The recovery and the restore also end the certificates of the members that they drop."""
    n1, n2, n3 = site.nodes[:3]
    listed = load(n1 / CRL)
    (n1 / CRL).unlink()
    until(lambda: (n1 / CRL).exists() and load(n1 / CRL) == listed, READY_SECONDS, "the file is stored again")
    n1.etcfs("backup", site.folder / "backup")
    _keep(site, n2, "dropped")
    recovery.lose(n1, n2, n3)
    said = n1.etcfs("recover", *recovery.YES)
    expect("of n2 may still be valid" not in said, said)
    site.wait_refused(n1.wait_ready(), "first")
    site.wait_refused(n1, "dropped")
    sh(f"sed -i /^initial-cluster/d {n2.options['config_file']}")
    n2.options["join"] = n1.peer_url
    _expect_refused_join(site, n2)
    _set_up_again(site, n2).stop()
    _wipe(n1)
    (n1.folder / CERTIFICATES / "published-crl.pem").unlink()
    sh(f"sed -i /^initial-cluster/d {n1.options['config_file']}")
    n1.options["restore"] = site.folder / "backup"
    site.wait_refused(n1.start().wait_ready(), "first")
    site.wait_refused(n1, "dropped")


def every_kind_of_backup_ends_the_lost_members_certificates(site):
    """n3 restores each backup with its old certificate, and n2 returns first with its old one."""
    n1, n2, n3 = site.nodes
    for node in site:
        _wait_recorded(site, node)
        _keep(site, node, f"old-{node.name}")
    kinds = {"history": [], "plain": ["--history=false"], "snapshot": ["--etcd"]}
    for name, words in kinds.items():
        n1.etcfs("backup", *words, site.folder / name)
    site.kill_all()
    for node in n2, n3:
        sh(f"sed -i /^initial-cluster/d {node.options['config_file']}")
    n2.options["join"] = n3.peer_url
    for name in kinds:
        _wipe(n3)
        (n3.folder / CERTIFICATES / "published-crl.pem").unlink(missing_ok=True)
        n3.options["restore"] = site.folder / name
        n3.start().wait_ready()
        _expect_refused_join(site, n2, n3)
        site.wait_refused(n3, "old-n1")
        site.ask(n3, "old-n3")
    site.cert(f"node n2 {n2.host}")
    sh(f"cp ca/n2/* {n2.folder / CERTIFICATES}", cwd=site.folder)
    _wipe(n2)
    n2.start().wait_ready()


def an_observer_refuses_a_removed_machine_as_its_upstream(cluster):
    """The machine founds a cluster of its own at its old address."""
    n1, n2 = cluster
    cluster.add_profile("app", "/app")
    observer = cluster.add_observer("app", [n2, n1]).wait_ready()
    n1.etcfs("member", "remove", "n2")
    n2.wait_removed()
    observer.wait_logged("crl_loaded")
    until((observer.data / "published-crl.pem").exists, READY_SECONDS, "the observer has saved the list")
    observer.stop()
    n1.stop()
    n2.forget()
    n2.options.update(join=None, initial_cluster=n2.peer)
    n2.start().wait_ready()
    observer.start().wait_logged("the other side's certificate was revoked")


def a_shared_certificate_stays_valid_with_a_warning(cluster):
    n1, n2 = cluster
    shutil.copytree(n1.certificates, n2.certificates, dirs_exist_ok=True)
    cluster.start()
    expect("may still be valid" in n1.etcfs("member", "remove", "n2"), "the command warns")
    n2.wait_removed()
    n2.forget()
    n2.start().wait_ready()


@after(a_shared_certificate_stays_valid_with_a_warning)
def the_survivor_keeps_a_certificate_that_a_dropped_member_has_shared(cluster):
    n1, n2 = cluster
    n1.etcfs("member", "promote", "n2")
    cluster.wait_voters(n1, n2)
    recovery.lose(n1, n2)
    expect("certificate of n2 may still be valid" in n1.etcfs("recover", *recovery.YES), "the command warns")
    n2.forget()
    n2.start().wait_ready()


if __name__ == "__main__":
    run_groups(Group(Site(), a_removed_machine_stays_out, it_comes_back_when_it_is_set_up_again,
                     a_member_that_was_down_learns_of_it_and_loses_its_renewal_too,
                     a_replacement_with_the_same_certificate_keeps_it,
                     a_replacement_from_setup_ends_the_old_certificate, a_read_only_member_loses_its_certificate_too,
                     it_outlasts_a_deletion_a_recovery_and_a_restore),
               Group(Site(), every_kind_of_backup_ends_the_lost_members_certificates),
               Group(ObservedCluster(2), an_observer_refuses_a_removed_machine_as_its_upstream),
               Group(ObservedCluster(2, starts=False, election_timeout="1s"),
                     a_shared_certificate_stays_valid_with_a_warning,
                     the_survivor_keeps_a_certificate_that_a_dropped_member_has_shared),
               essential=[a_removed_machine_stays_out, it_comes_back_when_it_is_set_up_again])
