#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What etcfs notify says, and what it keeps to itself. Its clock runs fast here. test_notify_long.py has several
notifiers in real time, and tests/unit/cli/notify/ simulates their hours."""

import contextlib
import json
import re
import signal
import subprocess
import sys

from lib.faults import wait_finding
from lib.harness import BUILDDIR, expect, save, sh, spawn, until
from lib.revocations import findings
from lib.runner import Group, cases_in, run_groups
from lib.synced import Site
from sync.notifiers import MAIL_SECONDS, Notifiers

SPEED = 15


@contextlib.contextmanager
def _notifying(*words, files=":", **options):
    """A new cluster has no backup, so there is a first mail. `files` is a script that fills the mount before."""
    with Site(1) as site, Notifiers(*words, speed=SPEED, **options) as notifiers:
        sh(f"umask 022; {files}", cwd=site[1].mount)
        notifiers.start(site[1]).next("no_backup")
        yield site, notifiers


def _apply(site, name, text, message):
    (site.folder / "new").mkdir()
    save(site.folder / "new" / name, text)
    site[1].etcfs("apply", "--yes", "--message", message, "--to", "/app", site.folder / "new")


def _until_change(notifiers, last):
    """A slow machine can spread the changes over several mails."""
    said = ""
    while last not in said:
        said += notifiers.next("etcfs:")
    return said


def a_change_has_its_author_message_and_diff(_):
    with _notifying("/app", "/web", files="mkdir app; echo one >app/main") as (site, notifiers):
        site[1].etcfs("put", "/other", "unwatched\n")
        _apply(site, "main", "two\n", "the second try")
        site[1].etcfs("put", "/web/last", "")
        said = _until_change(notifiers, "/web/last")
        expect(re.search(r"by root on n1\n  \| the second try\n  changed /app/main\n(    .*\n){3}    -one\n    \+two\n",
                         said) and "/other" not in said, said)
        log = site[1].etcfs("log") + (site[1] / ".etcfs/log").read_text()
        expect("notify" not in log, f"the history has no bookkeeping: {log}")


def each_file_is_reported_once_with_all_its_authors(_):
    files = "mkdir app; cd app; for name in a b c back sed; do echo old-$name >$name; done; chmod 666 a"
    with _notifying("/app", "/app/a", files=files) as (site, notifiers):
        notifiers.kill(site[1])
        sh("""umask 022; setpriv --reuid nobody sh -c 'echo between >a'
              for name in a b c; do
                  touch .$name.swp 4913; rm 4913; mv $name $name~; echo new-$name >$name; rm $name~ .$name.swp
              done
              echo between >back; echo old-back >back; echo between >brief; rm brief; sed -i s/old/new/ sed
              touch .open.swp .open.swx .open.swpx; rm .open.swx .open.swpx
              ln -s root@n1.1:1 .#open; echo unsaved >'#open#'""", cwd=site[1] / "app")
        said = notifiers.start(site[1]).next("/app/sed changed", "by nobody on n1, root on n1\n  changed /app/a\n",
                                             "changed /app/back: same content", "created and deleted /app/brief",
                                             *(f"-old-{name}\n    +new-{name}\n" for name in ("a", "b", "c", "sed")))
        expect(said.count("/app/") == 6 and "between" not in said, said)


def old_content_that_was_protected_meanwhile_has_no_diff(_):
    with _notifying("/", files="mkdir -m 700 inner; echo secret | tee a b c") as (site, notifiers):
        notifiers.kill(site[1])
        sh("umask 022; chmod 600 a; rm a; mv b inner; mv c d; chmod 600 d; echo public | tee a b c", cwd=site[1].mount)
        said = notifiers.start(site[1]).next("changed", *(f"changed /{name}: private" for name in "abc"))
        expect("secret" not in said, said)


def old_content_that_was_deleted_or_moved_away_is_not_shown(_):
    with _notifying("/", files="echo secret | tee a b") as (site, notifiers):
        notifiers.kill(site[1])
        sh("umask 022; rm a; mv b c; mv c d; chmod 600 d; echo new-a >a; echo new-b >b", cwd=site[1].mount)
        said = notifiers.start(site[1]).next("changed", "+new-a", "+new-b")
        expect("secret" not in said, said)


def a_rejected_message_is_followed_by_a_short_one(_):
    with _notifying("/app", before='[ "$(stat -L -c %s /dev/stdin)" -le 2000 ] || exit 22') as (site, notifiers):
        site[1].etcfs("put", "/app/long", "allow all\n" * 300)
        notifiers.next("/app/long created", "created /app/long by root", "etcfs log", "STILL OPEN no_backup")
        site[1].etcfs("put", "/app/short", "one\n")
        notifiers.next("/app/short created", "+one")


def the_greeting_names_the_paths_and_is_sent_once(_):
    with _notifying("/app", "/motd", "/etc", "app", files="mkdir app; touch motd") as (site, notifiers):
        notifiers.kill(site[1])
        notifiers.start(site[1])
        site[1].etcfs("put", "/app/last", "")
        said = _until_change(notifiers, "/app/last")
        expect(len(notifiers.greetings) == 1 and "enabled" not in said, "a restart sends no greeting")
        expect("nothing matches /etc app, watching /app /motd." in notifiers.greetings[0].get_payload(), "it has paths")
        expect('notify_path_matches_nothing paths="/etc app"' in notifiers.log(site[1]), "the log has them too")


def a_command_that_cannot_send_is_found_before_the_first_problem(_):
    with Site(1) as site, Notifiers(speed=SPEED, before="[ -e installed ] || exit 127") as notifiers:
        site[1].etcfs("backup", site.folder / "backup")
        notifiers.start(site[1])
        wait_finding(site[1], "notify_failing", "n1")
        notifiers.kill(site[1])
        (site[1].folder / "installed").touch()
        notifiers.start(site[1]).next("notifications enabled on n1")


def private_contents_stay_private(_):
    with _notifying("/") as (site, notifiers):
        notifiers.kill(site[1])
        sh("""umask 077; echo secret1 >closed; echo secret2 >opened; chmod 644 opened; mkdir inner
              umask 022; mkdir -p inner/deep etcfs-users; echo secret3 >inner/deep/file; rm -r inner
              echo secret4 >late; chmod 600 late; echo secret5 >etcfs-users/anna:passwd; echo secret6 >shadow
              echo public >last""", cwd=site[1].mount)
        said = notifiers.start(site[1]).next("/last", "+public", "created /closed: private", "/inner/deep/file")
        expect("secret" not in said and "further" not in said, said)


def a_file_that_is_moved_to_or_from_a_private_directory_has_no_diff(_):
    with _notifying("/app") as (site, notifiers):
        notifiers.kill(site[1])
        sh("""umask 022; mkdir app; mkdir -m 700 inner; echo secret >inner/one; mv inner/one app; mv app/one inner/two
              echo public >app/old; mv app/old app/last""", cwd=site[1].mount)
        said = notifiers.start(site[1]).next("/app/", "created and deleted /app/one: private")
        expect("secret" not in said and re.search(r"created /app/last\n(    .*\n){3}    \+public", said), said)


def a_file_that_is_gone_has_no_diff(_):
    """Each of these secrets was public for a moment, under a name that no longer leads to it."""
    with _notifying("/") as (site, notifiers):
        for script in ("echo secret >new; chmod 600 new; mv new key; echo secret >old; chmod 600 old; rm old",
                       "mkdir -m 700 inner; echo secret >new; mv new inner/key; echo public >new",
                       "echo secret1 >edited; sed -i s/1/2/ edited; chmod 600 edited"):
            notifiers.kill(site[1])
            sh(f"umask 022; {script}; echo public >>last", cwd=site[1].mount)
            said = notifiers.start(site[1]).next("/last", "+public")
            expect("secret" not in said and "further" not in said, said)


def names_and_messages_stay_text(_):
    with _notifying("/app") as (site, notifiers):
        site[1].etcfs("put", "/app/first", "")
        name = "a\r\nBcc: eve@test\n\n~!touch x\n$(touch x)`touch x`'\"=?\x1b[2J"
        _apply(site, name, "~!touch x\n.\n\x1b[2J\r~!touch x", "why\n~!touch x\n.\nBcc: eve@test")
        said = _until_change(notifiers, r"created /app/a\x0d\nBcc")
        expect(re.fullmatch(r"etcfs: /app/a_[\w .,:/@+-]+", notifiers.mails[-1]["Subject"]), notifiers.mails[-1])
        expect(all(re.match("$|This is|STILL OPEN|Revision|  ", line) for line in said.splitlines()), said)
        expect("\x1b" not in said, said)
        expect(not (site[1].folder / "x").exists(), "no shell has seen the name")


def another_command_gets_the_same_messages(_):
    with Site(1) as site, Notifiers(speed=SPEED) as first, Notifiers(speed=SPEED) as second:
        first.start(site[1]).next("no_backup")
        first.kill(site[1])
        first.processes.clear()
        second.start(site[1]).next("no_backup")


def json_has_the_same(_):
    with _notifying("--json", "/app") as (site, notifiers):
        expect(json.loads(notifiers.mails[0].get_payload())["problems"][0]["name"] == "no_backup", notifiers.mails[0])
        site[1].etcfs("put", "/app/main", "one\n")
        greeting = json.loads(notifiers.greetings[0].get_payload())
        expect(greeting == {"subject": "etcfs: notifications enabled on n1, but nothing matches /app", "node": "n1",
                            "problems": [], "cleared": [], "changes": [], "omits_changes": False}, greeting)
        change, = json.loads(notifiers.next("/app/main created"))["changes"]
        expect(change["author"] == "root" and change["files"][0]["diff"].endswith("+one\n"), change)


def a_message_outlasts_a_command_that_fails_or_hangs(_):
    before = "[ ! -e hangs ] || { rm hangs; sleep 600; }; [ ! -e fails ] || { echo no route; exit 75; }"
    with _notifying("/app", before=before) as (site, notifiers):
        (site[1].folder / "fails").touch()
        site[1].etcfs("put", "/app/main", "one\n")
        until(lambda: re.search("status 75.*no route", notifiers.log(site[1])), MAIL_SECONDS, "the failure is logged")
        notifiers.kill(site[1])
        (site[1].folder / "fails").rename(site[1].folder / "hangs")
        notifiers.start(site[1]).next("/app/main created")
        expect("timed out" in notifiers.log(site[1]), "the command has been stopped")


def a_slow_command_is_not_overtaken(_):
    slow = "if [ -e ../slow ]; then echo >>../begun; sleep 3; fi"  # 45 s for the notifiers
    with Site(2) as site, Notifiers("/app", speed=SPEED, before=slow) as notifiers:
        site[1].etcfs("backup", site.folder / "backup")
        notifiers.start(*site).wait_greeted()
        (site.folder / "slow").touch()
        site[1].etcfs("put", "/app/main", "one\n")
        notifiers.next("/app/main created")
        expect((site.folder / "begun").read_text() == "\n", "only one member has run its command")


def a_command_that_keeps_failing_is_a_finding(_):
    with Site(2) as site, Notifiers(speed=SPEED, before="[ ! -e fails ] || exit 75") as notifiers:
        (site[1].folder / "fails").touch()
        notifiers.start(site[1])
        expect("journalctl -u etcfs-notify" in wait_finding(site[2], "notify_failing", "n1"), "it says what to do")
        notifiers.start(site[2]).next("notify_failing on n1", "no_backup")
        notifiers.kill(site[1])
        (site[1].folder / "fails").unlink()
        notifiers.start(site[1]).next("cleared: notify_failing on n1", "This is etcfs on n1")
        until(lambda: not findings(site[2], "notify_failing"), MAIL_SECONDS, "the finding has ended")


def a_dead_notifier_is_a_finding_but_a_stopped_one_is_not(_):
    with _notifying() as (site, notifiers):
        notifiers.kill(site[1])
        expect("has died" in wait_finding(site[1], "notify_failing", "n1"), "it says what to do")
        notifiers.start(site[1])
        until(lambda: not findings(site[1], "notify_failing"), MAIL_SECONDS, "the finding has ended")
        notifiers.kill(site[1], signal.SIGTERM)
        expect(not findings(site[1], "notify_failing"), "the administrator has stopped it")


def a_frozen_notifier_is_a_finding_that_another_member_sends(_):
    """Its clock is behind, so only a few seconds are left of the two minutes that a round may take."""
    with Site(2) as site, Notifiers(speed=SPEED) as notifiers:
        notifiers.start(site[1], behind_s=115).wait_greeted()
        notifiers.processes[site[1]].send_signal(signal.SIGSTOP)
        expect("hangs" in wait_finding(site[2], "notify_failing", "n1"), "it says what to do")
        notifiers.start(site[2]).next("notify_failing on n1", "no_backup", "This is etcfs on n2")
        notifiers.processes[site[1]].send_signal(signal.SIGCONT)
        until(lambda: not findings(site[2], "notify_failing"), MAIL_SECONDS, "the finding has ended")


def a_failed_check_is_sent_without_its_output(_):
    check = "--check 'echo >>$ROOT/checks; ! grep -r bad /etc/app'"
    with _notifying() as (site, notifiers), site.syncing(1, "mkdir app; echo good >app/main", check) as (machine,):
        save(site[1] / "app/main", "bad secret\n")
        said = notifiers.next("check_failed /etc/app on n1", "/etc/app/main is on hold on n1")
        expect("secret" not in said and "grep" not in said, said)
        save(site[1] / "app/main", "better\n")
        machine.wait_for("app/main", "better\n")
        notifiers.next("cleared: check_failed /etc/app on n1")


def a_standby_is_no_news(_):
    """Its test fails, as that of a stopped service does. The other path makes the notifier look at all paths."""
    options = "--test 'test ! -e $ROOT/off' --test-timeout 1s --stopped-if 'test -e $ROOT/off' --reload 'exit 0'"
    with _notifying() as (site, notifiers), site.syncing(1, "mkdir app; echo 1 >app/main", options) as (machine,):
        notifiers.kill(site[1])
        machine.sh("echo good >web; etcfs sync add --yes /etc/web --check '! grep bad /etc/web'")
        machine.settle().sh("touch $ROOT/off")
        save(site[1] / "app/main", "2\n")
        machine.wait_cause("/etc/app", "standby")
        save(site[1] / "web", "bad\n")
        wait_finding(site[1], "check_failed", "n1")
        said = notifiers.start(site[1]).next("check_failed /etc/web on n1")
        expect("/etc/app" not in said, said)


def the_check_of_a_service_is_not_quoted(_):
    """The watched files are public, but the check also reads a private one."""
    files = "mkdir web private; echo good >web/conf; echo typo-secret >private/conf; chmod 700 private"
    with _notifying(files=files) as (site, notifiers), contextlib.ExitStack() as stack:
        watch = spawn([BUILDDIR / "etcfs", "--data-dir", site[1].data, "watch", "--exec", "true",
                       "--check", f"! grep -r typo {site[1].mount}", "/web"], subprocess.DEVNULL)
        stack.callback(watch.wait)
        stack.callback(watch.terminate)
        said = _until_change(notifiers, "rollout /web")
        expect("typo-secret" not in said, said)
        expect("typo-secret" in site[1].etcfs("rollout", "/web", status=1), "root still sees the output")


if __name__ == "__main__":
    run_groups(Group(contextlib.nullcontext(), *cases_in(sys.modules[__name__])), needs=["curl", "unshare"],
               essential=[a_change_has_its_author_message_and_diff, a_failed_check_is_sent_without_its_output])
