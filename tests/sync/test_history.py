#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""edit, apply, together, import, log, diff and restore on a machine that syncs files and accounts."""

import json
import sys

from lib.harness import expect, load, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

APP = "mkdir app; echo good >app/main; echo good >app/other"
ADD = "etcfs sync add /etc/app --check '! grep -r typo /etc/app'"
ADD_USERS = "etcfs sync add --yes --users --groups sudo --as /people"


def _revision(site):
    return load(site[1] / ".etcfs/revision").strip()


def changes_of_the_cluster_pass_the_checks_of_their_path(site):
    main = site[1] / "app/main"
    with site.machines(1) as (a,):
        a.sh(f"{APP}; {ADD}; echo typo | tee $ROOT/file >{main}; etcfs backup $ROOT/backup")
        broken = _revision(site)
        for command in ("edit {} /etc/app/main", "apply {} --to /app/main $ROOT/file",
                        f"together {{}} {main.parent} cp $ROOT/file {main}", f"restore -y {{}} --at {broken} /",
                        f"restore -y {{}} --at {broken} /etc/app/main", "restore -y {} --from $ROOT/backup /etc/app"):
            save(main, "good\n")
            command = f"TMPDIR=$ROOT EDITOR='cp $ROOT/file' etcfs {command}"
            said = a.sh(command.format(""), status=1)
            expect("/etc/app/main:typo" in said and load(main) == "good\n", f"{command} is refused:\n{said}")
            a.sh(command.format("--check true"))
            expect(load(main) == "typo\n", f"--check replaces the checks of the path: {command}")
        a.sh("EDITOR='sed -i s/typo/fixed/' etcfs edit /etc/app/main")


def a_local_typo_blocks_an_edit_of_another_file_but_not_its_undo(site):
    with site.machines(1) as (a,):
        edit = "TMPDIR=$ROOT EDITOR='sed -i d' etcfs edit /etc/app/main"
        said = a.sh(f"{APP}; {ADD}; echo typo >app/other; {edit}", status=1)
        expect("already failed" in said and load(site[1] / "app/main") == "good\n", said)
        said = a.sh(f"{edit} --check true; etcfs undo --yes /etc/app/main")
        expect("saved anyway" in said and load(site[1] / "app/main") == "good\n", said)


def a_check_that_already_fails_lets_an_undo_through_sync(site):
    with site.machines(1) as (a,):
        add, main = "etcfs sync add /etc/app --check 'test ! -e $ROOT/outage'", a / "app/main"
        a.sh(f"{APP}; {add}; cd {site[1] / 'app'}; etcfs together . sh -c 'echo newer >main; touch added'; {add}")
        said = a.sh(f"touch $ROOT/outage; etcfs undo --yes /etc/app; {add}")
        expect(load(main) == "good\n" and not (a / "app/added").exists(), said)
        said = a.sh(f"etcfs del /app/other; {add}", status=None)
        expect((a / "app/other").exists(), f"a deletion is not an undo: {said}")


def the_journal_has_the_revision_of_each_installed_file(site):
    with site.syncing(1, APP, "") as (a,):
        a.settle()  # A new service stores its list in the cluster, which also makes a revision.
        a.sh(f"cd {site[1] / 'app'}; etcfs together . sh -c 'rm other; touch $(seq 30)'")
        wanted = [f'sync_taken file="/etc/app/{name}" revision={_revision(site)}\n' for name in range(1, 31)]
        wanted.append('sync_taken file="/etc/app/other" removed=1 revision=')
        until(lambda: all(line in a.log.read_text() for line in wanted), ARRIVAL_SECONDS, "all files are logged")


def restore_names_the_local_edits_that_it_does_not_undo(site):
    with site.machines(1) as (a,):
        a.sh(f"{APP}; {ADD}")
        restore = f"etcfs restore --yes --at {_revision(site)}"
        a.sh(f"echo newer >app/other; {ADD}; echo typo >app/main")
        expect("local change" not in a.sh(f"{restore} /etc/app/other"), "it names only files of its path")
        said = a.sh(f"{restore} /etc/app")
        expect("/etc/app/main has a local change" in said and "other" not in said, said)
        a.sh(said.split("run: ")[-1])
        expect(a.text("app/main") == a.text("app/other") == "good\n", "the advice works")


def import_and_apply_name_the_files_of_other_users(site):
    with site.machines(1) as (a,):
        a.sh("mkdir -p new/app; cd new/app; touch main service; chown 77 service")
        sh("mkdir app; touch app/main app/planted app/service elsewhere; chown 77 app/* elsewhere", cwd=site[1].mount)
        for command, wanted in (("apply new/app --to /app", ["/app/main", "/app/planted"]),
                                ("import new/app --to /app", ["/app/planted"]), ("import -y new", ["/app/planted"]),
                                ("import -y --delete new/app --to /app", [])):
            said = a.sh(f"etcfs {command}")
            expect([line.split()[2] for line in said.splitlines() if "UID 77" in line] == wanted, f"{command}: {said}")
        a.sh("mkdir many; cd many; seq 1000 | xargs touch")
        sh("mkdir many; touch many/planted; chown 77 many/planted", cwd=site[1].mount)
        said = a.sh("etcfs apply many --to /many")
        expect("/many/planted" in said and said.count("UID 77") == 1, f"after a full page of root's files: {said}")


def log_and_diff_show_one_account(site):
    with site.machines(1) as (a,):
        a.sh(f"useradd -G sudo ann; useradd anna; {ADD_USERS}")
        before = _revision(site)
        a.sh(f"usermod -c Ann ann; {ADD_USERS}; usermod -c Anna anna; {ADD_USERS}")
        expect("anna:passwd" in a.sh("etcfs log --users"), "all accounts")
        for command, status in (("log --users ann", 0), ("log -p -n 1 --users ann", 0),
                                (f"diff --users {before} now ann", 1)):
            said = a.sh(f"etcfs {command}", status=status)
            expect("/people/ann:passwd" in said and "anna" not in said, f"{command}:\n{said}")
        events = json.loads(a.sh("etcfs log --json --users sudo"))["events"]
        expect([event["record"]["key"] for event in events] == ["/people/ann:member:sudo"], f"a group: {events}")
        a.sh("etcfs log --users an", status=3)
        for command in ("log --users ''", "restore --at 1 --users /etc/passwd", "restore --at 1"):
            a.sh(f"etcfs {command}", status=2)


def restore_brings_back_a_deleted_account_and_no_other(site):
    def wait_users(*names):
        for machine in (a, b):
            until(lambda: machine.sh("grep -oE '^(ann|anna|late):' passwd | sort | tr : ' '").split() == list(names),
                  ARRIVAL_SECONDS, f"{machine.name} has the users {names}")
            machine.wait_same()
    script = "for name in boss ann anna; do useradd -G sudo -p hash-$name $name; done"
    with site.syncing(2, script, "--groups sudo", path="--users") as (a, b):
        before, ann = _revision(site), a.sh("id ann; getent shadow ann")
        a.sh("etcfs backup $ROOT/backup; useradd late; userdel anna")
        for source in (f"--at {before}", "--from $ROOT/backup"):
            a.sh("userdel ann")
            wait_users("late")
            expect("nothing to do" in a.sh(f"etcfs restore {source} --users sudo"), "deleted users get no membership")
            a.sh(f"etcfs restore {source} --users late", status=3)
            a.sh(f"etcfs restore {source} --dry-run --users anna; etcfs restore {source} -y -m rehired --users ann")
            wait_users("ann", "late")
            expect(b.sh("id ann; getent shadow ann") == ann, "she has her password and her groups")
        a.sh(f"etcfs restore --yes --at {before} --users")
        wait_users("ann", "anna")
        expect((site[1] / "etcfs-users/anna:deleted:passwd").exists(), "the records of deletions stay")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["useradd"])
