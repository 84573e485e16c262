#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`etcfs profile`, and what the other commands do to profiles. tests/clients/test_who_can.py tries other callers."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import SteadyCluster
from lib.harness import BUILDDIR, expect, load, save, sh, until
from lib.runner import run

FAILED, USAGE, NOT_FOUND = 1, 2, 3
PAGE, PATHS_MAX = 256, 256


def _profiles(node):
    return {one["name"]: one["paths"] for one in map(json.loads, node.etcfs("profile", "list", "--json").splitlines())}


def paths_are_added_and_removed(cluster):
    n1 = cluster[1]
    os.makedirs(n1 / "ssh/keys")
    save(n1 / "ssh/config", "")
    said = n1.etcfs("profile", "add", "web", "/ngnix/", "./keys", "../ssh/config", cwd=n1 / "ssh")
    expect(said.count("warning") == 1 and "/ngnix does not exist" in said, said)
    expect(_profiles(n1)["web"] == ["/ngnix", "/ssh/config", "/ssh/keys"], _profiles(n1))
    expect("relay" not in n1.etcfs("profile", "add", "web", "/sshd"), "there are no relays")
    expect("delete all other files" in n1.etcfs("profile", "remove", "web", "/ssh", "/ngnix"), "the effect is said")
    expect(_profiles(n1)["web"] == ["/sshd"], _profiles(n1))
    n1.etcfs("profile", "remove", "web", "/")
    expect(_profiles(n1)["web"] == [] and "no paths" in n1.etcfs("profile", "list"), "it stays without paths")
    expect("keep their files" in n1.etcfs("profile", "remove", "web") and "web" not in _profiles(n1), "it is gone")


def repeats_and_mistakes_make_no_revision(cluster):
    n1 = cluster[1]
    n1.etcfs("profile", "add", "same", "/a")
    before = n1.etcfs("log", "--json")
    for words, status, text in (
            ("add same /a/", 0, "Nothing was changed"), ("add same /a/b", 0, "Nothing was changed"),
            ("add same /b /a/../c", USAGE, "'..'"), ("add same /b//c", USAGE, "'//'"),
            ("add same b", USAGE, "must start with '/'"), ("add /a /b", USAGE, "valid profile name"),
            ("add same /b ", USAGE, "empty"), ("remove same ", USAGE, "empty"),
            ("remove same /a/secret", USAGE, "includes all of /a"),
            ("remove same /a /b", NOT_FOUND, "does not contain /b"),
            ("remove none", NOT_FOUND, "profile none does not exist")):
        said = n1.etcfs("profile", *words.split(" "), status=status)
        expect(text in said, f"{words}: {said}")
    expect(n1.etcfs("log", "--json") == before, "nothing has changed")
    expect("etcfs profile" in n1.etcfs("role", "add", "web", "/a", status=USAGE), "the other word leads here")
    expect(sh(f"'{BUILDDIR}/etcfs' complete --data-dir {n1.data} profile add sa").split() == ["same"], "completion")


def concurrent_additions_all_count_up_to_the_limit(cluster):
    n1, paths = cluster[1], [f"/p{number:03}" for number in range(PATHS_MAX)]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda first: n1.etcfs("profile", "add", "full", *paths[first::16]), range(16)))
    expect("limits are 256 paths" in n1.etcfs("profile", "add", "full", "/more", status=FAILED), "the limit is named")
    expect(_profiles(n1)["full"] == paths, "no addition is lost")


def the_logs_show_each_change(cluster):
    n1, audit = cluster[1], cluster.folder / "audit"
    n1.stop()
    n1.options["audit_log"] = audit
    n1.ensure_running().etcfs("profile", "add", "-m", "for the shop", "db", "/pg", "/odd\033name")
    n1.etcfs("profile", "remove", "db")
    said = n1.etcfs("log", "--revisions", "--patch", "--limit", "2")
    for part in "delete  profile db  by root", "create  profile db: /odd", "name /pg  by root", "| for the shop":
        expect(part in said and "\033" not in said, f"{part}: {said}")
    expect("profile" not in n1.etcfs("log", "/", status=None), "they are no changes of files")
    until(lambda: '"changed":"remove db"' in load(audit) and "name /pg" in load(audit), 10, "the audit log has both")


def commands_for_all_files_leave_profiles_alone(cluster):
    n1, source = cluster[1], cluster.folder / "source"
    revision = json.loads(n1.etcfs("put", "--json", "/motd", "hello"))["revision"]
    n1.etcfs("backup", cluster.folder / "early")
    n1.etcfs("profile", "add", "kept", "/motd")
    before = n1.etcfs("profile", "list")
    source.mkdir()
    (source / "only").touch()
    n1.etcfs("export", "/", cluster.folder / "exported")
    expect("kept" not in sh(f"find {cluster.folder}/exported {n1.mount}/.etcfs/keys"), "a profile is no file")
    for path in ".etcfs:x%00etcfs.profile", ".etcfs:x%00etcfs.profile/mine":
        sh(f"mkdir {n1.mount}/.etcfs/keys/{path}", status=FAILED)
    for words in (("apply", "--yes", "--delete", source, "--to", "/"), ("restore", "--yes", "--at", revision, "/"),
                  ("del", "--yes", "--recursive", "/"), ("restore", "--yes", "--from", cluster.folder / "early", "/"),
                  ("compact", "--yes")):
        n1.etcfs(*words)
        expect(n1.etcfs("profile", "list") == before, f"{words} has changed the profiles")


def backups_keep_profiles(cluster):
    n1, backup = cluster[1], cluster.folder / "backup"
    n1.etcfs("profile", "add", "saved", "/a", "/b")
    before = _profiles(n1)
    for flags in [], ["--history"], ["--etcd"]:
        n1.etcfs("backup", *flags, backup)
        n1.stop()
        n1.forget()
        n1.options["restore"] = backup
        expect(_profiles(n1.ensure_running()) == before, f"{flags}: {_profiles(n1)}")
        n1.options["restore"] = None
        backup.unlink()


def a_long_list_is_whole(cluster):
    n1, names = cluster[1], [f"many{number}{end}" for number in range(PAGE // 2 + 1) for end in ("", "-x")]
    for name in names:
        n1.etcfs("profile", "add", name, "/")
    listed = [line.split()[0] for line in n1.etcfs("profile", "list").splitlines() if line.startswith("many")]
    expect(listed == sorted(names), listed)


if __name__ == "__main__":
    run(SteadyCluster(1), paths_are_added_and_removed, repeats_and_mistakes_make_no_revision,
        concurrent_additions_all_count_up_to_the_limit, the_logs_show_each_change,
        commands_for_all_files_leave_profiles_alone, backups_keep_profiles, a_long_list_is_whole,
        exhaustive=[a_long_list_is_whole])
