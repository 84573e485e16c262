#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The commands of etcfs sync understand what people type, or say what is wrong before anything is published."""

import json
import subprocess
import sys

from lib.cluster import Cluster
from lib.harness import expect, scaled, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site, tree
from package.manual import Page, confirmed

APP = "mkdir app; echo one >app/main"
OFFLINE = "ETCFS_DATA_DIR=/nowhere etcfs sync"
GATE = "--check 'touch $ROOT/waits; until [ -e $ROOT/go ] || [ ! -d $ROOT ]; do sleep 0.05; done'"


def _says(said, *texts):
    for text in texts:
        expect(text in said, f"the output contains {text!r}:\n{said}")


def repeated_options_all_apply(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; useradd -G sudo,adm anna")
        a.sync("add /etc/app --check false --check true", status=1)
        a.sync("add /etc/app --check '' --reload 'echo 1 >>/etc/ran' --reload 'echo 2 >>/etc/ran'")
        a.sh("echo two >app/main; etcfs sync push /etc/app")
        expect(a.text("ran") == "1\n2\n" * 2, "both reloads run, from the command line and from the list")
        a.sync("add --yes --users --groups sudo --groups adm")
        _says(site[1].etcfs("ls", "/etcfs-users"), "anna:member:sudo", "anna:member:adm")
        expect("dropped" not in a.sync("add --yes --users --groups adm,users,sudo"), "a longer list drops nothing")


def list_shows_the_options_and_add_names_those_it_drops(site):
    options = r"--check 'test '\''a b'\'' != c' --reload /bin/true --on-conflict cluster"
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app")
        plain = a.text("etcfs-sync/etc:app")
        expect(plain.endswith("\npath = /etc/app\nas = /app\n"), "older releases can read the file")
        a.sync("add /etc/app --on-conflict mine", status=2)
        a.sync(f"add /etc/app {options} --receive-only")
        expect(a.sh(f"{OFFLINE} list") == f"/etc/app {options} --receive-only\n", "the line can be pasted")
        (listed,) = json.loads(a.sync("list --json"))["paths"]
        expect(listed["checks"] == ["test 'a b' != c"] and listed["receive_only"], f"the JSON is {listed}")
        _says(a.sync("add /etc/app --receive-only=false", status=1), "keep --receive-only, or pass --yes")
        _says(a.sync("add /etc/app --check '' --reload= --on-conflict ''"), f"dropped: {options}\n")
        a.sh("echo paused = maybe >>etcfs-sync/etc:app")
        for words in "list", "add --yes /etc/app":
            _says(a.sync(words, status=1), "etc:app", "maybe")


def a_repeated_add_changes_only_what_it_names(site):
    options = {"as": "/staging/app", "except": "key", "check": "true", "reload": "/bin/true", "test": "true",
               "test-timeout": "9s", "stopped-if": "false", "on-conflict": "cluster"}

    def listed(*more):
        wanted = ["/etc/app", *(f"--{name} {value}" for name, value in options.items()), *more]
        return a.sync("list").replace(" --staged=false", "") == " ".join(wanted) + "\n"
    with site.machines(1) as (a,):
        a.sh(f"{APP}; echo secret >app/key")
        for name, value in options.items():
            a.sync(f"add --yes /etc/app --{name} {value}" + " --except key" * (name == "as"))
        expect(listed() and sorted(tree(site[1] / "staging/app")) == ["main"], a.sync("list"))
        a.sync("add /etc/app --receive-only --staged=false")
        a.sync("add --yes /etc/app --except more --check :")
        options.update({"except": "key --except more", "check": ":"})
        expect(listed("--receive-only"), f"exceptions accumulate, and a check is replaced: {a.sync('list')}")
        expect("--staged=false" in a.sync("list") and "dropped" in a.sync("add /etc/app --staged"), "an opt-out stays")
        a.sync("add --yes /etc/app --receive-only=false --except '' --except key --test '' --stopped-if '' --as ''")
        options = {"except": "key", "check": ":", "reload": "/bin/true", "on-conflict": "cluster"}
        expect(listed(), f"empty values drop options: {a.sync('list')}")
        a.sh("echo 'path = /etc/app' | etcfs sync import --yes -")
        expect(a.sync("list") == "/etc/app --except key\n", "an import replaces all but the exceptions")
        a.sh("useradd -G sudo anna; etcfs sync add --yes --users --groups sudo; etcfs sync add --users --except bert")
        _says(a.sync("list"), "--users --except bert --groups sudo")


def a_pause_needs_no_daemon_and_survives_add(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app")
        before = a.text("etcfs-sync/etc:app")
        a.sync("pause /etc/app/main", status=1)
        a.sh(f"{OFFLINE} pause /etc/app")
        a.sync("add /etc/app", status=None)
        _says(a.sync("list"), "/etc/app  # paused")
        expect(a.sh("etcfs complete sync resume /etc/").split() == ["/etc/app"], "a shell offers the path")
        a.sh(f"{OFFLINE} resume --all")
        expect(a.text("etcfs-sync/etc:app") == before, "the file is as it was")


def status_shows_the_named_paths(site):
    with site.syncing(1, APP, path="/etc/app /etc/hosts") as (a,):
        expect(a.sync("status") == a.sync(""), "status is the default")
        expect(a.sync("status /etc/app") == "same       /etc/app\n", "a path selects")


def a_dry_run_changes_nothing(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add /etc/app")
        b.sh("mkdir app new; echo mine | tee app/main app/extra new/file")
        before = tree(b.root), site[1].etcfs("log", "--json", "-n1")
        words = "add --dry-run --yes /etc/app /etc/new --check 'touch $ROOT/ran' --reload 'touch $ROOT/ran'"
        _says(b.sync(words), "-mine\n+one", "to apply   /etc/app/extra (removed)", "to publish /etc/new/file")
        expect(len(json.loads(b.sync(f"{words} --json"))["paths"]) == 2, "the JSON has both paths")
        b.sync("add -n /etc/new /etc/new/file", status=1)
        expect((tree(b.root), site[1].etcfs("log", "--json", "-n1")) == before, "both sides are unchanged")


def patterns_exclude_or_are_refused(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; cd app; mkdir d cache; touch own d/own x.key d/x.key cache/x")
        for pattern in ("!main", "own,*.key", "app/own", "*.{key,pem}"):
            a.sync(f"add --yes /etc/app --except '{pattern}'", status=2)
        expect(not (site[1] / "app").exists(), "nothing was published")
        a.sync(f"add /etc/app --as {site[1] / 'staging/app'}/ --except /own --except '**/*.key' --except 'cache/***' "
               "--except '*,v' --except './**/main,x'")
        expect(sorted(tree(site[1] / "staging/app")) == ["d", "d/own", "main"], "the rest is at the path on the mount")


def several_patterns_in_one_are_refused_on_every_way_in(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; touch app/a.key app/b.key; printf 'path = /etc/app\\nexcept = *.crt, *.pem\\n' >list")
        for command, status in (("sync add /etc/app --except '*.crt *.pem'", 2), ("sync import list", 1),
                                ("setup --root /run/n1 --name n1 n1=192.0.2.1 --sync-list list", 1)):
            _says(a.sh(f"etcfs {command}", status=status), "a separate 'except' for each pattern ('*.crt' and '*.pem')")
        _says(a.sync("add --yes /etc/app --test --except='*.key'", status=2), "give --test a value of its own")
        _says(a.sh("cd app; etcfs sync add --yes /etc/app --except *.key", status=1), "quote the wildcards")
        expect(not (site[1] / "app").exists() and not (a / "etcfs-sync/etc:app").exists(), "nothing was changed")


def a_refusal_of_one_path_adds_none_of_the_others(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; mkdir first; touch first/file; ln -s app link; etcfs sync add --yes /etc/app --except '*.key'")
        for words in "/etc/app --except ''", "/etc/app/main --yes", "/etc/missing --yes", "/etc/link --yes":
            said = a.sync(f"add /etc/first {words}", status=None)
            expect(not (site[1] / "first").exists() and not (a / "etcfs-sync/etc:first").exists(), f"{words}: {said}")


def a_setup_file_of_an_earlier_release_is_installed_with_a_warning(site):
    with site.machines(1) as (a,):
        a.sh("printf 'path = /etc/app\\nexcept = *.key\\n' >list; "
             "etcfs setup --root /run/n1 --name n1 n1=192.0.2.1 n2=192.0.2.2 --sync-list list; "
             "sed -i 's/^except = .*/&, *.pem/' etcfs-n2.setup")
        _says(a.sh("etcfs setup --root /run/n2 etcfs-n2.setup 2>&1"), "warning: /etc/app: --except '*.key, *.pem'")
        _says(a.sh("cat /run/n2/etc/etcfs-sync/etc:app"), "except = *.key, *.pem\n")


def a_stored_list_of_patterns_holds_new_files(site):
    stored = "path = /etc/app\\nexcept = *.key, *.pem private\\ncheck = true\\n"
    with site.machines(1) as (a,):
        a.sh(f"{APP}; echo one >app/old.key; touch app/gone.pem; etcfs sync add /etc/app; "
             f"printf '{stored}' >etcfs-sync/etc:app; mkdir app/private; echo secret | tee app/tls.key >app/private/x; "
             "echo two | tee app/old.key >app/main; rm app/gone.pem")
        a.serve().wait_held("/etc/app/tls.key", "a separate --except for each pattern")
        until(lambda: not (site[1] / "app/gone.pem").exists(), ARRIVAL_SECONDS, "the other changes are published")
        a.sync("push /etc/app", status=1)
        files = {name: content for name, (_, content) in tree(site[1] / "app").items() if content}
        expect(files == {"main": "two\n", "old.key": "two\n"}, f"only the new files are held: {files}")
        for said in (a.sync("list 2>&1"), a.sync("2>&1", status=1), a.sync("export | etcfs sync import - 2>&1")):
            _says(said, "warning: /etc/app: --except '*.key, *.pem private': it looks like a list")
        a.sync("add /etc/app --except '*.key' --except '*.pem' --except private --check true")
        a.wait_same()
        expect(not (site[1] / "app/tls.key").exists(), "the corrected options need no --yes, and exclude the key")


def a_link_never_stands_for_a_directory(site):
    with site.machines(2) as (a, b):
        a.sh("mkdir /run/app; ln -s /run/app app; ln -s hosts localtime")
        _says(a.sync("add --yes /etc/app/", status=1), "symbolic link to the directory /run/app")
        _says(a.sync("add /etc/localtime"), "only the link is synced")
        b.sh(APP)
        _says(b.sync("add --yes /etc/app --as /localtime", status=1), "in the cluster is a symbolic link")
        b.sync("add /etc/localtime")
        expect((b / "localtime").is_symlink() and b.text("app/main") == "one\n", "only the link to a file arrives")


def _begin_add(machine, words):
    """It has looked at both sides, and waits in its check."""
    process = machine.begin(f"etcfs sync add {words} {GATE}", stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    until((machine.root / "waits").exists, ARRIVAL_SECONDS, "the check runs")
    return process


def the_loser_of_concurrent_adds_is_treated_as_the_second(site):
    with site.machines(3) as (a, b, c):
        for machine in (a, b, c):
            machine.sh(f"mkdir app; echo {machine.name} | tee app/main app/{machine.name}")
        first, declined = tree(a / "app"), tree(c / "app")
        losers = [(b, _begin_add(b, "--yes /etc/app"), 0), (c, _begin_add(c, "/etc/app"), 1)]
        a.sync("add /etc/app")
        for machine, process, status in losers:
            (machine.root / "go").touch()
            expect(process.wait(scaled(ARRIVAL_SECONDS)) == status, f"add on {machine.name} exits with {status}")
        expect(tree(site[1] / "app") == tree(b / "app") == first, "--yes applies the winner's files")
        expect(tree(c / "app") == declined, "without it, the files stay")


def concurrent_adds_on_one_machine_cannot_overlap(site):
    with site.machines(1) as (a,):
        a.sh(APP)
        first = _begin_add(a, "/etc/app")
        second = a.begin("etcfs sync add /etc/app/main", stderr=subprocess.PIPE)
        _says(second.stderr.readline(), "waiting for another")
        a.sync("add /etc/hosts")
        (a.root / "go").touch()
        _says(second.communicate(timeout=scaled(ARRIVAL_SECONDS))[1], "/etc/app is already synced")
        expect(first.wait(scaled(ARRIVAL_SECONDS)) == 0, "the first one succeeds")


def add_prints_no_private_content(site):
    with site.machines(2) as (a, b):
        (site[1] / "closed").mkdir(0o700)
        for machine in (a, b):
            machine.sh(f"mkdir app; mkdir -m 700 app/d closed; cd app; echo public {machine.name} >main;"
                       f"echo SECRET {machine.name} | tee m1 m2 d/f ../closed/f; chmod 640 {machine.name};"
                       f"echo SECRET PRIVATE KEY {machine.name} >careless")
        a.sync("add --yes /etc/app /etc/closed/f")
        said = b.sync("add /etc/app /etc/closed/f", status=1) + b.add_held("/etc/app /etc/closed/f")
        _says(b.sync("diff", status=1), "+SECRET m2")
        said += b.sync("add --dry-run /etc/app") + b.sync("add --yes /etc/app /etc/closed/f")
        expect("SECRET" not in said and "-public m2" in said, f"only public contents are shown:\n{said}")


def keys_stay_with_their_certificates(site):
    with site.machines(2) as (a, b):
        for machine in (a, b):
            machine.sh(f"mkdir -p ssl/certs ssl/private; cd ssl; echo {machine.name} | "
                       "tee private/ssl-cert-snakeoil.key private/shop.key certs/shop.pem")
            machine.sync("add --yes /etc/ssl /etc/ssl/certs/shop.pem")
            machine.serve()
        a.sh("echo renewed | tee ssl/private/shop.key ssl/certs/shop.pem")
        for name in ("private/shop.key", "certs/shop.pem"):
            b.wait_for(f"ssl/{name}", "renewed\n")
        expect(b.text("ssl/private/ssl-cert-snakeoil.key") == "m2\n", "the snakeoil key stays")


def _keys_in_git(machine, top="/etc"):
    return machine.sh(f"cd {top}; git init -q; git add -A; git grep --cached -l 'PRIVATE KEY' || true").split()


def etckeeper_commits_no_secret(site):
    with site.machines(2) as (a, b):
        a.sh(f"{APP}; etcfs sync add /etc/app; cd $ROOT; mkdir one two")
        a.sh("cd $ROOT; etcfs setup --root one --name n1 n1=127.0.0.1 n2=127.0.0.2; etcfs setup --root two *n2.setup")
        expect(_keys_in_git(a, "$ROOT/one/etc") + _keys_in_git(a, "$ROOT/two/etc") == [], "setup hides all keys")
        b.sh("etcfs cert init --dir ca; etcfs cert node --dir ca n1; rm ca/.gitignore ca/n1/.gitignore")
        b.sh("etcfs cert user --dir ca bob; cp -r ca/bob bob")
        expect(_keys_in_git(b) == [], "a CA from an earlier release is hidden when it is used, and so are copies")
        b.sh("mkdir app; echo old >app/main; etcfs sync add --yes /etc/app")
        tracked = b.sh("test -d etcfs-sync/.kept; git add -A; git ls-files")
        expect("etc:app" in tracked and ".kept" not in tracked, f"git has:\n{tracked}")


def other_directories_get_no_gitignore(site):
    with site.machines(1) as (a,):
        a.sh("mkdir -p app ssl/private here; touch app/other.key; etcfs cert init --dir ssl/private; "
             "etcfs cert init --dir app; etcfs cert node --dir app n1; cd here; etcfs cert init --dir .")
        expect(a.sh("find . -name .gitignore").split() == ["./app/n1/.gitignore"], "only the new directory has one")


def a_daemon_hides_the_keys_of_an_existing_machine(site):
    with site.machines(1) as (a,), Cluster(1, starts=False) as cluster:
        a.sh("etcfs cert init --dir etcfs-ca; etcfs cert node --dir etcfs-ca n1; cp -r etcfs-ca/n1 etcfs-certificates; "
             "cp -r etcfs-ca/n1 shared; touch shared/other.key; find . -name .gitignore -delete")
        url = cluster[1].client_url.replace("http:", "https:")
        for directory in ("shared", "etcfs-certificates"):
            cluster[1].options.update(certificates=a / directory, listen_client_urls=url)
            cluster[1].start().wait_ready().stop()
        expect(_keys_in_git(a) == ["shared/node.key"], "all but the directory that is not ours")


def a_ca_without_a_node_says_how_to_publish_a_revocation(site):
    with site.machines(1) as (a,), Cluster(1, starts=False) as cluster:
        a.sh("etcfs cert init --dir etcfs-ca; etcfs cert node n1; etcfs cert user bob")
        revoke = "env -u ETCFS_DATA_DIR etcfs cert revoke --publish bob"
        said = a.sh(f"! {revoke}")
        _says(said, "listen-client-urls", "'etcfs cert user --admin NAME'", "--certificates /etc/etcfs-ca/NAME")
        expect("etcfs setup" not in said, said)
        url = cluster[1].client_url.replace("http:", "https:")
        cluster[1].options.update(certificates=a / "etcfs-ca/n1", listen_client_urls=url)
        cluster[1].start().wait_ready()
        said = a.sh(f"etcfs cert user --admin anna; {revoke} --endpoint {url} --certificates /etc/etcfs-ca/anna")
        _says(said, "The list is published")


def add_warns_of_bind_mounted_files(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; mkdir /run/d; touch /run/f")
        expect("bind" not in a.sh("mount --bind app /run/d; etcfs sync add /etc/app"), "a directory follows renames")
        _says(a.sh("mount --bind app/main /run/f; etcfs sync add /etc/app"), "/etc/app/main is bind-mounted")
        _says(a.sh("mount --bind /run/f hosts; etcfs sync add -n /etc/hosts"), "/etc/hosts is a bind mount")


def the_recipe_after_a_restore_keeps_a_removed_user_out(site):
    compare, push, _, pull = (item.text for item in Page("docs/recovery.md").take("Synced files after a restore"))
    add = "etcfs sync add --yes /etc/ssh/keys /etc/sudoers.d; etcfs sync add --yes --users"
    with site.machines(2) as (newest, behind), Site(1) as restored:
        newest.sh("mkdir ssh/keys sudoers.d; for name in anna bert; do useradd $name; echo key >ssh/keys/$name;"
                  'echo "$name ALL=ALL" >sudoers.d/$name; done')
        for machine in (newest, behind):
            machine.sh(f"echo @includedir /etc/sudoers.d >sudoers; {add}")
        sh(f"cp -a ssh sudoers.d etcfs-users {restored[1].mount}", cwd=site[1].mount)
        newest.sh(f"userdel bert; rm ssh/keys/bert sudoers.d/bert; {add}")
        newest.node = behind.node = restored[1]
        _says(newest.sh(compare, status=1), "-bert ALL=ALL", "-bert:x:")
        newest.sh(confirmed(push))
        behind.sh(confirmed(pull))
        for machine in (newest, behind):
            access = machine.sh("cat passwd; ls ssh/keys sudoers.d")
            expect("anna" in access and "bert" not in access, f"{machine.name} has:\n{access}")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["git", "useradd"],
        essential=[list_shows_the_options_and_add_names_those_it_drops, a_pause_needs_no_daemon_and_survives_add,
                   status_shows_the_named_paths, a_dry_run_changes_nothing, patterns_exclude_or_are_refused])
