#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Three nodes vote, and a fourth one only reads. Programs there get every file and event, and can change nothing. Nor
can root there, with a daemon that has lost its scruples (rebel.c). Everything happens on loopback, in one cluster."""

import errno
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

from lib import certificates
from lib.cluster import Cluster, Node
from lib.harness import BUILDDIR, errno_of, expect, load, save, scaled, sh, spawn, until
from lib.learners import wait_connected
from lib.looks import Talk
from lib.recorder import Recorder
from lib.runner import after, run
from lib.synced import Machine

SECONDS = 30
FAILED = 1


class Site(Cluster):
    """Each node has an address of its own, and a certificate for it alone."""

    def __enter__(self):
        super().__enter__()
        self.made = certificates.make(self.folder / "made")
        for node in self.nodes:
            self.secure(node)
        peers = ",".join(node.peer for node in self.nodes)
        for node in self.nodes:
            node.options.update(initial_cluster=peers)
        self.start()
        return self

    def secure(self, node, host=None, also=None):
        node.scheme, node.host = "https", host or f"127.0.1.{node.name[1:]}"
        hosts = [node.host, also] if also else [node.host]
        name = "-".join(["host", *hosts])
        if not (self.made / f"{name}.crt").exists():
            names = ",".join(f"IP:{host}" for host in hosts)
            sh(f"openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key -subj /CN={name} |"
               f" openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 30 -out {name}.crt"
               f" -extfile <(echo 'subjectAltName={names}'; echo 'extendedKeyUsage=serverAuth,clientAuth')", self.made)
        certificates.give(self.made, node, name, "ca.crt")

    def another(self, name, host=None):
        """A node that is not started yet, and joins through n1."""
        node = Node(name, self.folder / name, self.ports)
        self.secure(node, host)
        node.options.update(initial_cluster=None, join=self[1].peer_url, listen_peer_urls=node.peer_url, **self.options)
        self.nodes.append(node)
        return node


def a_machine_is_added_that_only_reads(site):
    n1, n4 = site[1], site.another("n4")
    said = n1.etcfs("member", "add", "--read-only", "n4", n4.peer_url)
    expect("n4" in said, said)
    save(n1 / "motd", "good morning")
    n4.start().wait_ready()
    expect(load(n4 / "motd") == "good morning", "it has the files")
    site.wait_applied()
    for node in site:
        until(lambda node=node: node.members()["n4"]["reads_only"], SECONDS, f"{node.name} knows it")
        expect("only reads" in node.etcfs("status"), "etcfs status says so")
        expect("only reads" in node.etcfs("members"), "etcfs members says so")


@after(a_machine_is_added_that_only_reads)
def programs_there_see_every_change(site):
    n1, n4 = site[1], site[4]
    save(n1 / "watched", "1")
    os.mkdir(n1 / "marks")
    until(lambda: errno_of(os.stat, n4 / "marks") == 0, SECONDS, "the directory is there")
    recorder = Recorder({"FILE": n4 / "watched"}, n4 / "marks")
    recorder.begin(n1 / "marks")
    save(n1 / "watched", "2")
    events = recorder.end(n1 / "marks")
    expect(any("CLOSE_WRITE" in line for line in events), f"inotify tells: {events}")
    expect(load(n4 / "watched") == "2", "the new content is there")
    expect("/watched" in n4.etcfs("log", "/watched", "--limit", "1"), "and the history")


@after(a_machine_is_added_that_only_reads)
def the_kernel_there_answers_by_itself_and_shows_nothing_old(site):
    until(lambda: site[4].requests_for(os.stat, site[4] / "motd", times=1000) < 0.1, SECONDS, "stat sends no request")
    with Talk(site.nodes[:3], site.folder / "local", "talk", seed=1, readers=[site[4]]) as talk:
        for _ in range(48):
            talk.step()


def roll_out(other, n4, key):
    save(other / key[1:], "out")
    revision = other.status()["revision"]
    watchers = [spawn([BUILDDIR / "etcfs", "--data-dir", node.data, "watch", "--exec",
                       f"echo secret of $(echo {node.name}) >&2; false", key], subprocess.DEVNULL)
                for node in (other, n4)]
    try:
        until(lambda: other.etcfs("rollout", key, status=None).count("| secret of") == 2, SECONDS, "both report")
        until(lambda: n4.etcfs("rollout", key, status=None).count("reload_failed") == 2, SECONDS, "it asks, too")
        said = n4.etcfs("rollout", key, status=FAILED)
        expect("secret of n4" in said and f"secret of {other.name}" not in said, f"only its own output: {said}")
        expect(other.status()["revision"] == revision, "reports change nothing")
    finally:
        for watcher in watchers:
            watcher.terminate()
            watcher.wait(scaled(SECONDS))


@after(a_machine_is_added_that_only_reads)
def it_takes_part_in_a_rollout(site):
    roll_out(site[1], site[4], "/rolled")


@after(a_machine_is_added_that_only_reads)
def it_does_not_pass_for_the_voter_that_forwards_its_question(site):
    n1, n2, n3, n4 = site
    n1.etcfs("member", "demote", "n3")
    wait_connected(n4, [n1, n2])
    roll_out(n3, n4, "/forwarded")
    n1.etcfs("member", "promote", "n3")
    site.wait_voters(n1, n2, n3)


@after(a_machine_is_added_that_only_reads)
def a_hold_there_offers_no_push(site):
    machine = Machine(site.folder / "m4", site[4], 4)
    machine.sync("add /etc/motd")
    said = machine.sh("echo mine >motd; etcfs sync add /etc/motd", status=FAILED)
    expect("sync pull /etc/motd" in said and "sync push" not in said, said)
    machine.sync("remove /etc/motd")


def _lock(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    finally:
        os.close(fd)


def _ask(node, path, body, token=None):
    """The status and the text of a call of etcd's API."""
    headers = {"Authorization": token} if token else {}
    request = urllib.request.Request(f"{node.client_url}/v3/{path}", json.dumps(body).encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=scaled(SECONDS)) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


@after(a_machine_is_added_that_only_reads)
def programs_there_change_nothing(site):
    n4 = site[4]
    for call in ((save, n4 / "motd", "x"), (save, n4 / "new", "x"), (os.mkdir, n4 / "new"), (os.unlink, n4 / "motd"),
                 (os.rename, n4 / "motd", n4 / "new"), (os.chmod, n4 / "motd", 0o600)):
        error = errno_of(*call)
        expect(error == errno.EROFS, f"{call[0].__name__}: {errno.errorcode.get(error, error)}")
    expect(errno_of(_lock, n4 / "motd") == errno.ENOLCK, "locks are changes")
    status, text = _ask(n4, "kv/put", {"key": "L21vdGQ=", "value": "eA=="})
    expect(status == 403 and "is read-only" in text, f"a put gets {status}: {text}")
    for words in (["put", "/motd", "x"], ["del", "/motd"], ["member", "remove", "n2"], ["member", "read-write", "n4"],
                  ["leader", "move", "n4"]):
        said = n4.etcfs(*words, status=FAILED)
        expect("is read-only" in said, f"etcfs {words}: {said}")
    expect("on another member" in n4.etcfs("rm", "/motd", status=FAILED), "the refusal has a remedy")
    expect("etcfs member read-write n4" in load(n4 / ".etcfs/status"), "the status says who can change that")


@after(a_machine_is_added_that_only_reads)
def it_neither_votes_nor_leads(site):
    n1 = site[1]
    for words in (["member", "promote", "n4"], ["leader", "move", "n4"]):
        said = n1.etcfs(*words, status=FAILED)
        expect("is read-only" in said, f"etcfs {words}: {said}")
    expect(n1.voters() == {"n1", "n2", "n3"}, "three nodes vote")


def _rebel(site, **environment):
    """Replaces the daemon of n4 by one that refuses nothing."""
    n4 = site[4]
    n4.stop()
    n4.program = BUILDDIR / "tests/mount/rebel"
    n4.options["write_timeout"] = "1s"  # nobody answers its changes
    n4.prefix = ["env", *(f"{name}={value}" for name, value in environment.items()), *n4.prefix]
    n4.start().wait_ready()
    return n4


def _try_everything(node):
    for call in ((save, node / "motd", "x"), (save, node / "new", "x"), (os.mkdir, node / "new"),
                 (os.unlink, node / "motd"), (_lock, node / "motd")):
        expect(errno_of(*call) != 0, f"{call[0].__name__} succeeds")
    for words in (["put", "/motd", "x"], ["del", "/motd"], ["lease", "grant", "10s"], ["member", "remove", "n2"],
                  ["member", "read-write", "n4"], ["member", "promote", "n4"], ["leader", "move", "n4"]):
        node.etcfs(*words, "--timeout", "1s", status=FAILED)


@after(a_machine_is_added_that_only_reads)
def root_there_changes_nothing_either(site):
    n1 = site[1]
    before, members = n1.status()["revision"], n1.members()
    _try_everything(_rebel(site))
    forger = _rebel(site, REBEL_PROPOSER=members["n1"]["id"])
    expect(errno_of(save, forger / "new", "x") != 0, "a save in the name of n1 succeeds")
    expect(n1.status()["revision"] == before, "nothing was changed")
    expect(load(n1 / "motd") == "good morning", "the file is as it was")
    expect(set(n1.members()) == set(members) and n1.voters() == {"n1", "n2", "n3"}, "the members are as they were")
    until(lambda: any(node.logged("reader_refused") for node in site.nodes[:3]), SECONDS, "the log tells it")


@after(root_there_changes_nothing_either)
def root_there_passes_for_no_user(site):
    """The state has everything that checks a token, and nothing that makes one which others accept."""
    n1, n4, root = site[1], site[4], {"name": "root", "password": "secret"}
    read = {"key": "L21vdGQ="}
    for path, body in (("user/add", root), ("user/grant", {"user": "root", "role": "root"}), ("enable", {})):
        status, text = _ask(n1, f"auth/{path}", body)
        expect(status == 200, text)
    tokens = {}
    for node in (n1, n4):
        until(lambda node=node: _ask(node, "auth/authenticate", root)[0] == 200, SECONDS, "users can log in")
        tokens[node.name] = json.loads(_ask(node, "auth/authenticate", root)[1])["token"]
    for node, token, wanted in ((n1, "n1", 200), (n4, "n1", 200), (n4, "n4", 200), (n1, "n4", 401)):
        status, text = _ask(node, "kv/range", read, tokens[token])
        expect(status == wanted, f"a token of {token} at {node.name}: {status} {text}")
    expect(_ask(n1, "auth/disable", {}, tokens["n1"])[0] == 200, "users are disabled again")


@after(root_there_changes_nothing_either)
def it_does_not_lead_when_the_leader_is_gone(site):
    """The rebel asks for votes although it has none itself."""
    leader = site.leader()
    others = [node for node in site.nodes[:3] if node is not leader]
    leader.signal(signal.SIGSTOP)
    try:
        until(lambda: others[0].etcfs("leader", status=None).strip() in {node.name for node in others}, SECONDS,
              "another voter leads")
        save(others[0] / "led", "by a voter")
    finally:
        leader.signal(signal.SIGCONT)
    expect(load(others[1] / "led") == "by a voter", "the others go on")


@after(a_machine_is_added_that_only_reads)
def it_cannot_join_again_with_more_rights(site):
    """With the same certificate, as another member."""
    again = site.another("n5", host=site[4].host)
    again.start().wait_ready()
    site.wait_applied(site[1])
    until(lambda: site[1].members()["n5"]["reads_only"], SECONDS, "the new member only reads, too")
    expect(errno_of(save, again / "new", "x") == errno.EROFS, "it changes nothing")
    site[1].etcfs("member", "remove", "n5")
    again.wait_removed()
    site.nodes.remove(again)


@after(a_machine_is_added_that_only_reads)
def a_shared_certificate_is_refused(site):
    """With that of n2 as well, root there could pass for n2."""
    n1, n4 = site[1], site[4]
    n4.stop()
    alone = dict(n4.tls)
    site.secure(n4, also="127.0.1.2")
    n4.options.update(reads="local")
    n4.start()
    until(lambda: "covers the host of another member" in load(n1.log), SECONDS, "the log says so")
    n4.kill()
    site.secure(n4)
    n4.options.update(reads=None)
    expect(n4.tls == alone, "the files have the same names")


@after(a_shared_certificate_is_refused)
def an_administrator_lets_it_write_again(site):
    n1, n4 = site[1], site[4]
    n4.program, n4.options["write_timeout"] = BUILDDIR / "etcfsd", None
    n4.start().wait_ready()
    expect("can write again" in n1.etcfs("member", "read-write", "n4"), "the command says so")
    until(lambda: errno_of(save, n4 / "new", "x") == 0, SECONDS, "it writes")
    expect(load(n1 / "new") == "x", "the others see it")
    expect("is now read-only" in n1.etcfs("member", "read-only", "n4"), "and back")
    until(lambda: errno_of(save, n4 / "new", "y") == errno.EROFS, SECONDS, "it does not write")


def a_node_that_has_missed_it_follows_the_former_reader(_):
    """Only that leader can send it the entry which says that the leader may write."""
    with Site(3, starts=False) as site:
        n1, n3, n4 = site[1], site[3], site.another("n4")
        n1.etcfs("member", "add", "--read-only", "n4", n4.peer_url)
        n4.start().wait_ready()
        until(lambda: n3.members().get("n4", {}).get("reads_only"), SECONDS, "n3 knows it")
        n3.stop()
        until(lambda: errno_of(save, n1 / "new", "x") == 0, SECONDS, "the others work")
        n1.etcfs("member", "read-write", "n4")
        n1.etcfs("member", "promote", "n4")
        n1.etcfs("leader", "move", "n4")
        save(n1 / "new", "while n4 leads")
        n3.start().wait_ready()
        expect(load(n3 / "new") == "while n4 leads", "n3 has caught up")
        expect(site.leader() is n4, "n4 still leads")


def refusal(node):
    expect(node.start().process.wait(scaled(SECONDS)) != 0, f"{node.name} is refused")
    return re.findall(r"join_refused.*", load(node.log))[-1]


@after(a_machine_is_added_that_only_reads)
def a_lost_machine_is_replaced_at_a_new_address(site):
    """Each refusal has a remedy, and the last one leads in. A writer stays one, and so does a reader."""
    n1 = site[1]
    for number, error in (3, 0), (4, errno.EROFS):
        node = site[number]
        node.kill()
        node.forget()
        site.secure(node, host=f"127.0.2.{number}")
        node.options.update(initial_cluster=None, join=n1.peer_url, listen_peer_urls=node.peer_url)
        until(lambda: errno_of(save, n1 / "new", "x") == 0, SECONDS, "the others work")
        remedy = f"(etcfsd --replace {node.name})"
        said = n1.etcfs("member", "add", node.name, node.peer_url, status=FAILED)
        expect(remedy in said and remedy in refusal(node), said)
        node.options["replace"] = node.name
        n1.etcfs(*re.search(r"run `etcfs ([^`]*)`", refusal(node))[1].split())
        node.start().wait_ready()
        until(lambda node=node: [member["name"] for member in n1.status()["members"]].count(node.name) == 1, SECONDS,
              "the lost member is gone")
        site.wait_voters(*site.nodes[:3])
        expect(errno_of(save, node / "new", "x") == error, "the new one has its rights")
        node.options["replace"] = None


def with_new_disk(node, **options):
    shutil.rmtree(node.data, ignore_errors=True)
    node.options.update(initial_cluster=None, listen_peer_urls=node.peer_url, **options)
    return node.start().wait_ready()


@after(a_lost_machine_is_replaced_at_a_new_address)
def it_still_only_reads_after_a_restore(site):
    n4, backup, snapshot = site[4], site.folder / "backup", site.folder / "snapshot"
    readers = {name for name, member in site[1].members().items() if member["reads_only"]}
    site[1].etcfs("backup", backup)
    said = site[1].etcfs("backup", "--etcd", "--bare", snapshot)
    expect("does not record that n4 is read-only" in said, said)
    site[1].etcfs("backup", "--etcd", snapshot)
    site.kill_all()
    for name, source in ("n21", snapshot), ("n22", backup):
        first = with_new_disk(site.another(name), join=None, restore=source)
        found = {name for name, member in first.members().items() if member["reads_only"]}
        expect("n4" in found and found == readers, f"{source.name} has {found} of {readers}")
        expect("reader_restored name=n4" in load(first.log), "the log says so")
        with_new_disk(n4, join=first.peer_url)
        expect(load(n4 / "new") and errno_of(save, n4 / "new", "z") == errno.EROFS, "it joins, and only reads")
        n4.stop()
    other, writer = site[2], site[3]
    first.etcfs("member", "add", writer.name, writer.peer_url)
    for node in other, writer:
        with_new_disk(node, join=first.peer_url)
    expect(errno_of(save, other / "new", "z") == errno.EROFS, "under another name, a machine gets no more rights")
    save(writer / "new", "a machine that was added writes")
    first.etcfs("member", "remove", "n4")
    with_new_disk(site[1], restore=backup, allow_plain_peers=True)
    expect(site[1].members()["n4"]["reads_only"], "it stays read-only although other nodes need no TLS")
    n4.forget()
    for node, name, clash in (site.another("n23"), "n4", "name"), (n4, "n24", "address"):
        node.options.update(name=name, join=None, restore=backup)
        expect(node.start().process.wait(scaled(SECONDS)) != 0, f"a node with only its {clash} is refused")
        expect(f"has the {clash} of the read-only member n4" in load(node.log), node.log_tail())
    save(with_new_disk(n4, name="n4") / "new", "its own machine can become the voter")


def without_tls_nobody_is_told_to_only_read(_):
    with Cluster(1) as plain:
        said = plain[1].etcfs("member", "add", "--read-only", "n2", "tcp://127.0.0.1:1", status=FAILED)
        expect("TLS" in said, said)


if __name__ == "__main__":
    run(Site(3, starts=False), a_machine_is_added_that_only_reads, programs_there_see_every_change,
        the_kernel_there_answers_by_itself_and_shows_nothing_old, it_takes_part_in_a_rollout,
        it_does_not_pass_for_the_voter_that_forwards_its_question,
        a_hold_there_offers_no_push, programs_there_change_nothing, it_neither_votes_nor_leads,
        root_there_changes_nothing_either,
        root_there_passes_for_no_user, it_does_not_lead_when_the_leader_is_gone, it_cannot_join_again_with_more_rights,
        a_shared_certificate_is_refused, an_administrator_lets_it_write_again,
        a_node_that_has_missed_it_follows_the_former_reader,
        a_lost_machine_is_replaced_at_a_new_address, it_still_only_reads_after_a_restore,
        without_tls_nobody_is_told_to_only_read, needs=["openssl", "ss"],
        essential=[a_machine_is_added_that_only_reads, programs_there_see_every_change, programs_there_change_nothing])
