#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs log groups the system calls of real tools into edits."""

import json
import pwd
import re

from edits import VIM, Team
from lib.harness import expect, load, save
from lib.runner import run
from lib.users import User
from terminal import typed


def one_save_is_one_edit(team):
    team.expect_save_is_one_edit(f"{VIM} -c %s/OLD/NEW/ -c wq f")
    team.expect_save_is_one_edit("sed -i s/OLD/NEW/ f")


def other_ways_to_save_are_one_edit_too(team):
    team.expect_save_is_one_edit(f"{VIM} -c 'set backupcopy=yes' -c %s/OLD/NEW/ -c wq f")
    team.expect_save_is_one_edit("sed -i.bak s/OLD/NEW/ f", leftovers="f.bak")
    for command in ("cp ~/new f", "install -m 644 ~/new f", "rsync -I ~/new f", "cp ~/new f.tmp; mv f.tmp f",
                    "dd if=$HOME/new of=f bs=50 oflag=sync"):
        team.expect_save_is_one_edit(f"sed s/OLD/NEW/ f >~/new; {command}")


def one_run_of_a_tool_is_one_edit(team):
    commit = "git add .; git -c user.name=a -c user.email=a@example.org commit -qm"
    team.begin(f"mkdir sub; echo 1 | tee a b sub/c; git init -q --template=; {commit} one; "
               f"echo 2 | tee a b sub/c; {commit} two; mkdir ~/source; echo 333 | tee ~/source/a ~/source/b")
    for script in ("git checkout -q HEAD~", "rsync -r ~/source/ .", "sed -i s/./x/ a b sub/c", "chown -R 5 sub",
                   "rm -r sub"):
        revisions, newest = team.edit(script), team.edits()[0]
        expect(f"{newest['first_revision']}-{newest['last_revision']}" == revisions, f"{script}: {newest}")


def a_terminal_and_a_pipe_get_the_same_edits(team):
    team.begin("mkdir sub; echo 1 | tee a b c sub/d")
    revisions = team.edit("sed -i s/1/2/ a; chmod 600 b; chown 5:54321 b; rm c; mv sub moved; echo stays >.e.swp")
    heading, *files, advice, _ = typed(team[1], "log", "-n", 1, team.key).replace(team.key, "").splitlines()
    before = int(revisions.split("-")[0]) - 1
    expect(re.fullmatch(rf"{revisions}  \S+Z  n1  root for uid \d+   \(before: {before}\)", heading), heading)
    expect(files == ["  added    /.e.swp", "  changed  /a",
                     "  attrs    /b  mode 0644 -> 0600  owner root:root -> games:54321",
                     "  removed  /c", "  renamed  /sub/ -> /moved/", "  (1 temporary or unchanged file)"], files)
    expect("etcfs undo" in advice and "etcfs undo" not in team[1].etcfs("log", "--edits"), "only people get advice")
    piped = team[1].etcfs("log", "-n", 1, team.key).replace(team.key, "")
    expect(piped.splitlines()[:len(files) + 1] == [heading, *files], piped)
    expect("  delete  " in typed(team[1], "log", "--revisions", team.key), "a terminal can have the revisions")
    expect(not re.search('"(before|after|operation)"', typed(team[1], "log", "--json", team.key)), "JSON is as before")
    team[1].etcfs("log", "--edits", "--revisions", status=2)


def changes_that_leave_nothing_are_counted(team):
    team.begin("echo 1 >a")
    for script in ("echo rule >brief; rm brief", "echo 1 >.a.swp", "echo 2 >.a.swp", "rm .a.swp"):
        team.edit(script)
    lines = typed(team[1], "log", "-n", 1, team.key).splitlines()
    expect(re.match(r"\(\d revisions of editors' swap", lines[0]) and "(1 temporary or unch" in lines[2], lines)


def a_command_is_an_edit_by_itself(team):
    team.begin("echo 1 >a; etcfs put $KEY/a 2; etcfs together -m why . sh -c 'echo 1 | tee b c'; chmod 600 a")
    expect(team.listed()[:4] == ["attributes a", "added b, added c", "changed a", "added a"], team.listed())
    expect("\n  | why\n" in typed(team[1], "log", team.key), "the message is shown")


def the_printed_time_selects_that_version(team):
    team.begin(":")
    for number in range(5):
        save(team.top / "a", f"{number}\n")
    for view in ("--edits", "--revisions"):
        times = re.findall(r"\S+T\S+Z", typed(team[1], "log", view, f"{team.key}/a"))
        found = [load(team[1] / f".etcfs/at/{time}{team.key}/a") for time in times]
        expect(found == [f"{number}\n" for number in range(4, -1, -1)], f"{times} select {found}")


def the_limit_does_not_change_the_edits(team):
    team.begin("etcfs together . touch $(seq 150)")
    for number in range(60):
        save(team[1 + number % 3 % 2] / f"{team.key[1:]}/f{number % 3}", str(number))
    whole = team.edits("", "-n", 1000)
    expect(all(team.edits("", "-n", limit) == whole[:limit] for limit in (1, 2, 5, 11)), "a short log is a prefix")
    revisions = team[1].etcfs("log", "--json", "-n", 1000, team.key).count("\n")
    expect(sum(edit["revisions"] for edit in whole) == revisions, "each revision is in exactly one edit")
    expect(any(len(edit["files"]) == 150 for edit in whole), "JSON has all files of a large edit")
    expect("and 50 more" in typed(team[1], "log", "-n", 1000, team.key), "a terminal gets their number")
    expect(team.edits() == whole and len(whole) > 20, "a pipe gets all edits")
    expect(typed(team[1], "log", team.key).count("(before: ") == 20, "a terminal gets the last 20")


def the_filters_select_by_time_revision_and_author(team):
    team.begin("chmod 777 .")
    user = User(team[1])
    for number in range(9):
        words = "put", f"{team.key}/f{number}", "text"
        if number % 3 == 0:
            user.does("etcfs", *words)
        else:
            team[1].etcfs(*words)

    def listed(*words):
        return "".join(re.findall(r"/f(\d)", team[1].etcfs("log", *words, team.key)))

    changes = [json.loads(team[1].etcfs("log", "--json", "-n", 1, f"{team.key}/f{number}")) for number in (2, 7)]
    for field in ("revision", "time"):
        since, until = (change[field] for change in changes)
        expect((found := listed("--since", since, "--until", until)) == "765432", f"by {field}: {found}")
        expect(set(listed("--revisions", "--since", since, "--until", until)) == set(found), f"revisions by {field}")
    expect(listed("--since", "1 hour ago") == "876543210", "a time before the history selects everything")
    expect("only goes back" not in team[1].etcfs("log", "--since", "-1h", team.key), "and nothing has been erased")
    expect(listed("--author", "^gam") == "630" and listed("--author", "games", "-n", 2) == "63", "by author")
    expect(listed("--author", pwd.getpwnam("games").pw_uid) == "630", "by the uid that --revisions shows")
    expect("no such changes" in team[1].etcfs("log", "--author", "absent", team.key, status=3), "nothing matches")
    expect("--author" in team[1].etcfs("log", "--author", "[", status=2), "the pattern is refused")


def a_user_sees_nothing_private(team):
    team.begin("mkdir -m 700 closed; echo open >closed/secret-name; umask 77; echo secret >a")
    team.edit("mv closed/secret-name b; echo public >new; mv new a")
    team.edit("sed -i s/open/changed/ b")
    user = User(team[1])
    for option in ("--json", "-p"):
        said = user.does("etcfs", "log", "--edits", option, team.key)
        expect("secret" not in said and f"{team.key}/a" in said and f"{team.key}/b" in said, said)


if __name__ == "__main__":
    run(Team(), one_save_is_one_edit, other_ways_to_save_are_one_edit_too, one_run_of_a_tool_is_one_edit,
        a_terminal_and_a_pipe_get_the_same_edits, changes_that_leave_nothing_are_counted,
        a_command_is_an_edit_by_itself, the_printed_time_selects_that_version, the_limit_does_not_change_the_edits,
        the_filters_select_by_time_revision_and_author, a_user_sees_nothing_private, needs=["vim.tiny", "git", "rsync"],
        essential=[one_save_is_one_edit, a_terminal_and_a_pipe_get_the_same_edits])
