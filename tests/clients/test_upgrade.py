#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A cluster of the previous release is upgraded node by node under load. No data is lost, and no client gets an error.

    BUILDDIR=build tests/clients/test_upgrade.py
"""

import json
import os
import signal
import subprocess
import time
from pathlib import Path

from exercise import NOTICES, Exercise
from lib import former
from lib.cluster import Cluster, expect_same_text, listing
from lib.debian import grpc
from lib.faults import findings, wait_ended
from lib.harness import BUILDDIR, Failure, expect, load, scaled, sh, until
from lib.ledger import Ledger
from lib.recorder import Recorder
from lib.runner import run
from lib.users import UID, logged_in

PATIENCE = 60
CHANGES = 100  # Changes that a watcher must get over a restart in place.
MARK_EVERY = 1024  # Entries between two checksums that members compare.
SAVE_SECONDS, PUT_SECONDS = 0.3, 0.2  # Pauses between the writes of one writer; each change is looked up in the end.
IN_THE_WAY = 3  # The exit status of a daemon that a restart would not help.

# The earlier program writes every kind of file and attribute.
FILES = """
mkdir -p deep/er private && chmod 700 private && chmod 3775 deep
echo first >plain && echo second >plain && ln plain hard && ln -s plain soft && mkfifo pipe
chmod 640 plain && chown 12:34 plain && setfattr -n user.colour -v red plain
setfacl -m u:12:r,g:34:rw plain && setfacl -d -m u:12:rx deep && echo below >deep/er/file
echo old >old && touch -d '2020-02-02 02:02:02.123456789' old
echo gone >gone && rm gone && echo moved >before && mv before deep/after
echo leaving >leaving && setfattr -n user.etcfs.ttl -v 1h leaving && head -c 300000 /dev/urandom >large
mkdir empty && head -c 9000 /dev/urandom >linked && head -c 9000 /dev/urandom >linked && ln linked linked-too
"""
KEYS = (b"set/no/path", b"/set//empty", b"/set/plain/below", "/set/größe".encode())


class Former(Cluster):
    """The program of each node is a symbolic link, which first points to the earlier program."""

    def __init__(self, **options):
        super().__init__(3, starts=False, **options)
        self.programs, self.version = former.programs(), None

    def __enter__(self):
        super().__enter__()
        for node in self:
            self.give(node, self.programs)
        try:
            self.start()
            self.version = until(lambda: self[1].status()["cluster_version"], PATIENCE, "the cluster has a version")
        except BaseException as error:
            self.__exit__(Failure, error, None)
            raise
        return self

    def give(self, node, folder):
        node.program = node.folder / "etcfsd"
        node.program.unlink(missing_ok=True)
        node.program.symlink_to(folder / "etcfsd")

    def restart(self, node, folder):
        """With a stop and a start."""
        self.give(node, folder)
        node.stop()
        node.start().wait_ready()

    def replace(self, node):
        """Restarts in place with the new program."""
        self.give(node, BUILDDIR)
        node.signal(signal.SIGUSR2)
        until(lambda: Path(f"/proc/{node.process.pid}/exe").resolve() == BUILDDIR / "etcfsd", PATIENCE,
              f"{node.name} runs the new program")
        node.wait_ready()


class Savers(Ledger):
    """Writers that save files all the time, with pauses that leave time for others."""

    def _turn(self, node):
        step = super()._turn(node)

        def step_and_pause():
            step()
            time.sleep(SAVE_SECONDS)
        return step_and_pause


class Upgrade(Exercise):
    def __init__(self, cluster, ledger):
        super().__init__(cluster, pause=PUT_SECONDS)
        self._ledger, self.picture = ledger, None

    def a_follower_with_a_way_back(self):
        node = self.cluster.followers()[0]
        self._restart(node, BUILDDIR)
        self._expect_mixed(node)
        self._restart(node, self.cluster.programs)
        self._replace(node)
        self._expect_mixed(node)

    def a_follower_by_a_stop(self):
        node = next(node for node in self.cluster.followers() if is_former(node))
        self._restart(node, BUILDDIR)
        self._expect_mixed(node)

    def the_leader_in_place(self):
        node = next(node for node in self.cluster if is_former(node))
        self._replace(node)
        newest = _newest_version(node)
        for each in self.cluster:
            until(lambda each=each: each.status()["cluster_version"] == newest, PATIENCE,
                  f"{each.name} has version {newest}")
            wait_ended(each, "versions")
        self.expect_alike()

    def _finish(self, streams):
        """Stops the writers first, so that nothing changes while the keys are counted."""
        for node in self.cluster:
            self._ledger.leave(node)
        super()._finish(streams)

    def _restart(self, node, folder):
        """Programs that use the mount leave first: a restart would give them errors."""
        self._ledger.leave(node)
        self.cluster.restart(node, folder)
        self._ledger.add(node)

    def _replace(self, node):
        """Replaces the program in place. Programs on the mount continue, and their watches miss nothing."""
        other = next(each for each in self.cluster if each is not node)
        folder = f"told-{node.name}-{len(self._ledger.times)}"
        os.makedirs(node / folder / "marks")
        recorder = Recorder({"dir": node / folder}, node / folder / "marks")
        recorder.begin(other / folder / "marks")
        held = os.open(node / folder / "held", os.O_WRONLY | os.O_CREAT)
        names = [f"file-{number:03}" for number in range(CHANGES)]
        script = 'for name; do echo "$name" >"$name" || exit; done'
        writer = subprocess.Popen(["sh", "-c", script, "sh", *names], cwd=other / folder)
        os.write(held, b"written before")
        self.cluster.replace(node)
        os.close(held)
        expect(load(other / folder / "held") == "written before",
               "a file written before the restart and closed after it has its content")
        expect(writer.wait(scaled(PATIENCE)) == 0, "a writer on another node gets no error during the restart")
        told = [line.split()[-1] for line in recorder.end(other / folder / "marks") if "CREATE file-" in line]
        expect(told == names, f"each of {len(names)} files must have one event; {len(told)} events: {told[:5]} ...")

    def _expect_mixed(self, node):
        """The other members have not changed, and the node does nothing that they do not know."""
        formers = {each.name for each in self.cluster if is_former(each)}
        holders = formers if _newest_version(node) > self.cluster.version else set()
        until(lambda: _holders(node) == holders, PATIENCE,
              f"{node.name} shows that {holders} hold back the cluster version")
        until(lambda: set(findings(node, "versions")) == formers, PATIENCE, f"{formers} are found to be older")
        expect(node.status()["cluster_version"] == self.cluster.version,
               f"{node.name} must keep the cluster version of the others")
        for each in self.cluster:
            self.picture.expect_hash_at(each)
        sh(logged_in(UID, f"echo mixed >{node / 'by-sudo'}"))
        self.expect_alike()

    def expect_alike(self):
        """All members compare a checksum that is newer than this call. It is the same, and there is no alarm."""
        commit = max(int(node.status()["commit"]) for node in self.cluster)
        self.fill_log(self.cluster[1])
        until(lambda: all(_checksum(node)[0] > commit for node in self.cluster), PATIENCE,
              "each member has a new checksum")
        until(lambda: len({_checksum(node) for node in self.cluster}) == 1, PATIENCE,
              "all members have the same checksum")
        expect(not any(node.status()["alarms"] for node in self.cluster), "there is no alarm")

    def fill_log(self, node):
        """Adds entries that change nothing."""
        nothing = self.wire.type(self.wire.method("KV.DeleteRange").input_type)(key=b"nothing").SerializeToString()
        own_connection = [("grpc.use_local_subchannel_pool", 1)]
        with grpc.insecure_channel(f"127.0.0.1:{node.client_port}", options=own_connection) as channel:
            delete = channel.unary_unary("/etcdserverpb.KV/DeleteRange")
            for answer in [delete.future(nothing, timeout=scaled(PATIENCE), wait_for_ready=True)
                           for _ in range(MARK_EVERY)]:
                answer.result()


def is_former(node):
    return Path(f"/proc/{node.process.pid}/exe").resolve() != BUILDDIR / "etcfsd"


def _newest_version(node):
    return max(member["knows_version"] for member in node.status()["members"])


def _holders(node):
    return {name for name, member in node.members().items() if member["holds_version"]}


def _checksum(node):
    own = next(member for member in node.status()["members"] if member["self"])
    return int(own["checksum_index"]), own["checksum"]


class Picture:
    """Everything that was written before, as each node shows it."""

    def __init__(self, exercise, cluster):
        self._exercise, self._revision = exercise, exercise.revision(cluster[1])
        self.first, self._hash = self._of(cluster[1]), self._hash_of(cluster[1])

    def _hash_of(self, node):
        return self._exercise.ask(node, "Maintenance.HashKV", {"revision": self._revision}).hash

    def expect_hash_at(self, node):
        expect(self._hash_of(node) == self._hash, f"{node.name} must have the hash from before the upgrade")

    def expect_same_hash(self, cluster):
        expect(len({self._hash_of(node) for node in cluster}) == 1, "all members must have the same hash")

    def _of(self, node):
        return {
            "files": listing(node / "set"),
            "contents": sh("find . -type f -print0 | sort -z | xargs -0 md5sum", cwd=node / "set"),
            "lists": sh("getfacl -R -n -p .", cwd=node / "set"),
            "attributes": sh("getfattr -R -d -m '^user[.]colour' .", cwd=node / "set"),
            "keys": self._keys(node, self._revision),
            "keys before": self._keys(node, self._revision // 2),
            "lease": str(list(self._exercise.ask(node, "Lease.LeaseTimeToLive", {"ID": 77, "keys": True}).keys)),
        }

    def _keys(self, node, revision):
        everything = {"key": b"\0", "range_end": b"\0", "revision": revision}
        return str(list(self._exercise.ask(node, "KV.Range", everything).kvs))

    def expect_at(self, node):
        for part, text in self._of(node).items():
            expect_same_text(self.first[part], text, f"the {part} before the upgrade, and at {node.name},")


def _write_everything(exercise, cluster):
    os.makedirs(cluster[1] / "set")
    sh(FILES, cwd=cluster[1] / "set")
    exercise.ask(cluster[2], "Lease.LeaseGrant", {"ID": 77, "TTL": 3600})
    for key in KEYS:
        exercise.ask(cluster[2], "KV.Put", {"key": key, "value": b"by a client", "lease": 77})


def a_cluster_is_upgraded_node_by_node_under_load(cluster):
    with Savers(list(cluster), "load") as ledger:
        exercise = Upgrade(cluster, ledger)
        _write_everything(exercise, cluster)
        exercise.picture = picture = Picture(exercise, cluster)
        exercise.run(["a_follower_with_a_way_back", "a_follower_by_a_stop", "the_leader_in_place"])
    print(f"       {ledger.summary()}")
    ledger.check(cluster)
    ledger.check_failures(cluster, ())
    for node in cluster:
        picture.expect_at(node)
    picture.expect_same_hash(cluster)
    _expect_linked_content(exercise, cluster)


def _expect_linked_content(exercise, cluster):
    """It must outlive each of its names but the last, and the compaction of the history."""
    content = (cluster[1] / "set/linked").read_bytes()
    sh("ln linked-too third && rm linked-too linked", cwd=cluster[1] / "set")
    exercise.ask(cluster[1], "KV.Compact", {"revision": exercise.revision(cluster[1]), "physical": True})
    for node in cluster:
        found = exercise.ask(node, "KV.Range", {"key": b"/set/third"}).kvs
        expect(found and found[0].value == content, f"{node.name} must have the content of a file with other names")


def the_former_command_line_goes_on_working(cluster):
    def etcfs(*words):
        return sh(f"'{cluster.programs / 'etcfs'}' --data-dir '{cluster[1].data}' {' '.join(words)}")
    etcfs("put", "/by-hand", "text")
    expect(etcfs("get", "/by-hand").strip() == "text" and load(cluster[2] / "by-hand") == "text", "put and get")
    expect(json.loads(etcfs("status", "--json"))["has_quorum"] and "n3" in etcfs("status"), "status")
    expect("/by-hand" in etcfs("log", "--limit", "1", "/by-hand"), "log")
    sh(logged_in(UID, f"{BUILDDIR / 'etcfs'} together -m why {cluster[1] / 'set'} touch {cluster[1] / 'set/why'}"))
    words = "log", "--limit", "1", "/set"
    said, ours = etcfs(*words), cluster[1].etcfs(*words)
    expect("| why" in said and said == ours, f"the former log says {said}, and ours {ours}")
    expect("n2" in etcfs("members"), "members")
    etcfs("del", "/by-hand")


def the_former_program_returns_only_if_it_knows_the_version(cluster):
    node = cluster[3]
    was_raised = node.status()["cluster_version"] > cluster.version
    node.stop()
    cluster.give(node, cluster.programs)
    if was_raised:
        expect(node.start().process.wait(scaled(PATIENCE)) == IN_THE_WAY,
               f"the daemon must end with status {IN_THE_WAY}, not {node.process.returncode}")
        expect("a newer version of etcfsd wrote this data" in node.log_tail(), "the log gives the reason")
        cluster.give(node, BUILDDIR)
    node.start().wait_ready()
    expect_same_text(listing(cluster[1] / "set"), listing(node / "set"), "the files afterwards")


if __name__ == "__main__":
    run(lambda: Former(watch_progress_notify_interval=NOTICES), a_cluster_is_upgraded_node_by_node_under_load,
        the_former_command_line_goes_on_working, the_former_program_returns_only_if_it_knows_the_version,
        needs=["setfacl", "setfattr", "git", "autoreconf"])
