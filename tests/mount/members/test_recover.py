#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs recover: the survivor of a lost majority goes on alone. tests/sync/test_recovered.py has the synced files, and
test_recover_long.py the power cuts."""

import contextlib
import fcntl
import json
import os
import shutil
import signal
import sys

from lib.cluster import Cluster, Node
from lib.faults import wait_finding
from lib.harness import expect, load, need, save, scaled, until
from lib.observers import ObservedCluster, revision_of
from lib.recovery import YES, lose, recover
from lib.restarts import restart
from lib.revocations import findings, publish
from lib.runner import cases_in, run
from mount.commands.terminal import typed
from mount.failures.networked import Wired


def _two_versions(node):
    """Returns the revision of the first one."""
    save(node / "file", "1")
    revision = revision_of(node)
    save(node / "file", "2")
    return revision


def _expect_refusal(node, reason):
    said = node.etcfs("recover", *YES, status=1)
    expect(reason in said, said)


def _would_be_complete(node):
    return json.loads(node.etcfs("recover", "--dry-run", "--json"))["complete"]


def one_of_two_voters_keeps_everything_and_gets_a_new_partner(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        left.options["audit_log"] = left.folder / "audit"
        left.stop()
        left.ensure_running()
        first = _two_versions(lost)
        _expect_refusal(left, "has a quorum")
        lose(left, lost)
        expect("pass --yes" in left.etcfs("recover", status=1), "a script must agree")
        expect("--rolled-back no" in left.etcfs("recover", "--yes", status=1), "--yes does not vouch for the disk")
        expect("n2 at" in left.etcfs("recover", "--dry-run") and not left.status()["has_quorum"], "a dry run")
        expect("etcfs recover" in left.etcfs("member", "remove", "--timeout", "1s", "n2", status=1), "the way out")
        expect("may have missed" in typed(left, "recover", answer=["yes", "n"], status=1), "yes means rolled back")
        said = typed(left, "recover", answer=["", "y", "no", "y"])
        expect("every acknowledged change" in said and f"--name n2 --listen-peer-urls {lost.peer_url}" in said, said)
        expect(load(left / "file") == "2" and left.etcfs("get", "/file", "--revision", first) == "1", "the history")
        save(left / "file", "3")

        lost.start()
        lost.wait_logged("was run there")
        expect("'etcfs recover' was run there" in wait_finding(lost, "no_quorum", level="ERROR"), "it says why")
        _expect_refusal(lost, "belongs to a new cluster")
        expect(set(left.members()) == {"n1"}, "the old member stays out")
        expect(" n2 " in left.etcfs("log", "/file"), "the history names the old member")
        lost.stop()
        lost.forget()
        lost.options.update(initial_cluster=None, join=left.peer_url, listen_peer_urls=lost.peer_url)
        expect(lost.ensure_running().etcfs("get", "/file", "--revision", first) == "1", "the new member has it, too")
        left.stop()
        expect(load(left.ensure_running() / "file") == "3", "the options of the old cluster still start the node")
        lines = left.options["audit_log"].read_text().splitlines()
        expect(sum(line.startswith(f'{{"revision":{first},') and "/file" in line for line in lines) == 1,
               f"the audit log does not begin again: {lines}")


def _move(cluster):
    """Gives each stopped node a new address, and a list with all of them."""
    for node in cluster:
        node.peer_port = cluster.ports.take()
    for node in cluster:
        node.options.update(initial_cluster=",".join(other.peer for other in cluster), join=None,
                            listen_peer_urls=node.peer_url, initial_advertise_peer_urls=None)


def _wait_listed(node, *members):
    until(lambda: {row["peer_urls"] for row in node.members().values()} == {member.peer_url for member in members}, 30,
          f"{node.name} lists the new addresses")


def members_that_all_move_need_no_recovery(_):
    """They move twice. n3 has joined later, and is the last to come back."""
    with Cluster(2) as cluster:
        cluster.join(cluster[1]).wait_ready()
        cluster.wait_voters(*cluster)
        first = _two_versions(cluster[1])
        for turn in range(2):
            for node in cluster:
                node.stop()
            _move(cluster)
            if turn == 0:
                expect(cluster[1].start().process.wait(scaled(30)) != 0, "it could be another cluster's directory")
                cluster[1].wait_logged("--initial-cluster-state=existing")
            for node in cluster:
                node.options["initial_cluster_state"] = "existing"
            cluster[1].start()
            cluster[2].ensure_running()
            cluster[3].ensure_running()
            for node in cluster:
                _wait_listed(node.wait_ready(), *cluster)
                expect(node.etcfs("get", "/file", "--revision", first) == "1", "the history is there")


def a_survivor_recovers_at_its_configured_address(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        _two_versions(left)
        left.stop()
        lost.stop()
        _move(cluster)
        left.options["initial_cluster"] = None
        lose(left.start())
        left.wait_logged("address_changed")
        expect(recover(left)["complete"], "nothing is lost")
        _wait_listed(left, left)


def a_change_that_is_not_known_to_be_committed_is_kept(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        commit = (left.data / "log/commit").read_bytes()
        save(lost / "last", "words")
        cluster.kill_all()
        (left.data / "log/commit").write_bytes(commit)  # as after a power cut
        lose(left.start(), lost)
        left.etcfs("get", "--local", "/last", status=3)
        expect(recover(left)["complete"] and load(left / "last") == "words", "it was applied")


def _change_without_peer(cluster, verb, name):
    """n2 freezes, and the leader n1 begins a change before it notices. Then all members lose power."""
    leader, peer = cluster[1], cluster[2]
    leader.etcfs("leader", "move", leader.name)
    save(leader / "file", "old")
    changes = leader.logged("member_change ")
    peer.signal(signal.SIGSTOP)
    leader.etcfs("member", verb, name, "--timeout", "1s", status=None)
    leader.wait_logged("member_change ", changes)
    leader.etcfs("put", "/file", "new", "--timeout", "1s", status=None)
    expect(leader.etcfs("get", "--local", "/file") == "old", f"after `member {verb}`, nothing is committed without n2")
    cluster.kill_all()


def the_leader_of_a_pair_cannot_drop_its_peer_unnoticed(_):
    for verb, survivor in (("remove", 2), ("remove", 1)):
        with Cluster(2, election_timeout=f"{scaled(1000):.0f}ms") as cluster:
            _change_without_peer(cluster, verb, "n2")
            left = cluster[survivor].start()
            lose(left, cluster[3 - survivor])
            expect(recover(left)["complete"], f"after `member {verb}`, {left.name} has every acknowledged change")
            save(left / "file", "after")


def the_leader_of_a_pair_cannot_add_a_voter_unnoticed(_):
    with Cluster(3, election_timeout=f"{scaled(1000):.0f}ms") as cluster:
        cluster[1].etcfs("member", "demote", "n3")
        _change_without_peer(cluster, "promote", "n3")


def one_of_a_pair_gives_up_its_vote_before_it_becomes_read_only(_):
    with ObservedCluster(2) as cluster:
        leader = cluster[1]
        cluster.wait_applied()
        leader.etcfs("member", "promote", "n2")
        leader.etcfs("member", "read-only", "n2")
        expect(leader.members()["n2"]["reads_only"], "the command returns when the member is read-only")
        leader.wait_logged("member_change what=read-only", 1)
        cluster[2].kill()
        save(leader / "file", "alone")


def _expect_possible_loss(cluster, left, first, *words):
    before = revision_of(left)
    result = recover(left, *words)
    expect(not result["complete"] and revision_of(left) > before + 10**8, f"the revision jumps: {result}")
    expect(load(left / "file") == "2", "the files are there")
    reader = Node("history", cluster.folder / "history", cluster.ports)
    reader.options.update(restore=f"{result['old_state']}/state.backup", keep_revisions=True)
    cluster.nodes.append(reader)
    expect(reader.ensure_running().etcfs("get", "/file", "--revision", first) == "1", "the history was exported")


def one_of_three_may_have_missed_changes(_):
    with Cluster(3) as cluster:
        left = cluster[3]
        first = _two_versions(left)
        left.stop()
        save(cluster[1] / "file", "missed")
        cluster.kill_all()
        left.start()
        lose(left)
        said = left.etcfs("recover", "--dry-run", "--rolled-back", "no")
        expect("including any revocations" in said and "n1 at" in said and "n2 at" in said, said)
        _expect_possible_loss(cluster, left, first, "--yes")
        cluster[1].start()
        cluster[2].start().wait_ready()
        expect(load(cluster[2] / "file") == "missed" and load(left / "file") == "2", "the clusters stay apart")


def a_disk_that_was_rolled_back_may_have_missed_changes(_):
    with Cluster(2) as cluster:
        first = _two_versions(cluster[1])
        lose(*cluster)
        _expect_possible_loss(cluster, cluster[1], first, "--yes", "--rolled-back", "yes")


def the_learner_of_a_pair_may_have_missed_changes(_):
    with Cluster(1) as cluster:
        left = cluster.join(cluster[1]).wait_ready()
        first = _two_versions(left)
        _expect_refusal(cluster[1], "has a quorum")
        lose(left, cluster[1])
        _expect_possible_loss(cluster, left, first, *YES)
        left.stop()
        expect(left.ensure_running().voters() == {"n2"}, "the options of a joiner still start the node")


def an_uncommitted_removal_does_not_make_a_pair(_):
    """For all that the survivor knows, the other two voters never heard of it, and are a majority without it."""
    with Cluster(3) as cluster:
        left, others = cluster.leader(), cluster.followers()
        save(left / "file", "1")
        cluster.wait_applied()
        commit = (left.data / "log/commit").read_bytes()
        left.etcfs("member", "remove", others[0].name)
        cluster.kill_all()
        (left.data / "log/commit").write_bytes(commit)  # as after a power cut
        lose(left.start(), *others)
        expect(left.members()[left.name]["last_index"] > left.status()["applied"], "the removal is only in the log")
        expect(not _would_be_complete(left), "changes may be missing")


def both_sides_of_a_partition_recover(_):
    need("ip", "nsenter")
    with Wired(2, starts=False, allow_plain_peers=True) as cluster:
        cluster.start()
        first = _two_versions(cluster[1])
        cluster.isolate(cluster[2])
        for node in cluster:
            lose(node)
            expect(recover(node)["complete"] and load(node / "file") == "2", f"{node.name} has every change")
            save(node / "file", node.name)
        cluster.reconnect(cluster[2])
        for node, other in cluster, reversed(cluster.nodes):
            expect("choose the cluster to keep" in wait_finding(node, "dropped_running", other.name), "it is not OK")
        for node in cluster:
            node.stop()
            expect(load(node.ensure_running() / "file") == node.name and node.voters() == {node.name}, "it is alone")
            expect(node.etcfs("get", "/file", "--revision", first) == "1", "it has the history")
        expect(len({node.status()["cluster_id"] for node in cluster}) == 2, "they are two clusters")


def _wait_unreported(node):
    until(lambda: not findings(node, "dropped_running"), 30, "the dropped member is no longer reported")


def a_dropped_member_is_reported_while_it_runs(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        lose(left, lost)
        recover(left, "--yes", "--rolled-back", "yes")
        lost.start()
        wait_finding(left, "dropped_running", "n2")
        left.stop()
        lost.stop()
        lose(lost.start())
        recover(lost, "--yes", "--rolled-back", "yes")
        wait_finding(left.ensure_running(), "dropped_running", "n2")
        wait_finding(lost, "dropped_running", "n1")

        lost.stop()
        _wait_unreported(left)
        lost.forget()
        lost.options.update(initial_cluster=lost.peer)  # a cluster of its own, in which it has its first id again
        greetings = lost.logged(f"name={left.name} ")
        lost.ensure_running().wait_logged(f"name={left.name} ", greetings + 1)
        expect(not findings(left, "dropped_running"), "the machine was wiped")


def a_learner_counts_if_it_could_have_been_promoted(_):
    for options, is_complete in (({"voters": 1}, True), ({}, False)):
        with Cluster(2, **options) as cluster:
            cluster[1].etcfs("member", "add", "n3", "tcp://127.0.0.1:1")
            cluster.wait_applied()
            lose(*cluster)
            expect(recover(cluster[1])["complete"] == is_complete, f"with {options}")


def a_learner_counts_although_it_is_only_in_the_log(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        commit = (left.data / "log/commit").read_bytes()
        lost.etcfs("member", "add", "n3", "tcp://127.0.0.1:1")
        cluster.kill_all()
        (left.data / "log/commit").write_bytes(commit)  # as after a power cut
        lose(left.start(), lost)
        expect("n3" not in left.members() and not _would_be_complete(left), "changes may be missing")
        expect("n3 at tcp://127.0.0.1:1" in left.etcfs("recover", "--dry-run"), "it is named")


def _promote(cluster, partner):
    pair = cluster[1], partner
    cluster.wait_applied(*pair)
    cluster[1].etcfs("member", "promote", partner.name)
    cluster.wait_voters(*pair)
    return pair


def _expect_lasting_doubt(stale, other):
    other.stop()
    stale.stop()
    lose(stale.start())
    expect("has refused this one" in wait_finding(stale, "no_quorum", level="ERROR"), "it remembers")
    said = stale.etcfs("recover", *YES)
    expect("has refused this one" in said and "may have missed changes" in said, said)
    expect(not (stale.data / "refused").exists(), "the new cluster begins without the doubt")


def a_member_that_was_left_behind_remembers_it(_):
    with Cluster(2) as cluster:
        left, stale = cluster
        lose(left, stale)
        recover(left)
        stale.start().wait_logged("was run there")
        _expect_lasting_doubt(stale, left)


def a_revoked_member_may_have_been_left_behind(_):
    with ObservedCluster(2, election_timeout="1s") as cluster:
        left, stale = _promote(cluster, cluster[2])
        lose(left, stale)
        recover(left)
        publish(cluster, stale.name)
        stale.start().wait_logged("certificate was revoked")
        lose(stale)
        expect(not _would_be_complete(stale), "the other member is running")
        expect("'etcfs recover' was run there" in wait_finding(stale, "voter_down", left.name), "it says why")
        wait_finding(left, "dropped_running", stale.name)
        until((stale.data / "refused").exists, 30, "it has taken note")
        _expect_lasting_doubt(stale, left)


def a_refusal_is_forgotten_once_the_pair_works_again(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        left.stop()
        (left.data / "refused").write_text("\n")
        left.ensure_running()
        until(lambda: not (left.data / "refused").exists(), 30, "it has a leader")
        lose(left, lost)
        expect(_would_be_complete(left), "it has every change")


def _recover_and_pair(cluster, *words):
    left, lost = cluster
    lose(left, lost)
    recover(left, *words)
    return _promote(cluster, cluster.join(left).wait_ready())[1]


def a_peer_with_older_data_is_not_taken_for_the_newer_one(_):
    for answer, advice in ("no", "keep this node's data"), ("yes", "either one may have the newer data"):
        with Cluster(2) as cluster:
            left = cluster[1]
            left.stop()
            snapshot = shutil.copytree(left.data, left.folder / "snapshot", ignore=shutil.ignore_patterns("*.sock"))
            left.ensure_running()
            partner = _recover_and_pair(cluster, "--yes", "--rolled-back", answer)
            left.stop()
            shutil.rmtree(left.data)
            snapshot.rename(left.data)
            left.start()
            until(lambda node=partner, text=advice: text in node.etcfs("health", status=None), 30, advice)
            expect("/var/lib/etcfs" not in partner.etcfs("health", status=None), "it is not told to drop its data")


def a_recovered_pair_stays_healthy_after_a_replacement(_):
    with Cluster(2) as cluster:
        partner = _recover_and_pair(cluster)
        successor = cluster.join(cluster[1], replace=partner.name).wait_ready()
        partner.wait_removed()
        cluster.wait_voters(cluster[1], successor)
        for node in cluster[1], successor:
            until(lambda node=node: len(node.members()) == 2, 30, "the replaced member is gone")
            expect(not findings(node, "few_voters"), f"{node.name} is one of a pair")


def a_read_only_member_stays_one(_):
    with ObservedCluster(2, election_timeout="1s") as cluster:
        left, lost = _promote(cluster, cluster[2])
        left.etcfs("member", "add", "--read-only", "r3", "https://127.0.0.2:1")
        lose(left, lost)
        said = left.etcfs("recover", *YES)
        expect("r3 will stay a read-only member" in said and "r3 at" not in said and "r3" in left.members(), said)
        expect(f":{lost.peer_url.rsplit(':', 1)[1]}\n  etcfs member add n2 {lost.peer_url} " in said, said)


def a_read_only_member_is_refused(_):
    with ObservedCluster(2, starts=False, election_timeout="1s") as cluster:
        left, reader = cluster
        reader.host = "127.0.0.2"
        cluster.cert("node", "reader", reader.host)
        reader.options.update(certificates=cluster.certificates / "reader", listen_observer_urls=None)
        left.options["initial_cluster"] = left.peer
        left.ensure_running().etcfs("member", "add", "--read-only", reader.name, reader.peer_url)
        reader.options.update(initial_cluster=None, join=left.peer_url, listen_peer_urls=reader.peer_url)
        reader.ensure_running()
        lose(reader, left)
        _expect_refusal(reader, "read-only")


def the_mount_comes_back_although_it_was_in_use(_):
    with Cluster(2, starts=False) as cluster:
        left, lost = cluster
        left.options["copy_to"] = left.folder / "copy"
        cluster.start()
        _two_versions(left)
        with contextlib.suppress(OSError), open(left / "file", encoding="ascii") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            lose(left, lost)
            recover(left)
            save(left / "file", "3")
        expect(load(left / "file") == "3", "the mount works at once")
        left.etcfs("health", "--exclude", "no_backup")
        with open(left / "file", encoding="ascii") as file:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            restart(left)
            expect(file.read() == "3", "a reload keeps the new mount")
        save(left / "file", "4")
        until(lambda: any(load(path) == "4" for path in (left.folder / "copy").glob("**/file")), 30, "it is copied")


def the_old_backups_expire_unless_changes_may_be_lost(_):
    for answer, clusters in ("no", 1), ("yes", 2):
        with Cluster(2, starts=False) as cluster:
            left, lost = cluster
            left.options.update(backup_dir=left.folder / "backups", backup_every="1s", backup_keep=1)
            cluster.start()
            left.wait_logged("backup_made")
            lose(left, lost)
            recover(left, "--yes", "--rolled-back", answer)
            left.wait_logged("backup_made", left.logged("backup_made"))
            names = [path.stem for path in (left.folder / "backups").glob("*.backup")]
            expect(len({name[-16:] for name in names}) == clusters, f"--rolled-back {answer}: {names}")


def a_failed_recovery_leaves_the_old_member(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        _two_versions(left)
        lose(left, lost)
        (left.data / "recovering/old/state.backup").mkdir(parents=True)
        _expect_refusal(left, "nothing was changed")
        expect(left.logged("recover_failed") and not (left.data / "recovering").exists(), "it has cleaned up")
        cluster.start()
        expect(load(lost / "file") == "2", "the pair works again")


def a_damaged_or_diverged_member_is_refused(_):
    with Cluster(2) as cluster:
        left, lost = cluster
        _two_versions(left)
        lost.kill()
        left.stop()
        (left.data / "differs").write_text("\n")
        lose(left.start())
        _expect_refusal(left, "differs")
        left.stop()
        os.remove(left.data / "differs")
        os.truncate(min((left.data / "log").glob("*.log")), 4096)
        lose(left.start())
        _expect_refusal(left, "damaged")


if __name__ == "__main__":
    CASES = cases_in(sys.modules[__name__])
    run(contextlib.nullcontext(), *CASES, seconds=900,
        essential=[one_of_two_voters_keeps_everything_and_gets_a_new_partner])
