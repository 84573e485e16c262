#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs log --git: git fsck accepts the repository, and each commit has the files of etcfs export --at its revision."""

import fcntl
import hashlib
import json
import os
import shutil
import socket
import stat
import subprocess

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.disk import Disk
from lib.harness import BUILDDIR, enter_namespace, expect, load, save, scaled, sh, spawn, until
from lib.runner import run
from lib.users import UID, logged_in

GIT_ENVIRONMENT = {**os.environ, "GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_NOSYSTEM": "1"}
UNSTORED = "unstored"  # the content of each file that the export must leave out


class Export:
    """A directory on the mount, and its repository."""

    def __init__(self, cluster, name):
        self.node, self.key, self.files = cluster[1], f"/{name}", cluster[1] / name
        self.repository = cluster.folder / f"{name}.git"
        self.command = [BUILDDIR / "etcfs", "--data-dir", self.node.data, "log", "--git", self.repository, self.key]

    def run(self, *words, status=0):
        return self.node.etcfs("log", "--git", self.repository, *words, self.key, status=status)

    def sh(self, script):
        self.files.mkdir(exist_ok=True)
        return sh(f"set -e; {script}", cwd=self.files,
                  env={"PATH": f"{BUILDDIR}:{os.environ['PATH']}", "ETCFS_DATA_DIR": str(self.node.data)})

    def git(self, *words):
        done = subprocess.run(["git", "--git-dir", self.repository, *words], capture_output=True, check=False,
                              env=GIT_ENVIRONMENT, timeout=scaled(60))
        expect(done.returncode == 0 and not done.stderr, f"git {words}: {done.stderr}")
        return os.fsdecode(done.stdout)

    def commits(self):
        """The id and the revision of each commit, the oldest first."""
        lines = self.git("log", "--reverse", "--format=%H %(trailers:key=Etcfs-Revision,valueonly,separator=%x20)")
        return [(line.split()[0], int(line.split()[-1])) for line in lines.splitlines()]

    def in_git(self, commit):
        entries = (entry.split("\t", 1) for entry in self.git("ls-tree", "-rz", commit).split("\0")[:-1])
        return {name: (facts.split()[0], facts.split()[2]) for facts, name in entries}

    def in_cluster(self, revision):
        folder, found = self.node.folder / "export", {}
        shutil.rmtree(folder, ignore_errors=True)
        self.node.etcfs("export", "--at", revision, self.key, folder, status=None)
        for path in folder.rglob("*"):
            mode = path.lstat().st_mode
            if not stat.S_ISLNK(mode) and not stat.S_ISREG(mode):
                continue
            content = os.readlink(bytes(path)) if stat.S_ISLNK(mode) else path.read_bytes()
            if not content.startswith(UNSTORED.encode()):
                found[f"{self.key[1:]}/{path.relative_to(folder)}"] = (
                    "120000" if stat.S_ISLNK(mode) else "100755" if mode & stat.S_IXUSR else "100644",
                    hashlib.sha1(b"blob %d\0" % len(content) + content).hexdigest())
        return found

    def expect_faithful(self, commits=None):
        self.git("fsck", "--strict", "--no-progress", "--no-dangling")
        for commit, revision in self.commits() if commits is None else commits:
            ours, theirs = self.in_git(commit), self.in_cluster(revision)
            expect(ours == theirs, f"revision {revision} differs in {set(ours.items()) ^ set(theirs.items())}")

    def logged(self):
        lines = self.node.etcfs("log", "--json", "--limit", 10**6, self.key).splitlines()
        return sorted(int(json.loads(line)["revision"]) for line in lines)


def each_revision_becomes_a_commit(cluster):
    export = Export(cluster, "plain")
    export.sh("mkdir d; echo 1 >d/a; ln d/a hard; ln -s d/a soft")
    expect("new commits, up to revision" in export.run(), "it reports its work")
    export.sh("echo 2 >>hard; chmod +x d/a; mv d e; rm soft")
    export.run()
    expect(json.loads(export.run("--json"))["commits"] == 0, "nothing is new")
    expect([revision for _, revision in export.commits()] == export.logged(), "there is one commit per revision")
    expect(stat.S_IMODE(export.repository.stat().st_mode) == 0o700, "the repository is private")
    export.expect_faithful()


def odd_names_are_exported_or_left_out(cluster):
    export = Export(cluster, "names")
    export.sh("mkfifo pipe; touch empty; head -c 100000 /dev/urandom >binary")
    for name in ('"quoted"', "new\nline", "back\\slash", " space ", "\udcff\x01", "ü", ".gitignore"):
        save(export.files / name, "text\n")
    for name in (".git/config", ".GIT/x", "d/.git", ".git. /x", "GIT~1", ".g\u200cit", "a\\.git", ".git:x",
                 ".gitmodules", "gitmod~1", "d/.gitattributes/x", "e/.gitattributes"):
        (export.files / name).parent.mkdir(exist_ok=True)
        save(export.files / name, UNSTORED * 300)
    for key in ("a//b", "a/../b", "a/./b", "long" * 100, ".etcfs:own"):
        etcdctl.put(export.node, f"/names/{key}", b"value")
    export.node.etcfs("put", "--ttl", "1h", "/names/leased", UNSTORED)
    expect("git cannot store /names/pipe and some other files" in export.run(), "it warns")
    commits = export.commits()
    export.node.etcfs("del", "/names/leased")
    expect("0 new commits" in export.run(), "a leased key makes no commit")
    export.expect_faithful(commits[-1:])


def a_name_can_be_both_a_file_and_a_directory(cluster):
    export = Export(cluster, "twins")
    for words in ("put /twins/k 1", "put /twins/k/a/b 2", "put /twins/k 3", "put /twins/k/a 4", "del /twins/k/a/b",
                  None, "del /twins/k/a", "put /twins/k/c 5", None, "del /twins/k", "put /twins/k 6",
                  "del /twins/k/c"):
        if words:
            etcdctl.run(export.node, *words.split())
        else:
            export.run()
    export.sh("etcfs together . sh -c 'rm k; mkdir k; echo 7 >k/x'; etcfs together . sh -c 'rm -r k; echo 8 >k'")
    etcdctl.run(export.node, "txn", value=b"\nput /twins/k/new 9\ndel /twins/k/x\n\n\n")
    export.run()
    export.expect_faithful()


def large_changes_are_whole(cluster):
    export = Export(cluster, "large")
    export.sh("etcfs together . sh -c 'mkdir d; for n in $(seq 1100); do echo $n >d/$n; done'; mv d e")
    export.run()
    export.sh("etcfs del -r /large/e; echo 1 >last")
    export.run()
    export.expect_faithful()


def authors_and_messages_are_kept(cluster):
    export = Export(cluster, "who")
    message = "Fewer \"workers\"\x1b[2J \udcff\n\ndone\n\nEtcfs-Path: /other\nEtcfs-Revision: 1\nEtcfs-Time: -"
    export.sh(logged_in(UID, "echo 1 >file"))
    export.node.etcfs("together", "-m", message, export.files, "sh", "-c", f"echo 2 >>{export.files}/file")
    export.run()
    said = export.git("log", "-2", "--format=%an <%ae> %s")
    expect(said == 'root <root@n1> Fewer "workers"\\x1b[2J \\xff\ngames <games@n1> Change /who/file\n', said)
    expect("(games " in export.git("blame", "who/file"), "blame names the login user")
    expect("0 new commits" in export.run(), "a message cannot imitate the trailers")
    message = "Subject\r\n\r\n\tbody\rback\r\n"
    export.node.etcfs("together", "-m", message, export.files, "sh", "-c", f"echo 3 >>{export.files}/file")
    export.run()
    said = export.git("log", "-1", "--format=%B")
    expect(said.startswith("Subject\n\n\tbody\\") and "back\n\nEtcfs-Path" in said and "\r" not in said, said)
    export.expect_faithful()


def an_interrupted_export_continues(cluster):
    export = Export(cluster, "stopped")
    export.files.mkdir()
    for number in range(2100):
        save(export.files / f"f{number % 3}", f"number {number}\n")
    # This git gets the stream only up to the middle of a commit after the first checkpoint.
    (cluster.folder / "bin").mkdir()
    git = shutil.which("git")
    save(cluster.folder / "bin/git",
         f'#!/bin/sh\ncase "$*" in *fast-import*) sed "/^number 2050/q" | {git} "$@";; *) exec {git} "$@";; esac\n')
    (cluster.folder / "bin/git").chmod(0o755)
    said = sh(" ".join(map(str, export.command)), status=1, env={"PATH": f"{cluster.folder}/bin:{os.environ['PATH']}"})
    expect("run this command again" in said and len(export.commits()) == 2000, said)
    export.run()
    commits = export.commits()
    expect([revision for _, revision in commits] == export.logged(), "no revision is missing or repeated")
    export.expect_faithful([commits[0], *commits[1995:2005], commits[-1]])


def a_second_export_waits_for_the_first(cluster):
    export, log = Export(cluster, "twice"), cluster.folder / "twice.log"
    export.sh("echo 1 >file")
    export.repository.mkdir(0o755)
    lock = os.open(export.repository, os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    with open(log, "a", encoding="utf-8") as output:
        processes = [spawn(export.command, output) for _ in range(2)]
    until(lambda: load(log).count("waiting for another export") == 2, 20, "both wait")
    os.close(lock)
    expect([process.wait(scaled(30)) for process in processes] == [0, 0], load(log))
    expect([revision for _, revision in export.commits()] == export.logged(), "each revision is there once")
    expect(stat.S_IMODE(export.repository.stat().st_mode) == 0o700, "the directory was made private")


def other_work_in_git_is_never_overwritten(cluster):
    export, clone = Export(cluster, "shared"), cluster.folder / "clone"
    export.sh("echo 1 >file")
    export.run()
    exported = export.commits()[-1][0]
    sh(f"git clone -q {export.repository} {clone}; cd {clone}; git -c user.name=me -c user.email=me@example.org "
       "commit -q --amend --no-edit; git push -qf origin etcfs etcfs:mine", env=GIT_ENVIRONMENT)
    export.sh("echo 2 >file")
    expect("was not made by this command" in export.run(status=1), "the user's commit stops the export")
    export.git("branch", "-f", "etcfs", exported)
    expect("1 new commit," in export.run(), "it continues")
    for directory, path, text in ((export.repository, "/", "contains the history of /shared"),
                                  (clone, "/shared", "neither empty nor a bare"),
                                  (clone / ".git", "/shared", "neither empty nor a bare")):
        expect(text in export.node.etcfs("log", "--git", directory, path, status=1), text)
    os.chown(export.repository, UID, -1)
    expect("belongs to another user" in export.run(status=1), "nobody else gets the files")


def no_key_changes_what_git_shows(cluster):
    node, export = cluster[1], Export(cluster, "steered")
    export.key = "/"
    export.sh(logged_in(UID, "echo mine >file"))
    keys = {"/.mailmap": "anna <anna@n1> <games@n1>", "/steered/.gitattributes": "* -diff",
            "/.git-blame-ignore-revs": "0", "/.LFSconfig": "[lfs]", "/steered" + "/d" * 300: "deep"}
    for key, value in keys.items():
        node.etcfs("put", key, value)
    expect("so the export omits them" in export.run(), "it warns")
    said = export.git("log", "-p", "--", "steered/file")
    expect("Author: games <games@n1>" in said and "+mine" in said, said)
    stored = export.in_git("etcfs")
    expect(not any(key[1:] in stored for key in keys), "none of them is stored")
    for key in keys:
        node.etcfs("del", key)


def the_next_commit_deletes_such_keys_of_an_earlier_release(cluster):
    export = Export(cluster, "earlier")
    export.sh("echo '* -diff' >.gitattributes; echo 1 >file")
    export.run()
    message = export.git("log", "-1", "--format=%B")
    subprocess.run(["git", "--git-dir", export.repository, "fast-import", "--quiet"], text=True, check=True,
                   input=f"commit refs/heads/etcfs\ncommitter etcfs <> 0 +0000\ndata {len(message)}\n{message}\n"
                   "from refs/heads/etcfs^0\nM 644 inline earlier/.gitattributes\ndata 7\n* -diff\n")
    expect("earlier/.gitattributes" in export.in_git("etcfs"), "it is stored, as by 0.4.0")
    export.sh("echo 2 >file")
    export.run()
    expect(list(export.in_git("etcfs")) == ["earlier/file"], "it is gone")


def a_repository_that_others_can_modify_is_refused(cluster):
    export, ran = Export(cluster, "open"), cluster.folder / "ran"
    export.sh("echo 1 >file")
    for script, text in (("chmod g+w .", "open.git is writable"), ("chmod o+w config", "config is writable"),
                         (f"chmod 700 .; chown {UID} hooks", "hooks/ belongs to another user"), ("true", None)):
        sh(f"umask 022; rm -rf {export.repository}; git init -q --bare -b main {export.repository}; "
           f"cd {export.repository}; printf '#!/bin/sh\\ntouch {ran}\\n' >hooks/reference-transaction; "
           f"chmod 755 hooks/*; {script}", env=GIT_ENVIRONMENT)
        said = export.run(status=1 if text else 0)
        expect((text or "new commit") in said and not ran.exists(), f"{script}: {said}")
    expect(export.git("symbolic-ref", "HEAD") == "refs/heads/etcfs\n", "HEAD names the only branch")


def the_remains_of_an_interrupted_first_export_are_repaired(cluster):
    export = Export(cluster, "remains")
    export.sh("echo 1 >file")
    for script in (": >HEAD; : >config", "rm -r HEAD config objects refs", "rm -r objects; echo '[core]' >config",
                   "touch refs/heads/etcfs.lock HEAD.lock"):
        sh(f"umask 022; rm -rf {export.repository}; git init -q --bare -b etcfs {export.repository}; "
           f"cd {export.repository}; {script}", env=GIT_ENVIRONMENT)
        export.run()
        export.expect_faithful()
    sh(f"rm -r {export.repository}/*; echo mine >{export.repository}/config")
    expect("neither empty nor a bare" in export.run(status=1), "somebody's own file is not replaced")


def the_first_export_survives_a_full_disk_and_a_power_cut(cluster):
    export = Export(cluster, "cut")
    with Disk(cluster.folder / "disk") as disk:
        for commits_journal in (True, False):
            export.repository = disk.top / f"{commits_journal}.git"
            export.repository.mkdir()
            export.sh("echo more >>file")
            disk.fill()
            export.run(status=1)
            disk.free()
            export.run()
            disk.cut_power(commits_journal)
            export.sh("echo more >>file")
            expect("1 new commit," in export.run(), "it continues")
            export.expect_faithful()


def mistakes_are_explained(cluster):
    export = Export(cluster, "missing")
    expect("requires git" in sh(" ".join(map(str, export.command)).join(("PATH=/nowhere ", "")), status=1), "no git")
    expect("no files to export at /missing" in export.run(status=3), "a mistyped path")
    expect("shared with other machines" in export.node.etcfs("log", "--git", export.node / "git", status=1), "mount")
    key = cluster.folder / "forgotten"
    export.node.etcfs("put", key / "file", "text")
    expect("directory first" in export.node.etcfs("log", "--git", key, status=2) and not key.exists(), "no directory")
    expect("cannot be combined" in export.run("--limit", 1, status=2), "a limit")
    with socket.socket(socket.AF_UNIX) as file:
        file.bind(str(cluster.folder / "socket"))
    expect("Not a directory" in export.node.etcfs("log", "--git", cluster.folder / "socket", status=1), "no directory")


def a_compaction_leaves_a_gap_only_if_changes_are_lost(cluster):
    export = Export(cluster, "gaps")
    export.sh("echo 1 >a; echo 1 >b; echo 1 >../elsewhere")
    export.run()
    export.node.etcfs("compact", "--yes")
    expect(export.run().startswith("0 new commits"), "the path has not changed since the last export")
    before = export.commits()
    export.sh("rm a; echo 2 >b; etcfs compact -y; echo 3 >c")
    expect("does not continue from revision" in export.run(), "it warns")
    commits = export.commits()
    expect(commits[:len(before)] == before, "the erased history stays in git")
    expect("after a gap" in export.git("log", "-1", "--format=%s", commits[len(before)][0]), "the commit says so")
    export.expect_faithful(commits[len(before):])


def the_keys_of_etcd_clients_are_left_out(cluster):
    """Their changes leave the history, so a repository could not follow them."""
    export = Export(cluster, "registry")
    for value in b"1", b"2", b"3":
        etcdctl.put(export.node, "/registry/pod", value)
    expect("no files to export" in export.run(status=3), "nothing is exported")


def a_restored_or_new_cluster_continues_the_repository(cluster):
    export, node, backup = Export(cluster, "restored"), cluster[1], cluster.folder / "backup"

    def begin_again(**options):
        node.stop()
        node.forget()
        node.options.update(options)
        node.start().wait_ready()
        known = len(export.commits())
        export.sh("echo more >>file")
        said = export.run()
        export.expect_faithful(export.commits()[known:])
        return said
    export.sh("echo 1 >file; echo 1 >old")
    export.run()
    node.etcfs("backup", "--history", backup)
    expect(begin_again(restore=backup, keep_revisions=True).startswith("1 new commit,"), "a move has no gap")
    said = begin_again(keep_revisions=None)
    expect("does not continue" in said and "2 new commits," in said, f"a restore has one, and repeats nothing: {said}")
    for _ in range(2):  # the second time, the cluster has the same id, and soon the same revisions
        expect("does not continue" in begin_again(restore=None), "so has a new cluster")


def private_files_are_exported_only_on_request(cluster):
    def exported():
        return sorted(name.removeprefix("private/") for name in export.in_git("etcfs"))

    export = Export(cluster, "private")
    export.sh("mkdir later closed; mkdir -m 700 opened; echo public | tee public opened/file; chmod 755 opened; "
              "echo SECRET | tee key listed closed/key; chmod 600 key; chmod 700 closed; setfacl -m u:7:- listed; "
              "echo SECRET | install -m 600 /dev/stdin gone; mkdir -m 700 old; echo SECRET >old/key; rm -r gone old; "
              "echo public >later/file")
    said = export.run()
    expect(all(said.count(f"/private/{name}: it is private") == 1 for name in ("key", "listed", "closed/key")), said)
    expect("SECRET" not in export.git("log", "-p"), "no commit has a secret")
    expect(exported() == ["later/file", "opened/file", "public"], exported())
    export.sh("chmod 700 later; echo SECRET >later/file")
    export.run()
    expect(exported() == ["opened/file", "public"] and "SECRET" not in export.git("log", "-p"), exported())
    export.sh("echo more >>public")
    export.run("--with-secrets")
    export.expect_faithful(export.commits()[-1:])
    said = cluster[1].etcfs("log", "--git", cluster.folder / "below.git", "/private/closed/key", status=3)
    expect("it is private" in said, f"a directory above the path protects it too: {said}")


if __name__ == "__main__":
    OTHERS = [odd_names_are_exported_or_left_out, a_name_can_be_both_a_file_and_a_directory, large_changes_are_whole,
              authors_and_messages_are_kept, an_interrupted_export_continues, a_second_export_waits_for_the_first,
              other_work_in_git_is_never_overwritten, mistakes_are_explained,
              a_compaction_leaves_a_gap_only_if_changes_are_lost, the_keys_of_etcd_clients_are_left_out,
              the_next_commit_deletes_such_keys_of_an_earlier_release,
              the_remains_of_an_interrupted_first_export_are_repaired,
              the_first_export_survives_a_full_disk_and_a_power_cut, a_restored_or_new_cluster_continues_the_repository]
    run(SteadyCluster(1, election_timeout="1s"), each_revision_becomes_a_commit, no_key_changes_what_git_shows,
        a_repository_that_others_can_modify_is_refused, private_files_are_exported_only_on_request, *OTHERS,
        needs=["git", "etcdctl", "setfacl"], exhaustive=OTHERS, prepare=lambda: enter_namespace("--mount"))
