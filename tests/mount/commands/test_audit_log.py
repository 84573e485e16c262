#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Each node writes the changes of the whole cluster to its audit log, in order, none twice and none left out."""

import json
import os
import pwd
import signal
import socket
import subprocess

from lib import etcdctl
from lib.cluster import Cluster, is_mounted
from lib.harness import expect, load, save, scaled, sh, until
from lib.runner import after, run

USER = pwd.getpwnam("man")


class Audited(Cluster):
    """Each node has its audit log on a small disk of its own."""

    def __init__(self):
        super().__init__(3, starts=False, snapshot_count=50)

    def __enter__(self):
        super().__enter__()
        for node in self:
            node.audit = node.folder / "audit"
            node.audit.mkdir()
            sh(f"mount -t tmpfs -o size=256k etcfs-test '{node.audit}'")
            node.options["audit_log"] = node.audit / "log"
        self.start()
        return self

    def _clean(self):
        for node in getattr(self, "nodes", []):
            node.clean()
            if is_mounted(node.folder / "audit"):
                subprocess.run(["umount", "-l", node.folder / "audit"], check=False)
        super()._clean()


def lines(node):
    """All lines of the node, also of its rotated file."""
    files = [path for name in ("log.1", "log") if (path := node.audit / name).exists()]
    return [json.loads(line) for path in files for line in load(path).splitlines()]


def changes(node):
    return [line for line in lines(node) if "events" in line]


def expect_complete(cluster, *nodes):
    """Waits until the nodes have written all revisions once, in order."""
    last = etcdctl.revision(cluster.running[0])
    for node in nodes or cluster:
        until(lambda node=node: changes(node) and changes(node)[-1]["revision"] >= last, 20,
              f"{node.name} has written revision {last}")
        found = [line["revision"] for line in changes(node)]
        expect(found == list(range(found[0], found[-1] + 1)), f"{node.name} has written the revisions {found}")


def every_node_says_who_changed_what(cluster):
    save(cluster[1] / "file", "secret")
    etcdctl.put(cluster[2], "/key", b"secret")
    (cluster[3] / "file").unlink()
    expect_complete(cluster)
    for node in cluster:
        expect((node.audit / "log").stat().st_mode & 0o777 == 0o600, "only root reads the file")
        expect("secret" not in load(node.audit / "log"), "the file has no content")
        expect(changes(node) == changes(cluster[1]), "all nodes write the same")
        said = [(line["node"], line["user"], line["uid"], line["via"], event["type"], event["path"])
                for line in changes(node) if "user" in line for event in line["events"]]
        for expected in (("n1", "root", 0, "mount", "put", "/file"), ("n2", "root", 0, "api", "put", "/key"),
                         ("n3", "root", 0, "mount", "delete", "/file")):
            expect(expected in said, f"{node.name} lacks {expected}: {said}")


def each_refusal_is_written_where_it_happened(cluster):
    save(cluster[1] / "closed", "")
    os.chmod(cluster[1] / "closed", 0o600)
    etcdctl.revision(cluster[2])
    for _ in range(2):
        done = subprocess.run(["setpriv", f"--reuid={USER.pw_uid}", f"--regid={USER.pw_gid}", "--clear-groups",
                               "etcdctl", "--endpoints", cluster[2].client_url, "put", "/closed", "x"],
                              env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, timeout=scaled(60),
                              check=False)
        expect(b"permission denied" in done.stderr, done.stderr)
    until(lambda: len([line for line in lines(cluster[2]) if "refused" in line]) == 2, 10, "both refusals are written")
    refusal = lines(cluster[2])[-1]
    expect((refusal["user"], refusal["uid"], refusal["refused"], refusal["path"]) ==
           ("man", USER.pw_uid, "write", "/closed"), f"the refusal is {refusal}")
    expect(not any("refused" in line for line in lines(cluster[1])), "the other node refused nobody")


def calls_that_make_no_revision_are_written_where_they_were_made(cluster):
    etcdctl.run(cluster[2], "user", "add", "bob:secret")
    etcdctl.run(cluster[2], "role", "add", "web")
    etcdctl.run(cluster[2], "role", "grant-permission", "--prefix", "web", "read", "/web/")
    etcdctl.run(cluster[2], "user", "add", "bob:secret", status=1)

    def called():
        return [(line["called"], line["changed"]) for line in lines(cluster[2]) if "called" in line]
    wanted = [("UserAdd", "bob"), ("RoleAdd", "web"), ("RoleGrantPermission", "web read /web/ /web0")]
    until(lambda: called() == wanted, 10, f"{wanted} are written")
    expect("secret" not in load(cluster[2].audit / "log"), "passwords are not written")


def a_restart_continues_the_file(cluster):
    for end in (cluster[2].stop, cluster[2].kill):
        end()
        for number in range(3):
            save(cluster[1] / "file", str(number))
        cluster[2].start().wait_ready()
        expect_complete(cluster)


def a_rotated_file_is_continued(cluster):
    node = cluster[3]
    (node.audit / "log").rename(node.audit / "log.1")
    save(cluster[1] / "file", "before the signal")
    node.signal(signal.SIGHUP)
    until((node.audit / "log").exists, 10, "there is a new file")
    save(cluster[1] / "file", "after the signal")
    expect_complete(cluster)
    node.stop()
    (node.audit / "log").rename(node.audit / "log.1")
    save(cluster[1] / "file", "while it was stopped")
    node.start().wait_ready()
    first = etcdctl.revision(node)
    until(lambda: changes(node)[-1]["revision"] >= first, 10, "it has continued")
    expect_complete(cluster, node)


def a_full_disk_harms_nothing_else(cluster):
    node = cluster[1]
    with open(node.audit / "filler", "wb") as filler:
        subprocess.run(["cat", "/dev/zero"], stdout=filler, stderr=subprocess.DEVNULL, check=False)
    number = 0
    while "audit log" not in load(node / ".etcfs/health"):
        save(node / "file", str(number := number + 1))
        expect(number < 2000, "the health says that the audit log cannot be written")
    until(lambda: "audit_log_unwritten" in load(node.log), 10, "the log says so, too")
    save(node / "file", "after")
    for line in load(node.audit / "log").splitlines():
        json.loads(line)
    (node.audit / "filler").unlink()
    expect_complete(cluster, node)
    until(lambda: "audit log" not in load(node / ".etcfs/health"), 10, "the node is healthy again")


def compacted_changes_are_said(cluster):
    node = cluster[2]
    save(cluster[1] / "file", "before")
    expect_complete(cluster, node)
    last = changes(node)[-1]["revision"]
    node.stop()
    for number in range(5):
        save(cluster[1] / "file", str(number))
    compacted = etcdctl.revision(cluster[1])
    cluster[1].etcfs("compact", "--yes", str(compacted))
    node.start().wait_ready()
    until(lambda: changes(node) and changes(node)[-1]["revision"] >= compacted, 20, "the log goes on")
    gap = next((line for line in lines(node) if "compacted_from" in line), None)
    expect(gap and gap["compacted_from"] == last + 1 and gap["revision"] == compacted - 1, f"the gap is {gap}")


@after(compacted_changes_are_said)
def a_node_with_a_snapshot_writes_its_history(cluster):
    for number in range(600):
        save(cluster[1] / "file", f"{number}" + "x" * 4096)
    folder = cluster.folder / "n4-audit"
    folder.mkdir()
    node = cluster.join(cluster[1], audit_log=folder / "log")
    node.audit = folder
    node.wait_ready()
    node.wait_logged("snapshot_installed")
    expect_complete(cluster, cluster[1], node)
    found = changes(node)
    expect(lines(node)[0]["compacted_from"] == 2, "it says first which changes were compacted")
    expect(len(found) > 600 and found == changes(cluster[1])[-len(found):], "it has the same changes as the others")


def the_journal_gets_the_same(cluster):
    """A socket of this test is the journal. It is away for a while."""
    node, path = cluster[2], cluster.folder / "journal"
    node.stop()
    node.options["audit_log"] = f"journald:{path}"
    node.start().wait_ready()
    save(cluster[1] / "file", "while there is no journal")
    until(lambda: "audit_log_unwritten" in load(node.log), 20, "the log says that there is no journal")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.bind(str(path))
        journal.settimeout(scaled(30))
        found = entries_until(journal, etcdctl.revision(node))
        save(cluster[1] / "file", "for the journal")
        node.stop()
        save(cluster[1] / "file", "while it is stopped")
        node.start().wait_ready()
        found += entries_until(journal, etcdctl.revision(node))
    expect_complete(cluster, cluster[1])
    said = [line for entry in found if "events" in (line := json.loads(entry["MESSAGE"]))]
    expect(len(said) > 2 and said == changes(cluster[1])[-len(said):], "the journal has the same changes, each once")
    expect(found[-1]["ETCFS_PATH"] == "/file" and found[-1]["ETCFS_USER"] == "root", f"the fields are {found[-1]}")


def entries_until(journal, revision):
    """The fields of all entries up to this revision. All of them are text without newlines."""
    found = []
    while not found or int(found[-1]["ETCFS_REVISION"]) < revision:
        text = journal.recv(1 << 20).decode()
        found.append(dict(line.split("=", 1) for line in text.splitlines()))
    return found


def a_file_on_the_mount_is_refused(cluster):
    node = cluster[2]
    done = subprocess.run(node.command(audit_log=node / "log"), capture_output=True, text=True, timeout=scaled(30),
                          check=False)
    expect(done.returncode == 3 and "outside the mount" in done.stderr, f"status {done.returncode}: {done.stderr}")


if __name__ == "__main__":
    run(Audited(), every_node_says_who_changed_what, each_refusal_is_written_where_it_happened,
        calls_that_make_no_revision_are_written_where_they_were_made,
        a_restart_continues_the_file, a_rotated_file_is_continued, a_full_disk_harms_nothing_else,
        compacted_changes_are_said, a_node_with_a_snapshot_writes_its_history,
        a_file_on_the_mount_is_refused, the_journal_gets_the_same, needs=["etcdctl"],
        essential=[every_node_says_who_changed_what, each_refusal_is_written_where_it_happened,
                   calls_that_make_no_revision_are_written_where_they_were_made, a_restart_continues_the_file,
                   a_rotated_file_is_continued])
