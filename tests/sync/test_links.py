#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A service account that owns a directory cannot redirect root's work by links or renames in it."""

import os
import sys

from lib import etcdctl
from lib.cluster import SteadyCluster
from lib.harness import expect, load, save, until
from lib.runner import cases_in, run
from lib.synced import Site, tree
from lib.users import UID

PRIVATE = "mkdir -p private/tools; echo ours >private/tools/check; chmod 600 private/tools/check"
REFUSAL = "another user's symbolic link"


def _link(target, name):
    return f"ln -s {target} {name}; chown -h redis {name}"


def the_view_of_a_check_stays_in_the_synced_path(site):
    """The link may even be root's, because the account can rename it."""
    with site.machines(1) as (a,):
        a.sh(f"{PRIVATE}; mkdir -p app/a/tools; echo old >app/a/tools/check; chown -R redis app; "
             "etcfs sync add --yes /etc/app; mv app/a app/old; ln -s /etc/private app/a; echo new >$ROOT/check")
        a.sh("etcfs apply --to /app/a/tools/check $ROOT/check "
             "--check 'cat /etc/private/tools/check /etc/app/a/tools/check >$ROOT/seen'")
        expect(load(a.root / "seen") == "ours\nnew\n", load(a.root / "seen"))


def a_directory_in_the_view_gives_no_mode_to_a_link_of_its_name(site):
    with site.machines(1) as (a,):
        a.sh(f"{PRIVATE}; mkdir app; etcfs sync add --yes /etc/app; mkdir -p $ROOT/new/k; chmod 777 $ROOT/new/k; "
             "touch $ROOT/new/k/x")
        for key in ("/app/k", "/app/k/x"):
            etcdctl.put(site[1], key, b"text")
        twin, = (path.name for path in (site[1] / "app").iterdir() if path.name != "k")
        (a.root / "new" / twin).symlink_to("/etc/private/tools/check")
        before = tree(a / "private")
        a.sh("etcfs apply --to /app --check : $ROOT/new", status=1)
        expect(tree(a / "private") == before, "root's file has its mode")


def the_parents_of_a_synced_path_are_not_created_through_a_link(site):
    """The link appears while the check runs, after sync has looked at the parents."""
    with site.machines(1) as (a,):
        a.sh(f"{PRIVATE}; install -d -o redis app; etcfs put /deep/file text")
        link = _link("/etc/private", "/proc/$PPID/root/etc/app/a")
        a.sh(f"etcfs sync add --yes /etc/app/a/b/deep --as /deep --check '{link}'", status=None)
        expect((a / "app/a").is_symlink() and not (a / "private/b").exists(), "nothing is created behind the link")


def commands_refuse_a_link_to_what_its_owner_does_not_have(site):
    with site.machines(1) as (a,):
        a.sh(f"{PRIVATE}; install -d -o redis app; {_link('/etc/private', 'app/to')}; etcfs put /app/check theirs; "
             f"{_link(site[1] / 'app/check', site[1] / 'lock')}")
        before = tree(a / "private")
        for words in ("export --force /app /etc/app/to", "export --force /app /etc/app/to/tools",
                      "export --force /app/check /etc/app/to/tools/check", "backup /etc/app/to/tools/check",
                      "import --to /copy /etc/app/to", "apply --to /copy /etc/app/to/tools/check",
                      "log --git /etc/app/to/git", "cert init --dir /etc/app/to/ca", f"lock {site[1] / 'lock'} true"):
            said = a.sh(f"etcfs {words}", status=1)
            expect(REFUSAL in said and tree(a / "private") == before, f"{words}: {said}")


def an_export_gives_away_no_directory_that_was_renamed(site):
    with site.machines(1) as (a,):
        a.sh("install -d -o redis app app/own; install -d -m 700 app/keys; touch app/own/file app/keys/key; "
             "etcfs import --to /app /etc/app; etcfs export --force /app /etc/app; rm -r app/own; mv app/keys app/own")
        said = a.sh("etcfs export --force /app /etc/app", status=1)
        expect("could have put it there" in said and a.sh("stat -c %u:%a app/own") == "0:700\n", said)


def commands_follow_links_of_root_and_within_one_account(site):
    with site.machines(1) as (a,):
        a.sh(f"install -d -o redis app app/v1; {_link('v1', 'app/current')}; ln -s app/current ours; "
             "echo text >app/v1/file; etcfs import --to /copy /etc/ours; etcfs backup /etc/ours/backup; "
             "etcfs export /copy /etc/ours/again; etcfs backup /dev/stdout | wc -c")
        expect(a.text("app/v1/again/file") == "text\n" and (a / "app/v1/backup").exists(), "all went there")


def the_daemon_writes_nothing_through_such_a_link(_):
    with SteadyCluster(1, starts=False) as cluster:
        node, private, link = cluster[1], cluster.folder / "private", cluster.folder / "link"
        private.mkdir()
        link.symlink_to(private)
        os.lchown(link, UID, -1)
        node.options.update(audit_log=link / "audit", backup_dir=link / "backups", copy_to=link / "copy")
        cluster.start()
        save(node / "file", "text\n")
        until(lambda: load(node.log).count(REFUSAL) >= 2 and "audit_" in load(node.log), 30, "all three have failed")
        expect(not list(private.iterdir()), list(private.iterdir()))


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["etcdctl"])
