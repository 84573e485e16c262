#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Tries every command that changes files against every protection of cli/change/. Each command turns the present
version of a file into a wanted one, which also exists in the history, in a backup and in a local directory."""

import itertools
import os
import re
import shlex
import sys
import time
from dataclasses import dataclass

from lib.former import SOURCE
from lib.harness import expect, load, save, sh
from lib.runner import cases_in, run
from lib.synced import Site
from mount.commands.terminal import typed

NAME, EXTRA = "anna:passwd", "bert:passwd"  # With these names, the files can also be accounts.
MARK = "setfattr -n trusted.etcfs.owner -v etcfs-0.4-template:root:root $FILE"
LOCKED_OUT = 2140000005  # The stored number 5, which grants nothing while owners are stored by name.


@dataclass
class _Command:
    source: str  # the file that calls change_make() or restore_make()
    words: str
    asks: bool = True  # Otherwise it has no preview, because the user has just made the changes.
    archives: bool = False  # It copies times and owners, as cp -a does.
    copies: bool = False  # Its modes come from a local directory, so they never widen access.
    goes_back: bool = False
    lacks: tuple = ()
    top: str = "/app"


COMMANDS = {
    "apply": _Command("files/apply.c", "apply {options} --delete --to {top} {new}", copies=True),
    "import": _Command("files/import.c", "import {options} --delete --to {top} {new}", archives=True),
    "edit": _Command("files/edit.c", "edit {options} {top}", asks=False, copies=True, lacks=("--dry-run", "--yes")),
    "together": _Command("together/together.c", "together {options} {mounted} cp -aT {new} {mounted}", asks=False,
                         archives=True),
    "restore": _Command("restore/restore_history.c", "restore {options} --at {wanted} {top}", goes_back=True),
    "restore --from": _Command("restore/restore_backup.c", "restore {options} --from {backup} {top}", goes_back=True),
    "restore --users": _Command("restore/restore_accounts.c", "restore {options} --users --at {wanted}",
                                lacks=("--check",), goes_back=True, top="/etcfs-users"),
    "undo": _Command("undo/undo.c", "undo {options} --edit {first}-{last} {top}", goes_back=True),
}


class _Trial:
    """`wanted` and `present` are scripts that make the two versions of $FILE."""

    def __init__(self, machine, command, wanted, present):
        self.machine, self.command, self.node = machine, command, machine.node
        self.mounted = self.node / command.top[1:]
        self.file, self.key = self.mounted / NAME, f"{command.top}/{NAME}"
        self.places = {"top": command.top, "mounted": self.mounted, "new": machine.root / "new",
                       "backup": machine.root / "backup"}
        revision = int(self._prepare("rm -rf {mounted} {new} {backup}; mkdir {mounted}; echo wanted >$FILE; " + wanted +
                                     "; touch -d 2001-01-01 $FILE; cp -a {mounted} {new}"))
        if "{backup}" in command.words:
            self.node.etcfs("backup", self.places["backup"])
        last = int(self._prepare(f"echo present >$FILE; {present}; echo extra >{{mounted}}/{EXTRA}"))
        self.places.update(wanted=revision, first=revision + 1, last=last)
        self.before = self._state()

    def _prepare(self, script):
        for name, value in self.places.items():
            script = script.replace(f"{{{name}}}", str(value))
        return sh(f"set -e; umask 022; FILE={self.file}; {script}; cat {self.node / '.etcfs/revision'}")

    def _state(self):
        return self.node.status()["revision"], self.file.exists() and load(self.file)

    def _words(self, options):
        return self.command.words.format(options=options, **self.places)

    def run(self, options="", status=0, yes=True):
        options += " --yes" if yes and "--yes" not in self.command.lacks else ""
        return self.machine.sh(f"TMPDIR=$ROOT EDITOR='cp -aT {self.places['new']}' etcfs {self._words(options)}",
                               status)

    def answer(self, words="", **options):
        return typed(self.node, *shlex.split(self._words(words)), **options)

    def set_check(self, check):
        folder = self.machine / "systemd/system/etcfs-reload@app.service.d"
        folder.mkdir(parents=True, exist_ok=True)
        save(folder / "service.conf", f"\n[X-Etcfs]\nKey={self.command.top}\nCheck={check}\n")

    def expect_unchanged(self, said):
        expect(self._state() == self.before, f"nothing has changed: {said}")

    def expect_changed(self, said, text="wanted\n"):
        expect(load(self.file) == text, f"the file has changed: {said}")


def _for_each(site, attempt, wanted=":", present=":", only=lambda command: True):
    with site.machines(1) as (machine,):
        for name, command in COMMANDS.items():
            if only(command):
                print(f"     {name}")
                attempt(_Trial(machine, command, wanted, present))


def every_command_that_changes_files_has_a_row(_):
    def having(pattern):
        return {str(path.relative_to(SOURCE / "cli")) for path in (SOURCE / "cli").rglob("*.c")
                if path.parent.name != "change" and re.search(pattern, path.read_text())}

    callers = having(r"\b(change|restore)_make\(") - {"restore/outcome.c"}
    expect(callers == {command.source for command in COMMANDS.values()}, f"each of these needs a row: {callers}")
    # These three also send requests of their own: for the times of directories, in parts, and as a first test.
    senders = having(r'client_\w+\([^;]*"(apply|amend|import|restore)"')
    expect(senders == {"files/apply.c", "files/import.c", "together/together.c"}, f"use change_make() in {senders}")


def a_failing_check_of_the_machine_stops_the_change(site):
    def attempt(trial):
        trial.set_check(f"! grep wanted {trial.file}")
        if "--dry-run" not in trial.command.lacks:
            trial.expect_unchanged(trial.run("--dry-run", 1))
        said = trial.run(status=1)
        expect("the check '! grep wanted" in said, said)
        trial.expect_unchanged(said)
        if "--check" not in trial.command.lacks:
            trial.expect_unchanged(trial.run(f"--check 'grep present {trial.file}'", 1))
            trial.expect_changed(trial.run("--check true"))
    _for_each(site, attempt)


def a_check_that_already_fails_excuses_only_going_back(site):
    def attempt(trial):
        trial.set_check("false")
        said = trial.run(status=int(not trial.command.goes_back))
        expect("already failed" in said, said)
        if not trial.command.goes_back:
            trial.expect_unchanged(said)
            said = trial.run("--check true")
        trial.expect_changed(said)
    _for_each(site, attempt)


def a_check_that_already_fails_excuses_a_revocation(site):
    with site.machines(1) as (machine,):
        trial = _Trial(machine, COMMANDS["together"], ":", "printf 'anna\\nbert\\n' >{mounted}/authorized_keys")
        trial.set_check("false")
        for script, status in (("echo carl >>authorized_keys", 1), (f"sed -i /anna/d authorized_keys; rm {NAME}", 1),
                               ("sed -i /anna/d authorized_keys", 0), ("rm authorized_keys", 0)):
            machine.sh(f"cd {trial.mounted}; TMPDIR=$ROOT etcfs together . sh -c '{script}'", status)


def a_check_sees_the_resulting_owner_and_acl(site):
    def attempt(trial):
        seen = trial.machine.root / "seen"
        trial.set_check(f"getfacl -pnR {trial.mounted} >{seen}")
        said = trial.run()
        real = sh(f"getfacl -pnR {trial.mounted}")
        # The default ACL of a directory concerns no reader.
        blocks = [sorted(re.sub(r"(?m)^default:.*\n", "", text).split("\n\n")) for text in (load(seen), real)]
        expect(blocks[0] == blocks[1], f"the check has seen\n{load(seen)}and the result is\n{real}{said}")
    _for_each(site, attempt,
              "cd {mounted}; setfacl -m u:7001:rx,d:u:7002:r .; chgrp 7003 $FILE; setfacl -m u:7004:r $FILE; "
              "echo new >carl:passwd", "chgrp 7005 $FILE; setfacl -b -m u:7006:rw $FILE; rm {mounted}/carl:passwd")


def a_save_during_a_check_of_the_machine_is_checked_too(site):
    def attempt(trial):
        beside, once = f"{trial.command.top}/beside:passwd", trial.machine.root / "once"
        once.touch()
        trial.set_check(f"if rm {once}; then etcfs put {beside} typo; else ! grep -qs wanted {trial.file}; fi")
        said = trial.run(status=1)
        expect(load(trial.file) == "present\n" and not once.exists(), said)
    _for_each(site, attempt)


def a_script_makes_a_new_plan_after_a_conflict(site):
    def attempt(trial):
        once = trial.machine.root / "once"
        once.touch()
        trial.set_check(f"! rm {once} || etcfs put {trial.key} colleague")
        trial.expect_changed(trial.run())
    _for_each(site, attempt, only=lambda command: command.asks and "undo" not in command.words)


def a_file_that_keeps_changing_is_never_overwritten_unplanned(site):
    with site.machines(1) as (machine,):
        trial = _Trial(machine, COMMANDS["apply"], ":", ":")
        trial.set_check(f"etcfs put {trial.key} colleague")
        said = trial.run(status=1)
        expect("keeps changing" in said, said)
        trial.expect_changed(said, "colleague")


def a_template_does_not_lose_its_tags_unnoticed(site):
    def attempt(trial):
        said = trial.run(status=int("--yes" not in trial.command.lacks), yes=False)
        expect("a version without tags" in said, said)
        if "--yes" not in trial.command.lacks:
            trial.expect_unchanged(said)
            said = trial.run()
        trial.expect_changed(said)
    _for_each(site, attempt, MARK, "echo '{{etcfs shortname}}' >$FILE")


def an_invalid_template_is_refused(site):
    def attempt(trial):
        said = trial.run(status=1)
        expect("is invalid" in said, said)
        trial.expect_unchanged(said)
    _for_each(site, attempt, MARK + "; echo '{{etcfs typo}}' >$FILE", "echo '{{etcfs shortname}}' >$FILE")


def a_save_during_the_question_is_not_overwritten(site):
    def attempt(trial):
        said = trial.answer(answer="y", status=1, meanwhile=lambda: save(trial.file, "colleague\n"))
        expect("someone else has changed" in said, said)
        trial.expect_changed(said, "colleague\n")
        expect((trial.mounted / EXTRA).exists(), "no part of the change was made")
    _for_each(site, attempt, only=lambda command: command.asks)


def a_save_during_the_check_is_not_overwritten(site):
    def attempt(trial):
        said = trial.run(f"--check 'etcfs put {trial.key} colleague'", 1)
        expect("someone else has changed" in said, said)
        trial.expect_changed(said, "colleague")
        trial = _Trial(trial.machine, trial.command, "echo same >{mounted}/beside", ":")
        said = trial.run(f"--check 'etcfs put {trial.command.top}/beside colleague'", 1)
        expect("someone else has changed" in said and load(trial.file) == "present\n", f"nor a file beside it: {said}")
    _for_each(site, attempt, only=lambda command: "--check" not in command.lacks)


def a_no_changes_nothing_and_a_yes_does(site):
    def attempt(trial):
        trial.expect_unchanged(trial.answer(answer="n", status=1))
        trial.expect_changed(trial.answer(answer="y"))
    _for_each(site, attempt, only=lambda command: command.asks)


def a_question_that_nobody_can_answer_changes_nothing(site):
    def attempt(trial):
        for said in trial.run(status=1, yes=False), trial.run("--json", 1, yes=False), trial.answer("--json", status=1):
            expect("--yes" in said, said)
            trial.expect_unchanged(said)
        trial.expect_changed(trial.answer("--yes"))
    _for_each(site, attempt, only=lambda command: command.asks)


def deleting_needs_a_destination_and_a_source(site):
    with site.machines(1) as (machine,):
        trial = _Trial(machine, COMMANDS["apply"], ":", ":")
        machine.sh("cd $ROOT; mkdir -p empty/.git; touch empty/.git/config")
        for name in "apply", "import":
            for words, status, advice in (("--delete --yes new", 2, "--to /"), ("new", 1, "--yes"),
                                          ("--delete --yes --to /app empty", 1, "etcfs del")):
                said = machine.sh(f"cd $ROOT; etcfs {name} {words}", status)
                expect(advice in said, said)
                trial.expect_unchanged(said)
            typed(trial.node, name, "--delete", machine.root / "new", status=2)
            typed(trial.node, name, "--delete", "--to", "/app", machine.root / "empty", status=1)


def the_import_before_a_mount_at_etc_asks_for_numeric_owners(site):
    with site.machines(1) as (machine,):
        said = machine.sh("etcfs import /etc --to /", 1)
        expect("etcfs owners numbers" in said and not (site[1] / "passwd").exists(), said)


def a_git_repository_counts_as_a_secret(site):
    def attempt(trial):
        said = trial.run()
        expect(".git" in said and not (trial.mounted / ".git").exists(), said)
        expect(load(trial.mounted / ".gitignore") == "", said)
        trial.run("--with-secrets")
        expect(load(trial.mounted / ".git/config") == "token\n", "the option copies it")
    _for_each(site, attempt, "cd {mounted}; mkdir .git; echo token >.git/config; touch .gitignore",
              "rm -r {mounted}/.git*", only=lambda command: "{new}" in command.words and command.asks)


def a_copy_never_widens_access(site):
    def attempt(trial):
        said = trial.run()
        trial.expect_changed(said)
        modes = [os.stat(trial.mounted / name).st_mode & 0o777 for name in (NAME, "sub", "new", "new/file", "closed")]
        expect(modes == [0o750, 0o700, 0o755, 0o644, 0o600] and "warning" not in said, f"{[*map(oct, modes)]}: {said}")
    _for_each(site, attempt, "cd {mounted}; umask 0; mkdir sub new; touch new/file closed; chmod 777 $FILE; "
              "chmod 600 closed", "cd {mounted}; rm -r new; chmod 640 $FILE; chmod 700 sub; chmod 644 closed",
              only=lambda command: command.copies)


def a_private_source_closes_its_destination_after_a_question(site):
    with site.machines(1) as (machine,):
        trial = _Trial(machine, COMMANDS["apply"], ":", "chmod 2775 {mounted}")
        apply = f"etcfs apply --to /app {trial.places['new']}"
        said = machine.sh(f"chmod 750 {trial.places['new']}; {apply}", 1)
        expect("--yes" in said and "chmod" in said, said)
        trial.expect_unchanged(said)
        said = machine.sh(f"{apply} --yes")
        expect(trial.mounted.stat().st_mode & 0o7777 == 0o2770, said)


def a_rename_in_an_editor_gains_no_reader(site):
    cases = {"denied": ("setfacl -m u:7001:-", 0o600), "group": ("chgrp 7002 $0; chmod 604", 0o600),
             "directory": ("rm $0; mkdir $0; setfacl -m u:7001:-", 0o700), "roots": ("chmod 640", 0o640),
             "script": ("chmod 711", 0o711)}
    with site.machines(1) as (machine,):
        for name, (script, mode) in cases.items():
            sh(f"umask 022; mkdir -p app; cd app; sh -ec 'touch $0; {script} $0' {name}", cwd=site[1].mount)
            said = machine.sh(f"TMPDIR=$ROOT EDITOR='f() {{ mv $1/{name} $1/{name}.new; }}; f' etcfs edit /app")
            expect((site[1] / f"app/{name}.new").stat().st_mode & 0o777 == mode, f"{name}: {said}")


def a_dry_run_warns_of_new_readers_and_changes_nothing(site):
    def attempt(trial):
        warning = f"warning: {trial.key} becomes readable by all users (mode 600 to 644)"
        if "--dry-run" not in trial.command.lacks:
            said = trial.run("--dry-run")
            expect(warning in said and "a dry run" in said, said)
            trial.expect_unchanged(said)
        said = trial.run()
        expect(warning in said, said)
        trial.expect_changed(said)
    _for_each(site, attempt, present="chmod 600 $FILE", only=lambda command: not command.copies)


def the_message_is_recorded(site):
    def attempt(trial):
        said = trial.run("--message 'the reason'")
        expect("warning" not in said, said)
        expect("the reason" in trial.node.etcfs("log", "--json", "--limit", "1", trial.key), "the log has the message")
    _for_each(site, attempt)


def only_an_archive_sets_times_and_owners_back(site):
    def attempt(trial):
        began = time.time()
        said = trial.run()
        trial.expect_changed(said)
        status = trial.file.stat()
        expect((status.st_mtime < began, status.st_uid == LOCKED_OUT) == (trial.command.archives,) * 2,
               f"the time {status.st_mtime} and the owner {status.st_uid}: {said}")
    _for_each(site, attempt, f"chown {LOCKED_OUT} $FILE", "chown 1 $FILE")


def a_deleted_file_keeps_its_time_unless_other_content_came_between(site):
    with site.machines(1) as (machine,):
        for name, (present, is_new) in itertools.product(
                ("restore", "restore --from", "undo"), (("rm $FILE", True), ("cp {new}/* $FILE; rm $FILE", False))):
            trial = _Trial(machine, COMMANDS[name], ":", present)
            said = trial.run()
            expect((trial.file.stat().st_mtime > time.time() - 3600) == is_new, f"{name} after {present}: {said}")


def each_kind_of_new_reader_is_named(site):
    cases = {  # the present attributes, the wanted ones, and who gains access
        "group": ("chmod 600", "chmod 640", "the group 5"),
        "regrouped": ("chmod 640", "chmod 640 $0; chgrp 6", "the group 6"),
        "given": ("chmod 600", "chmod 600 $0; chown 7", "the user 7"),
        "listed": ("chmod 640", "chmod 640 $0; setfacl -m u:8:r", "the user 8"),
        "unmasked": ("chmod 600 $0; setfacl -m u:8:r,m::-", "chmod 600 $0; setfacl -m u:8:r", "the user 8"),
        "synced": ("chmod 640 $0; chgrp 0 $0; setfattr -n trusted.etcfs.owner -v root:adm",
                   "chmod 640 $0; chgrp 0 $0; setfattr -n trusted.etcfs.owner -v root:www", "the group www"),
        "directory": ("rm $0; mkdir -m 700", "rm $0; mkdir -m 711", "all users"),
        "public": ("chmod 644", "chown 7:6", None),
        "closed": ("chmod 644", "chmod 600", None),
        "unused": ("chmod 600", "chmod 600 $0; chgrp 6", None),
    }
    with site.machines(1):
        revisions = []
        for side in (1, 0):
            sh("rm -rf app; mkdir app", cwd=site[1].mount)
            for name, case in cases.items():
                sh(f"sh -ec 'install -g 5 -m 644 /dev/null $0; {case[side]} $0' {name}", cwd=site[1] / "app")
            revisions.append(site[1].status()["revision"])
        said = site[1].etcfs("restore", "--dry-run", "--at", revisions[0], "/app")
        found = dict(re.findall(r"/app/(\w+) becomes readable by ([\w ]+\w)", said))
        expect(found == {name: case[2] for name, case in cases.items() if case[2]}, said)


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["setfattr", "setfacl", "getfacl"],
        essential=[every_command_that_changes_files_has_a_row, a_failing_check_of_the_machine_stops_the_change,
                   a_copy_never_widens_access])
