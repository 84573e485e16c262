#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs backup saves everything in a file, and its subcommands and etcfs restore --from read it."""

import json
import os
import re
import stat
import subprocess

from lib import etcdctl
from lib.cluster import Cluster, expect_alike, expect_same_text
from lib.harness import BUILDDIR, expect, load, save, sh
from lib.runner import after, run
from terminal import typed

MEBIBYTE = 1 << 20


def now(node):
    return etcdctl.revision(node)


def fill(node):
    """Files with attributes, a large one, and keys of a client."""
    sh("mkdir -p d/sub/empty && echo hello > d/a && ln d/a d/other && ln -s a d/link"
       " && chmod 640 d/a && chown 7:8 d/a && setfattr -n user.colour -v green d/a && setfacl -m u:5:r d/sub"
       " && echo x > d/sub/x && touch -d 2001-02-03 d/sub/x && echo other > outside", cwd=node.mount)
    (node / "d/large").write_bytes(os.urandom(MEBIBYTE // 2))
    etcdctl.put(node, "/d/key", b"of a client")
    sh("touch -d 2002-03-04 d/sub d", cwd=node.mount)


def a_backup_has_everything(cluster):
    n1, n2 = cluster
    fill(n1)
    revision, backup = now(n1), cluster.folder / "b.etcfs"
    said = n2.etcfs("backup", backup)
    expect(re.fullmatch(rf"{backup}: revision {revision}, \d+ keys, .* KiB, made \S+Z\n", said), said)
    expect(stat.S_IMODE(os.stat(backup).st_mode) == 0o600, "only root may read it")
    remote = sh(f"'{BUILDDIR}/etcfs' --endpoint {n1.client_url} backup {cluster.folder}/remote", cwd="/")
    expect(f"revision {revision}" in remote, remote)
    facts = json.loads(n1.etcfs("backup", "check", "--json", backup))
    found = [facts[name] for name in ("kind", "node", "revision", "has_attributes")]
    expect(found == ["etcfs", "n2", revision, True], facts)
    for words in (("/d",), ("--long", "--recursive", "/d")):
        listed, wanted = n1.etcfs("backup", "ls", backup, *words), n1.etcfs("ls", *words)
        without_sizes = [re.sub(r"^ *\S+ +", "", line) for line in listed.splitlines()]
        expect(without_sizes == [re.sub(r"^ *\S+ +", "", line) for line in wanted.splitlines()], f"{listed}\n{wanted}")
    expect(n1.etcfs("backup", "cat", backup, "/d/key") == "of a client", "the content of a key")
    saved, live = (json.loads(n1.etcfs("--json", *words, "/d/key")) for words in (("backup", "cat", backup), ("get",)))
    expect(saved == live, f"with --json, it is as from the cluster: {saved}, {live}")
    n1.etcfs("backup", "extract", backup, "/d", cluster.folder / "extracted")
    n1.etcfs("export", "/d", cluster.folder / "exported")
    expect_alike(cluster.folder / "exported", cluster.folder / "extracted")
    attributes = "getfacl a sub && getfattr -d a && find a other -links 2"
    expect_same_text(sh(attributes, cwd=cluster.folder / "exported"), sh(attributes, cwd=cluster.folder / "extracted"),
                     "attributes")
    said = n1.etcfs("backup", "extract", backup, "/d", cluster.folder / "extracted", status=1)
    expect("--force" in said, "nothing is overwritten")


@after(a_backup_has_everything)
def files_come_back_from_a_backup_in_one_revision(cluster):
    n1, backup = cluster[1], cluster.folder / "b.etcfs"
    n1.etcfs("export", "/d", cluster.folder / "before")
    expect(n1.etcfs("backup", "diff", backup) == "", "there is no difference yet")
    sh("echo changed > d/a && rm d/link d/sub/x && echo new > d/new && chmod 600 d/large && echo outside > outside",
       cwd=n1.mount)
    etcdctl.put(n1, "/d/key", b"changed")
    said = n1.etcfs("backup", "diff", backup, "/d", status=1)
    for part in ("-hello\n+changed\n", "removed /d/link\n", "added /d/new\n", "mode /d/large 0644 -> 0600\n"):
        expect(part in said, said)
    n1.etcfs("backup", cluster.folder / "later")
    between = n1.etcfs("backup", "diff", backup, "--with", cluster.folder / "later", "/d", status=1)
    expect(between.splitlines()[2:] == said.splitlines()[2:], f"two backups differ in the same way:\n{between}\n{said}")
    before = now(n1)
    shown = n1.etcfs("restore", "--from", backup, "--dry-run", "/d")
    expect("a dry run" in shown and "removed     /d/new\n" in shown and now(n1) == before, shown)
    typed(n1, "restore", "--from", backup, "/d", answer="n", status=1)
    expect(now(n1) == before, "nothing was changed")
    typed(n1, "restore", "--from", backup, "/d", answer="y")
    expect(now(n1) == before + 1, "a restore is one revision")
    expect("nothing to do" in n1.etcfs("restore", "-y", "--from", backup, "/d"), "a second restore has nothing to do")
    expect(n1.etcfs("backup", "diff", backup, "/d") == "" and load(n1 / "outside") == "outside\n", "only /d came back")
    expect(os.stat(n1 / "d/a").st_ino == os.stat(n1 / "d/other").st_ino, "names of one file")
    n1.etcfs("restore", "--yes", "--from", backup, "--to", "/copy/of", "/d/sub")
    expect(load(n1 / "copy/of/x") == "x\n", "another path")
    etcdctl.put(n1, "/d/key", b"a client may still change its key")


@after(a_backup_has_everything)
def a_failed_backup_leaves_the_former_one(cluster):
    n1, folder = cluster[1], cluster.folder / "full"
    folder.mkdir()
    n1.etcfs("backup", cluster.folder / "measured")  # Its size depends on the cases that have run before.
    sh(f"mount -t tmpfs -o size={(cluster.folder / 'measured').stat().st_size * 3 // 2} none {folder}")
    try:
        save(folder / "b", "precious")
        said = n1.etcfs("backup", folder / "b", status=1)
        expect("not a backup" in said and (folder / "b").read_text() == "precious", said)
        save(folder / "b", "")
        said = n1.etcfs("backup", folder / "b", status=0)
        expect("revision" in said, said)
        size = os.stat(folder / "b").st_size
        said = n1.etcfs("backup", folder / "b", status=1)
        expect("No space left on device; free some space" in said, said)
        expect(os.listdir(folder) == ["b"] and os.stat(folder / "b").st_size == size, "the former backup is there")
    finally:
        sh(f"umount {folder}")


@after(a_backup_has_everything)
def snapshots_of_etcd_and_encrypted_backups(cluster):
    n1, folder = cluster[1], cluster.folder
    save(folder / "passphrase", "correct horse\n")
    sealed, secret = folder / "sealed", ("--passphrase-file", folder / "passphrase")
    for words in ["--etcd"], secret, ["--history", *secret]:  # Each kind of backup can be replaced.
        n1.etcfs("backup", *words, sealed)
    expect("supply the passphrase" in n1.etcfs("backup", "check", sealed, status=1), "it is encrypted")
    with open(sealed, "rb") as file:
        done = subprocess.run([BUILDDIR / "etcfs", "backup", "cat", *secret, "-", "/d/key"], stdin=file,
                              stdout=subprocess.PIPE, check=True)
    expect(done.stdout == etcdctl.get(n1, "/d/key")["value"], "a backup from standard input")
    n1.etcfs("backup", "--etcd", folder / "snapshot")
    expect("a snapshot of etcd" in n1.etcfs("backup", "check", folder / "snapshot"), "the other kind")
    expect(n1.etcfs("backup", "diff", folder / "snapshot", "/d") == "", "it has the attributes, too")


@after(snapshots_of_etcd_and_encrypted_backups)
def with_a_passphrase_a_plain_backup_is_refused(cluster):
    n1, folder = cluster[1], cluster.folder
    secret, plain = ("--passphrase-file", folder / "passphrase"), folder / "b.etcfs"
    n1.etcfs("backup", *secret, "--etcd", folder / "sealed-snapshot")
    expect("encrypted" in n1.etcfs("backup", "check", *secret, folder / "sealed-snapshot"), "both kinds have a seal")
    for file in plain, folder / "snapshot":
        for words, status in ((("backup", "check", file), 1), (("backup", "ls", file), 1),
                              (("backup", "cat", file, "/d/key"), 1), (("backup", "diff", file), 2),
                              (("backup", "diff", folder / "sealed-snapshot", "--with", file), 2),
                              (("backup", "extract", file, "/", folder / "refused"), 1),
                              (("restore", "--from", file, "--to", "/refused", "/d"), 1)):
            said = n1.etcfs(*words, *secret, status=status)
            expect(f"{file}: the backup is not encrypted" in said and "omit --passphrase-file" in said,
                   f"{words}: {said}")
    said = sh(f"cat {plain} | {BUILDDIR}/etcfs backup check --passphrase-file {secret[1]} -", status=1)
    expect("standard input: the backup is not encrypted" in said, said)
    expect(not (folder / "refused").exists() and not (n1 / "refused").exists(), "nothing was written")


def a_passphrase_can_come_from_a_pipe(cluster):
    """Also in pieces, and for commands that need it twice."""
    etcfs, sealed = f"{BUILDDIR}/etcfs --data-dir {cluster[1].data}", cluster.folder / "piped"
    save(cluster.folder / "passphrase", "correct horse\n")
    save(cluster[1] / "piped", "something to compare")
    sh(f"{etcfs} backup --passphrase-file <(printf correct; sleep 0.1; echo ' horse') {sealed}")
    sh(f"echo correct horse | {etcfs} backup diff --passphrase-file /dev/stdin {sealed} --with {sealed}")
    sh(f"{etcfs} backup check --passphrase-file {cluster.folder}/passphrase <(cat {sealed})")
    expect("too large for a passphrase" in sh(f"{etcfs} backup check --passphrase-file <(yes) {sealed}", status=1),
           "a stream without an end")


@after(snapshots_of_etcd_and_encrypted_backups)
def a_wrong_stream_is_refused_by_its_first_bytes(cluster):
    """The limit ends a program that copies it."""
    folder, check = cluster.folder, f"prlimit --fsize={MEBIBYTE} {BUILDDIR}/etcfs backup check"
    for words, part in (("- < <(yes)", "neither an etcfs"), ("/dev/zero", "neither an etcfs"),
                        (f"<(cat {folder}/sealed /dev/zero)", "supply the passphrase"),
                        (f"--passphrase-file <(echo x) <(cat {folder}/sealed /dev/zero)", "passphrase is wrong"),
                        ("--passphrase-file <(echo x) /dev/zero", "not encrypted")):
        said = sh(f"{check} {words}", status=1)
        expect(part in said, f"{words}: {said}")


def a_directory_that_cannot_be_synced_gets_a_backup(cluster):
    folder = cluster.folder / "network"
    folder.mkdir()
    for error, status in ("EINVAL", 0), ("EOPNOTSUPP", 0), ("EIO", 1):
        for words in f"backup {folder}/b", f"cert init --dir {folder}":
            sh(f"rm -f {folder}/* && strace -o {folder}.calls -P {folder} -e inject=fsync:error={error}"
               f" {BUILDDIR}/etcfs --data-dir {cluster[1].data} {words}", status=status,
               env={"ASAN_OPTIONS": "detect_leaks=0"})  # it does not work under ptrace
            expect("INJECTED" in load(f"{folder}.calls") and os.listdir(folder), f"{words}: the call has failed")


def a_backup_goes_to_the_file_of_a_descriptor(cluster):
    file = cluster.folder / "redirected"
    for words in f"/dev/stdout >{file}", f"/dev/fd/3 3>{file}", f"- >{file}":
        sh(f"rm -f {file}; umask 022; {BUILDDIR}/etcfs --data-dir {cluster[1].data} backup {words}")
        expect(file.stat().st_mode & 0o777 == 0o600, f"the backup is private: {words}")
        cluster[1].etcfs("backup", "check", file)


def a_name_comes_back_to_its_file(cluster):
    n1, backup = cluster[1], cluster.folder / "linked"
    sh("mkdir names && echo 1 > names/a && ln names/a names/b", cwd=n1.mount)
    for name in ("a", "b"):
        n1.etcfs("backup", backup)
        (n1 / "names" / name).unlink()
        n1.etcfs("restore", "--yes", "--from", backup, "/names")
        expect(os.path.samefile(n1 / "names/a", n1 / "names/b"), f"{name} is a name of the same file again")


def modes(node, *names):
    return sh(f"stat -c '%a %u' {' '.join(names)}", cwd=node.mount).splitlines()


def a_restored_file_is_as_closed_as_it_was(cluster):
    """Only the directories above it keep others out."""
    n1, backup = cluster[1], cluster.folder / "closed"
    sh("mkdir -p top/closed/sub && echo secret > top/closed/sub/key && chmod 710 top/closed &&"
       "chown 7 top/closed && setfacl -m u:5:x top/closed", cwd=n1.mount)
    before = sh("getfacl top/closed top/closed/sub", cwd=n1.mount)
    for kind in ((), ("--etcd",)):
        n1.etcfs("backup", *kind, backup)
        sh("rm -r top/closed && chmod 751 top", cwd=n1.mount)
        revision = now(n1)
        n1.etcfs("restore", "--yes", "--from", backup, "/top/closed/sub/key")
        expect_same_text(before, sh("getfacl top/closed top/closed/sub", cwd=n1.mount), "the directories above")
        expect(modes(n1, "top") == ["751 0"] and now(n1) == revision + 1, "one that exists stays; it is one revision")
        sh("chmod 755 top", cwd=n1.mount)


def a_snapshot_without_attributes_opens_no_file(cluster):
    n1, backup = cluster[1], cluster.folder / "bare"
    sh("mkdir -m 700 own && echo 1 > own/same && echo 1 > own/changed && chmod 600 own/* && chown 7 own/*",
       cwd=n1.mount)
    n1.etcfs("backup", "--etcd", "--bare", backup)
    save(n1 / "own/changed", "2\n")
    said = n1.etcfs("restore", "--yes", "--from", backup, "/own")
    expect(modes(n1, "own", "own/same", "own/changed") == ["700 0", "600 7", "600 7"], f"nothing is opened:\n{said}")
    expect(load(n1 / "own/changed") == "1\n" and "/own/same" not in said, f"only the content comes back:\n{said}")


def a_restore_leaves_keys_with_a_lease_alone(cluster):
    n1, backup = cluster[1], cluster.folder / "unleased"
    etcdctl.put(n1, "/service/leader", b"former")
    n1.etcfs("backup", backup)
    etcdctl.run(n1, "put", "--lease", f"{etcdctl.ask(n1, 'lease', 'grant', '3600')['ID']:x}", "/service/leader", "now")
    n1.etcfs("restore", "--yes", "--from", backup, "/service")
    expect(load(n1 / "service/leader") == "now", "the client that keeps the lease alive has its value")


def a_damaged_file_changes_nothing(cluster):
    n1, folder = cluster[1], cluster.folder
    (n1 / "whole").mkdir()
    save(n1 / "whole/a", "the first file")
    (n1 / "whole/z").write_bytes(last := os.urandom(MEBIBYTE // 2))
    n1.etcfs("backup", folder / "ours")
    n1.etcfs("backup", "--etcd", folder / "theirs")
    save(n1 / "whole/a", "changed")
    revision, damaged = now(n1), folder / "damaged"
    for name in ("ours", "theirs"):
        good = (folder / name).read_bytes()
        at = good.index(last[300_000:300_020])
        for content in (good[:at] + bytes([good[at] ^ 1]) + good[at + 1:], good[:-5], good + b"\n"):
            damaged.write_bytes(content)
            for words in (("backup", "check", damaged), ("backup", "cat", damaged, "/whole/z"),
                          ("backup", "extract", damaged, "/whole", folder / "nothing"),
                          ("restore", "--from", damaged, "--to", "/nothing", "/whole")):
                said = n1.etcfs(*words, status=1)
                expect("damaged" in said, f"{name}, {words}: {said[:200]}")
                expect(now(n1) == revision and not (folder / "nothing").exists(), f"{name}, {words} changes nothing")


def a_backup_goes_through_no_link_or_pipe_of_another_user(cluster):
    n1, folder = cluster[1], cluster.folder / "shared"
    folder.mkdir()
    save(folder / "precious", "precious")
    sh("ln -s precious link && mkfifo pipe && chown -h 7 link pipe", cwd=folder)
    for name in ("link", "pipe"):
        expect("owned by another user" in n1.etcfs("backup", folder / name, status=1), f"the {name} is refused")
    expect(load(folder / "precious") == "precious", "the file stays")
    sh("chown -h 0 link && : >precious", cwd=folder)
    n1.etcfs("backup", folder / "link")
    expect("a backup of etcfs" in n1.etcfs("backup", "check", folder / "precious"), "a link of one's own is followed")


@after(snapshots_of_etcd_and_encrypted_backups)
def mistakes_are_explained(cluster):
    n1, folder = cluster[1], cluster.folder
    (folder / "cut").write_bytes((folder / "b.etcfs").read_bytes()[:5000])
    for words, status, part in (
            (("backup", "chek"), 2, "did you mean 'etcfs backup check'"), (("backup", folder), 2, "is a directory"),
            (("backup", folder / "no/such"), 1, "No such file"), (("backup", "--bare", "x"), 2, "add --etcd"),
            (("backup", "check", folder / "cut"), 1, "damaged"),
            (("backup", "check", folder / "passphrase"), 1, "neither an etcfs backup"),
            (("backup", "cat", folder / "b.etcfs", "/no"), 3, "/no: no such file in the backup"),
            (("backup", "ls", folder / "b.etcfs", "/d/key"), 3, "is not a directory"),
            (("backup", "ls", folder / "b.etcfs", "/no"), 3, "/no: no such file"),
            (("backup", "diff", folder / "no", "/"), 2, "No such file"),
            (("restore", "--from", folder / "b.etcfs", "/no"), 3, "/no: no such file"),
            (("restore", "--from", "x", "--at", "4", "/d"), 2, "cannot be used together"),
            (("restore", "--to", "/x", "--at", "4", "/d"), 2, "--to requires --from")):
        said = n1.etcfs(*words, status=status)
        expect(part in said, f"{words}: {said}")
    expect("backup to the terminal" in typed(n1, "backup", "-", status=2), "a terminal gets no backup")


def empty_stores_do_not_differ(_):
    with Cluster(1) as cluster:
        node, backup = cluster[1], cluster.folder / "empty"
        node.etcfs("backup", backup)
        for words in (("backup", "diff", backup), ("backup", "diff", backup, "--with", backup), ("diff", "now", "now")):
            expect(node.etcfs(*words) == "", f"{words} finds a difference")
            expect("/a did not exist" in node.etcfs(*words, "/a", status=2), "only the root is always there")


if __name__ == "__main__":
    run(Cluster(2), a_backup_has_everything, files_come_back_from_a_backup_in_one_revision,
        snapshots_of_etcd_and_encrypted_backups, with_a_passphrase_a_plain_backup_is_refused,
        a_passphrase_can_come_from_a_pipe, a_wrong_stream_is_refused_by_its_first_bytes,
        a_directory_that_cannot_be_synced_gets_a_backup, a_failed_backup_leaves_the_former_one,
        a_name_comes_back_to_its_file, a_restored_file_is_as_closed_as_it_was,
        a_snapshot_without_attributes_opens_no_file, a_restore_leaves_keys_with_a_lease_alone,
        a_damaged_file_changes_nothing, a_backup_goes_through_no_link_or_pipe_of_another_user, mistakes_are_explained,
        a_backup_goes_to_the_file_of_a_descriptor, empty_stores_do_not_differ,
        needs=["setfacl", "setfattr", "etcdctl", "strace"],
        essential=[a_backup_has_everything, files_come_back_from_a_backup_in_one_revision,
                   snapshots_of_etcd_and_encrypted_backups])
