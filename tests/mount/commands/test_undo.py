#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs undo takes back one edit, and keeps everything else."""

import itertools
import json
import os
import random
import re

from edits import VIM, File, Team, differences, snapshot
from lib.harness import BUILDDIR, expect, load, sh
from lib.runner import run
from lib.users import User, logged_in
from terminal import typed

TREE = "for d in a b c; do mkdir $d; for f in $(seq 0 9); do seq -f line%g 20 >$d/$f; done; done; chmod 640 a/*"
SMALL = "mkdir sub; seq 9 | tee f g sub/h"


def _expect_undone(team, start, mistake, later):
    """The result must be what the later script would have made without the mistake. It may be a pair of scripts: the
    one that runs after the mistake, and its equivalent without it."""
    later, equivalent = (later, later) if isinstance(later, str) else later
    team.begin(start)
    team.edit(mistake)
    edit = team.edits()[0]
    team.edit(later, node=2)
    before = team.revision()
    team.undo("--edit", f"{edit['first_revision']}-{edit['last_revision']}")
    model = team.folder / team.key[1:]
    model.mkdir()
    sh(f"umask 022; {start}; {equivalent}", cwd=model)
    team.expect_files(snapshot(model), mistake)
    expect(team.revision() == before + 1, "the undo is one revision")


def _expect_refused(team, words, *reasons, status=1):
    before = team.revision()
    undo = team.undo if "--edit" in words else team.undo_newest
    said = undo(*words, status=status).replace(f"{team.key}/", "")
    expect(all(reason in said for reason in reasons) and team.revision() == before, f"{reasons}: {said}")
    return said


def _undo_on(node):
    return f"'{BUILDDIR}/etcfs' --data-dir '{node.data}' undo --yes"


def four_mistakes_are_undone_and_later_edits_stay(team):
    for mistake in (f"{VIM} -c 3s/line/typo/ -c wq a/1", "sed -i 3s/line/typo/ */*", "rm -r c", "chown -R 5:60 ."):
        _expect_undone(team, TREE, mistake, "sed -i 15s/line/later/ a/1; echo later >>b/2; echo new >b/new")


def only_what_the_edit_changed_is_reverted(team):
    for mistake, later in (
            ("echo bad >f", "chmod 600 f"), ("chmod 666 f", "echo later >f; chown 5 f"), ("chown 5 f", "chgrp 60 f"),
            ("mv f renamed", ("echo later >renamed", "echo later >f")),
            ("mv sub renamed", ("echo later >renamed/h", "echo later >sub/h")),
            ("mv f g", "echo later >sub/h"), ("rm f; mkdir f; touch f/new", "rm g"), ("rm -r sub; touch sub", "rm g"),
            ("ln -sf g f; mkfifo pipe", "echo later >g"), ("setfacl -m u:5:rw f", "echo later >f"),
            ("chmod 700 sub", "chmod 664 sub/h"), ("sed -i '1s/$/x/;5s/$/x/' f", "sed -i '1s/x//;9d' f"),
            ("cp f f~; sed -i 1d f", "echo later >f~; echo later >>f")):
        _expect_undone(team, SMALL, mistake, later)


def attributes_links_and_plain_keys_come_back(team):
    team.begin("echo 1 >f; ln f link; setfattr -n user.a -v 1 f; etcfs put $KEY/implicit/key 1")
    start = snapshot(team.top)
    for mistake in ("chown -R 5 .", "rm -r f link implicit", "rm implicit/key", "mv implicit other",
                    "etcfs del -r $KEY", "etcfs put $KEY/implicit/key 2", "etcfs put $KEY/new/key 1"):
        team.edit(mistake)
        team.undo_newest(team.key)
        team.expect_files(start, mistake)
        expect((team.top / "f").samefile(team.top / "link"), f"the hard link has survived {mistake}")
    mistake = team.edit("setfattr -x user.a f; setfattr -n user.b -v 2 f")
    team.edit("setfattr -n user.c -v 3 f")
    team.undo("--edit", mistake)
    expect(snapshot(team.top)["f"].xattrs == {"user.a": b"1", "user.c": b"3"}, "each attribute is reverted by itself")


def a_conflict_changes_nothing(team):
    start = rf"{SMALL} sudoers authorized_keys shadow; printf '\0' | cat f - >binary; sed '5c ssh-rsa AAAA' f >keys"
    start += "; install -g 5 -m 640 f shared"
    unmerged = [(f"sed -i 1d {name}", f"echo x >>{name}", f"{name} was changed later, and")
                for name in ("sudoers", "authorized_keys", "shadow", "keys", "binary")]
    for mistake, later, reason in (
            ("sed -i s/5/a/ f", "sed -i s/a/b/ f", "f was changed later in the same"), *unmerged,
            ("echo bad >f", "rm f", "f was removed"), ("rm f", "echo new >f", "f was created again"),
            ("echo 1 >new", "echo 2 >new", "new would be removed"), ("echo 1 >new", "mv new old", "new was renamed"),
            ("mkdir new", "touch new/file", "new/file was added"), ("rm sub/h", "rmdir sub", "sub/ was removed"),
            ("mv f new", "touch f", "f was created again"), ("rm f", "mkdir f", "f/ was created later"),
            ("chmod 666 f", "chmod 600 f", "f had its mode"), ("chmod 600 f", "echo secret >f", "f has later content"),
            ("chmod 700 sub", "echo secret >sub/new", "sub/new has later content"),
            ("mkdir -m 700 safe; mv f safe", "echo secret >safe/f", "safe/f has later content"),
            ("chgrp 6 shared", "echo secret >shared", "shared has later content"),
            ("setfacl -m u:5:- f", "echo secret >f", "f has later content"),
            ("echo public >shared", "chmod 644 shared", "shared would show its earlier content"),
            ("cp authorized_keys sudoers.new", "rm sudoers.new", "sudoers.new was changed or removed")):
        team.begin(start)
        before = snapshot(team.top)
        revisions = team.edit(f"{mistake}; echo bad >g")
        team.edit(later, node=2)
        said = _expect_refused(team, ["--edit", revisions], f"conflict: {reason}", " on n2 (revision", "etcfs log -p")
        is_safe = reason.split()[0] in before and "mv f" not in mistake and "content" not in reason
        expect(("etcfs restore --at" in said) == is_safe, f"a restore is advised only if it undoes the edit: {said}")
    team.undo("--edit", revisions, f"{team.key}/g")
    expect(load(team.top / "g").startswith("1\n"), "a part can be undone")


def a_range_means_its_first_author(team):
    team.begin(SMALL)
    other = team[2] / team.key[1:]
    revisions = team.edit(f"sed -i 1s/$/a/ f; sed -i 5s/$/b/ {other}/f {other}/g; sed -i 9s/$/c/ f; etcfs del ./sub/h")
    _expect_refused(team, ["--edit", revisions, f"{team.key}/g"], "changed nothing under", status=3)
    team.undo("--edit", revisions)
    expect(load(team.top / "f") == load(team.top / "g") == load(team.top / "sub/h").replace("5", "5b"), "only b stays")
    expect("nothing was undone" in team.undo("--edit", revisions, status=1), "it has been undone already")


def nothing_outside_the_path_changes(team):
    for mistake, name in (("mv f sub/f", "sub"), ("mv sub/h h", "sub"), ("mv f g", "g"), ("mv sub new", "new/h")):
        team.begin(SMALL)
        start = snapshot(team.top)
        team.edit(mistake)
        said = _expect_refused(team, [f"{team.key}/{name}"], "outside the path")
        team.undo(*said.split("run: etcfs undo")[1].split())
        team.expect_files(start, mistake)
    team.edit("sed -i 1d f")
    team.undo("--edit", typed(team[1], "log", f"{team.key}/f").split()[0])
    team.expect_files(start, "the range from a file's log leaves no temporary file")
    team.edit("rm -r sub")
    _expect_refused(team, [f"{team.key}/sub/h"], "directory sub no longer exists")


def a_new_file_goes_without_leaving_its_temporary_file(team):
    team.begin(SMALL)
    start = snapshot(team.top)
    for temporary, by_range in itertools.product((".new.Ab12Cd", "new.tmp"), (False, True)):
        team.edit(f"cp f {temporary}; mv {temporary} new")
        team.undo_newest(typed(team[1], "log", f"{team.key}/new").split()[0] if by_range else f"{team.key}/new")
        team.expect_files(start, temporary)
    team.edit("rm f; echo saved >f; mv f new")
    _expect_refused(team, [f"{team.key}/new"], "outside the path")


def a_link_is_not_silently_taken_for_its_target(team):
    team.begin("echo good >f; ln -s f link")
    expect("warning" not in team.undo("--dry-run", f"{team.key}/link"), "the link has the newest edit")
    team.edit("echo bad >link")
    said = _expect_refused(team, [f"{team.key}/link"], "the link itself", "'etcfs undo f'", "add --edit")
    expect("warning: this is an edit of the link" in typed(team[1], "undo", f"{team.key}/link", answer="n", status=1),
           "a person is warned")
    team.undo(*said.split("add ")[-1].split(), f"{team.key}/link")
    expect(os.listdir(team.top) == ["f"], "the advised option undoes the edit of the link")


def an_undo_is_undone_only_with_a_range(team):
    team.begin("echo good >f")
    team.edit("echo bad >f")
    for login, node, reason in ((7001, 1, ""), (7002, 1, "somebody else's undo"), (7001, 2, "your own undo")):
        said = sh(logged_in(login, f"{_undo_on(team[node])} -m {'x' * 4090} {team.key}"), status=int(bool(reason)))
        expect(load(team.top / "f") == "good\n" and reason in said, said)
    advice = said.split("add ")[-1].split()
    said = team[1].etcfs("undo", team.key, status=1)
    expect(said.split("add ")[-1].split() == ["--yes", *advice], f"a script learns that --yes is not enough: {said}")
    team.undo(*advice, team.key)
    expect(load(team.top / "f") == "bad\n", "the advised option undoes the undo")


def a_person_skips_a_save_that_changed_nothing(team):
    team.begin("echo good >f")
    team.edit(f"{VIM} -c s/good/bad/ -c w -c wq f")
    _expect_refused(team, [team.key], "nothing was undone")
    typed(team[1], "undo", team.key, answer="y")
    expect(load(team.top / "f") == "good\n", "the typo is undone")


def a_key_that_was_put_back_and_then_revoked_stays_revoked(team):
    repairs = None, "echo ssh-rsa AAAA bert >>keys"
    for removal, repair in itertools.product(("rm keys", "sed -i /bert/d keys"), repairs):
        team.begin("printf 'ssh-rsa AAAA %s\\n' anna bert >keys")
        revisions = team.edit(removal)
        team.undo(team.edit("echo unrelated >>keys"))
        team.edit("[ ! -e keys ] || sed -i s/absent/x/ keys")
        team.edit(repair) if repair else team.undo(revisions)
        team.edit(removal, node=2)
        _expect_refused(team, [revisions], "keys was changed or removed later", " on n2 (revision")


def undoing_a_chmod_does_not_excuse_the_edits_after_it(team):
    team.begin("printf 'ssh-rsa AAAA %s\\n' anna bert >keys")
    removal, chmod = team.edit("sed -i /bert/d keys"), team.edit("chmod 444 keys")
    team.edit("echo ssh-rsa AAAA bert >>keys")
    team.edit("sed -i /bert/d keys")
    team.undo(chmod)
    _expect_refused(team, [removal], "keys was changed or removed later")


def a_person_can_undo_the_files_without_conflicts(team):
    for mistake, later, is_partial in (("echo bad >f", "echo later >f", True), ("echo 1 >new", "echo 2 >new", True),
                                       ("echo bad >sudoers", "echo later >sudoers", False),
                                       ("mv f new", "touch f", False),
                                       ("mkdir new; touch new/f", "echo 2 >new/f", False),
                                       ("chmod 700 sub; echo bad >sub/h", "echo secret >sub/h", False)):
        team.begin(f"{SMALL} sudoers")
        good = load(team.top / "g")
        revisions = team.edit(f"{mistake}; echo bad >g")
        team.edit(later, node=2)
        wanted = snapshot(team.top)
        _expect_refused(team, [revisions], "conflict: ")
        said = typed(team[1], "undo", revisions, answer="y" if is_partial else "", status=1)
        if is_partial:
            wanted["g"] = wanted["g"]._replace(content=good.encode())
        expect("conflict: " in said, said)
        team.expect_files(wanted, mistake)


def the_log_advises_a_command_for_the_listed_files(team):
    team.begin(SMALL)
    revisions = team.edit("echo revoked >f; echo bad >sub/h")
    advice = re.search("etcfs undo (.*)", typed(team[1], "log", f"{team.key}/sub"))[1]
    team.undo(*advice.replace("N-M", revisions).split())
    expect(load(team.top / "f") == "revoked\n" and load(team.top / "sub/h") != "bad\n", advice)


def the_cost_follows_the_edit(team):
    """Each new file needs guards, and a revision can have only 16,376 of them."""
    source = team.folder / "many"
    source.mkdir()
    sh("seq 9000 | xargs touch", cwd=source)
    team.begin(f"mkdir many a z; etcfs import --to $KEY/many {source}")

    def count_calls():
        return sh(f"strace -e trace=sendto {_undo_on(team[1])} {team.edit('touch a/f z/f')}").count("sendto(")
    calls = count_calls()
    expect(os.listdir(team.top / "a") == [] and len(os.listdir(team.top / "many")) == 9000, "only two files are gone")
    team.begin("mkdir a z")
    small = count_calls()
    expect(calls <= small + 3, f"{calls} calls beside nine pages of other files, and {small} without them")
    team.edit(f"etcfs import --to $KEY {source}")
    (team.folder / "one").mkdir()
    team.edit(f"touch {team.folder / 'one'}/f; etcfs apply --yes --delete --to $KEY {team.folder / 'one'}")
    team.undo_newest("--json", team.key)
    expect(len(os.listdir(team.top)) == 9002, "9,000 files come back in an existing directory")


def editors_files_and_leased_keys_are_left_alone(team):
    team.begin("echo good >f; echo open >.f.swp")
    for script in ("echo bad >f; rm .f.swp", "echo open >.g.swp", "touch .", "etcfs put --ttl 1h $KEY/leased 1"):
        team.edit(script)
    team.undo_newest(team.key)
    expect(load(team.top / "f") == "good\n" and sorted(os.listdir(team.top)) == [".g.swp", "f", "leased"], "only f")
    team.edit("sed -i s/absent/x/ f")
    _expect_refused(team, [team.key], "nothing was undone")


def it_shows_the_edit_and_asks(team):
    team.begin("echo good >f")
    team.edit("echo bad >f", node=2)
    node, revision = team[1], team.revision()
    expect("pass --yes" in node.etcfs("undo", team.key, status=1), "a script must agree explicitly")
    expect("-bad\n+good\n" in node.etcfs("undo", "--dry-run", team.key), "a dry run shows the diff")
    typed(node, "undo", team.key, answer="n", status=1)
    _expect_refused(team, ["--check", f"grep -q bad {team.top}/f", team.key], "the check")
    User(node).is_refused("etcfs", "undo", "--yes", team.key)
    expect(team.revision() == revision, "nothing has changed so far")
    said = typed(node, "undo", "-m", "Typo", "--check", f"grep -q good {team.top}/f", team.key, answer="y")
    expect(re.search(r"(?s)n2  root for uid.*-bad\n\+good\n.*\[y/N\]", said), said)
    expect(re.fullmatch(rf"Typo\nUndo edit \S*{revision} by root for uid \d+ on n2", team.edits()[0]["message"]), said)
    expect(json.loads(team.undo("--json", team.revision()))["changes"][0]["key"] == f"{team.key}/f",
           "JSON names the file")


def an_edit_needs_no_option_unless_a_file_has_its_name(team):
    team.begin(SMALL)
    start = snapshot(team.top)
    for directory in ("/", team.top):
        team[1].etcfs("undo", "--yes", team.edit("rm f g"), cwd=directory)
        team.expect_files(start, f"undo in {directory}")
    revisions = team.edit("rm f g")
    team.undo(revisions, f"{team.key}/f")
    team.edit(f"touch {revisions}")
    team[1].etcfs("undo", "--yes", revisions, cwd=team.top)
    expect(set(os.listdir(team.top)) == {"f", "sub"}, "the word means the file")
    said = team[1].etcfs("undo", "--yes", revisions, cwd=team.top, status=1)
    expect("your own undo" in said, "it does even after the file has been removed")
    _expect_refused(team, [team.key, team.key], "unexpected argument", status=2)


def the_question_points_to_the_callers_own_edit(team):
    team.begin(SMALL)
    team[1].etcfs("del", f"{team.key}/f")
    expect("yours" not in typed(team[1], "undo", team.key, answer="n", status=1), "it is the newest one")
    team.edit("rm sub/h")
    sh(f"rm {team[2].mount}{team.key}/g")
    for choice in ("", "1"):
        said = typed(team[1], "undo", team.key, choice=choice, answer="n", status=1)
        expect(re.search(r"(?s)1\) newest, 1 file.* n2 .*2\) yours, 1 file.* n1 .* on n2 \(1 file\)\? ", said), said)
    for choice in ("y", "\x04"):
        typed(team[1], "undo", team.key, choice=choice, status=1)
    advice = re.search("your own .* run: etcfs undo (.*)", typed(team[1], "undo", "--dry-run", team.key))
    expect(f"added {team.key}/f" in team.undo("--dry-run", *advice[1].split()), "a dry run names the command")
    said = typed(team[1], "undo", team.key, choice="2", answer="y")
    expect("undid edit" in said and set(snapshot(team.top)) == {".", "f", "sub"}, said)


def it_commits_only_if_the_files_are_as_shown(team):
    for mistake, late, status in (("echo bad >f", "echo late >f", 1), ("rm f", "echo late >f", 1),
                                  ("mkdir new", "touch new/late", 1), ("mv f new", "rm new", 1),
                                  ("chmod 700 sub", "echo secret >sub/late", 1), ("rm sub/h", "rmdir sub", 1),
                                  ("rm f; touch new", "mkdir f", 1), ("rm f; touch new", "echo late | tee g late", 0)):
        team.begin(SMALL)
        team.edit(mistake)
        typed(team[1], "undo", team.key, answer="y", status=status, meanwhile=lambda: team.edit(late, node=2))
        expect(team.edits()[0]["node"] == ("n2" if status else "n1"), f"{mistake}, and then {late}")
    expect(sorted(os.listdir(team.top)) == ["f", "g", "late", "sub"], "unrelated changes are no obstacle")


def other_questions_do_not_cover_later_changes_either(team):
    for command, late in itertools.product(("at", "from", "import", "apply"), ("echo revoked >g", "rm g")):
        team.begin("echo 1 | tee f g; cp -a . $HOME$KEY.copy; etcfs backup $HOME$KEY.backup")
        saved = f"{team.folder}{team.key}"
        words = {"at": ["restore", "--at", team.revision()], "from": ["restore", "--from", f"{saved}.backup"]}.get(
            command, [command, "--delete", f"{saved}.copy", "--to"])
        # A restore from a backup does not even send the files that were unchanged at first.
        team.edit("echo bad | tee f extra" + (" g" if command == "from" else ""), node=2)
        said = typed(team[1], *words, team.key, answer="y", status=1, meanwhile=lambda: team.edit(late, node=2))
        expect("/g in the meantime" in said and load(team.top / "f") == "bad\n", said)
        expect(command != "at" or re.search(r"undoes changes by root for uid \d+ on n2 \(revision \d+\)\n", said), said)


def mistaken_commands_get_advice(team):
    team.begin(SMALL)
    for word, meant in (("revert", "undo"), ("rollback", "undo"), ("history", "log")):
        expect(f"did you mean {meant}?" in team[1].etcfs(word, status=2), word)
    _expect_refused(team, [], "specify a PATH", status=2)
    for text in ("0", "-3", "3-", "5-4", "3..4", "x"):
        _expect_refused(team, [f"--edit={text}"], "invalid --edit", status=2)
    _expect_refused(team, ["3..4"], "with a hyphen", status=2)
    expect("etcfs diff" in team[1].etcfs("log", "3-4", status=3), "the log names the command for a range")
    _expect_refused(team, ["--edit", "9" * 30], "in the future")
    _expect_refused(team, ["/never"], "no edit of /never", status=3)
    whole = team.edit("sed -i 1d f g")
    for part in (*whole.split("-"), whole):
        said = team.undo("--dry-run", "--edit", part, status=None)
        expect((f"only a part of the edit {whole}" in said) == (part != whole), said)


def _random_edit(chance, files, number):
    """A script that changes up to three different files, or one directory."""
    directories = [name for name, file in sorted(files.items()) if file.content is None]
    names = [name for name, file in sorted(files.items()) if file.content is not None]
    if len(names) < 3 or len(directories) < 2:
        return f"mkdir d{number}; seq 20 | tee d{number}/a d{number}/b f{number}"
    if chance.random() < 0.25:
        name = chance.choice(directories[1:])
        return chance.choice([f"rm -r {name}", f"mv {name} d{number}", f"chown -R {number} {name}"])
    steps = []
    for at, name in enumerate(chance.sample(names, chance.randint(1, 3))):
        new = f"{chance.choice(directories)}/f{number}-{at}"
        steps.append(chance.choice([
            f"sed -i {chance.randint(1, 20)}s/$/-{number}/ {name}", f"echo {number} >>{name}", f"rm {name}",
            f"mv {name} {new}", f"seq 20 >{new}", f"chmod {files[name].mode & 0o777 ^ 0o44:o} {name}",
            f"chgrp {number} {name}", f"setfattr -n user.{chance.choice('ab')} -v v{number} {name}"]))
    return "; ".join(steps)


def _changed_parts(before, after):
    return {(name, part) for name, (old, new) in differences(before, after).items() for part in File._fields
            if not old or not new or getattr(old, part) != getattr(new, part)}


def random_edits_are_undone_exactly(team):
    """SEED=N and EDITS=N try others."""
    chance, history, outcomes = random.Random(os.environ.get("SEED", "1")), [], set()
    team.begin(":")
    for number in range(100, 100 + int(os.environ.get("EDITS", 30))):
        before = snapshot(team.top)
        script = _random_edit(chance, before, number)
        revisions, after = team.edit(script, node=chance.randint(1, 2)), snapshot(team.top)
        team.undo_newest(team.key)
        team.expect_files(before, script)
        team.undo("--edit", team.revision(), team.key)
        team.expect_files(after, script)
        history.append((revisions, _changed_parts(before, after)))
        if number % 2:
            revisions, parts = chance.choice(history[-6:-1])
            said = team.undo("--edit", revisions, status=None)
            outcomes.add(is_conflict := "conflict: " in said)
            changed = _changed_parts(after, snapshot(team.top))
            is_quiet = not re.search("etcfs: (?!warning: .* becomes readable by )", said)
            expect(not changed if is_conflict or "nothing was undone" in said else changed <= parts and is_quiet,
                   f"{changed}: {said}")
    expect(outcomes == {True, False}, "some older edits were undone, and some had conflicts")


def a_partly_compacted_edit_is_refused(team):
    team.begin(SMALL)
    revisions = team.edit("rm f g sub/h")
    team[1].etcfs("compact", "--yes", team.revision() - 1)
    for words in ([team.key], ["--edit", revisions], [f"{team.key}/sub"]):
        _expect_refused(team, words, "compacted")
    expect("(before: unknown)" in typed(team[1], "log", "-p", team.key), "the log names no revision to restore")


if __name__ == "__main__":
    run(Team(), four_mistakes_are_undone_and_later_edits_stay, only_what_the_edit_changed_is_reverted,
        attributes_links_and_plain_keys_come_back, a_conflict_changes_nothing, a_range_means_its_first_author,
        nothing_outside_the_path_changes, editors_files_and_leased_keys_are_left_alone, it_shows_the_edit_and_asks,
        an_edit_needs_no_option_unless_a_file_has_its_name, the_question_points_to_the_callers_own_edit,
        a_new_file_goes_without_leaving_its_temporary_file, a_link_is_not_silently_taken_for_its_target,
        a_key_that_was_put_back_and_then_revoked_stays_revoked, undoing_a_chmod_does_not_excuse_the_edits_after_it,
        an_undo_is_undone_only_with_a_range, a_person_skips_a_save_that_changed_nothing,
        a_person_can_undo_the_files_without_conflicts, the_log_advises_a_command_for_the_listed_files,
        it_commits_only_if_the_files_are_as_shown, other_questions_do_not_cover_later_changes_either,
        mistaken_commands_get_advice, random_edits_are_undone_exactly, a_partly_compacted_edit_is_refused,
        the_cost_follows_the_edit, needs=["vim.tiny", "setfacl", "setfattr", "strace"],
        essential=[four_mistakes_are_undone_and_later_edits_stay, it_shows_the_edit_and_asks])
