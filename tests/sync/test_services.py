#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Checks and reloads do not break services. tests/package/test_sync_failures_long.py uses the real systemd."""

import sys

from lib.harness import expect, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

# A unit that systemd starts only once between two reset-failed, and that crashes while $ROOT/crashes exists.
SYSTEMCTL = """#!/bin/sh
cd "$ROOT"; echo "$1" >>calls
case $* in
*"-P LoadState"*) echo loaded ;;
show*) [ -e failed ] && echo ActiveState=failed || echo ActiveState=active ;;
reset-failed*) rm -f started failed ;;
*restart\\ *) [ ! -e started ] && touch started && { [ ! -e crashes ] || touch failed; } ;;
esac
"""
# A unit that exits with status 0 when it is reloaded.
EXITING = """#!/bin/sh
cd "$ROOT"
case $* in
*"-P LoadState"*) echo loaded ;;
show*) read -r state <state; printf '%s\\n' LoadState=loaded "ActiveState=$state" "TriggeredBy=$TRIGGER" ;;
restart* | reload-or-restart*) echo active >state ;;
*reload*) echo inactive >state ;;
esac
"""
UNIT = "systemd/system/app.service"


def _install_systemctl(machine, script=SYSTEMCTL):
    (machine.root / "bin/systemctl").write_text(script)
    machine.sh("chmod +x $ROOT/bin/systemctl; touch $ROOT/started; mkdir -p systemd/system")


def a_unit_file_is_read_again_before_its_unit_restarts(site):
    with site.machines(1) as (a,):
        _install_systemctl(a)
        for number, (options, wanted) in enumerate((("", []), ("--reload app", ["try-reload-or-restart"]),
                                                    ("--reload 'systemctl restart app'", ["restart"]))):
            a.sh(f"echo {number} >{UNIT}; : >$ROOT/calls; etcfs sync add /etc/{UNIT} {options}")
            calls = a.sh("grep -E 'reload|restart' $ROOT/calls", status=None).split()
            expect(calls == ["daemon-reload", *wanted], f"{options}: {calls}")


def a_unit_that_crashes_after_its_reload_is_a_failure(site):
    with site.machines(1) as (a,):
        _install_systemctl(a)
        said = a.sh("echo 1 >app; touch $ROOT/crashes; etcfs sync add /etc/app --reload app", status=1)
        expect("journalctl -u app" in said, said)


def a_failed_reload_does_not_repeat_the_jobs_of_the_others(site):
    """But once it succeeds, the later ones may have new input."""
    with site.machines(1) as (a,):
        _install_systemctl(a)
        a.sh("echo 1 >app; etcfs sync add /etc/app --reload 'systemctl restart early' "
             "--reload 'echo command >>$ROOT/calls; test -e $ROOT/works' --reload late", status=1)
        a.serve()
        until(lambda: a.sh("cat $ROOT/calls").count("command") >= 2, ARRIVAL_SECONDS, "it is repeated")
        a.sh("touch $ROOT/works")
        until(lambda: "done" in a.sh("etcfs rollout /app", status=None), ARRIVAL_SECONDS, "it succeeds")
        calls = a.sh("grep restart $ROOT/calls").split()
        expect(calls == ["restart", "try-reload-or-restart", "try-reload-or-restart"], calls)


def a_unit_that_fails_later_is_not_done(site):
    with site.machines(1) as (a,):
        _install_systemctl(a)
        a.sh("echo 1 >app; etcfs sync add /etc/app --reload app --stopped-if 'test -e $ROOT/standby'")
        a.serve().sh("etcfs rollout --wait /app; touch $ROOT/failed")
        said = a.sh("etcfs rollout --wait /app", status=1)
        expect("app has failed" in said and "systemctl restart app" in said, said)
        a.sh(": >$ROOT/calls; touch app")
        until(lambda: a.sh("grep show $ROOT/calls", status=None), ARRIVAL_SECONDS, "the next round looks at it again")
        until(lambda: "reload_failed" in site[1].etcfs("health", status=None), ARRIVAL_SECONDS, "it stays reported")
        a.sh("touch $ROOT/standby; etcfs rollout --wait /app; rm $ROOT/standby $ROOT/failed; etcfs rollout --wait /app")


def a_running_unit_that_exits_at_its_reload_is_a_failure(site):
    for reload, trigger in (("app", ""), ("systemctl reload app", "app.path"), ("app", "app.socket")):
        with site.machines(1) as (a,):
            _install_systemctl(a, EXITING)
            said = a.sh(f"echo 1 >app; echo active >$ROOT/state; TRIGGER={trigger} etcfs sync add /etc/app "
                        f"--reload '{reload}'", status=0 if "socket" in trigger else 1)
            expect(("app exited after its reload" in said) != ("socket" in trigger), said)


def no_unit_is_started_on_a_declared_standby(site):
    with site.machines(1) as (a,):
        _install_systemctl(a, EXITING)
        for number, (state, reload) in enumerate((("failed", "app"), ("failed", "systemctl restart app"),
                                                  ("inactive", "systemctl restart app"),
                                                  ("inactive", "systemctl reload-or-restart app"))):
            said = a.sh(f"echo {number} >app; echo {state} >$ROOT/state; "
                        f"etcfs sync add /etc/app --reload '{reload}' --stopped-if true; cat $ROOT/state")
            expect(said.split()[-1] == state, f"{reload} leaves the unit {state}:\n{said}")


def a_failed_unit_is_not_started_on_an_edit_that_the_check_has_refused(site):
    add = "etcfs sync add /etc/app --check '! grep typo /etc/app/conf && grep -x active $ROOT/state' --reload app"
    with site.machines(1) as (a,):
        _install_systemctl(a, EXITING.replace("*reload*) echo inactive >state", "*reload*) test ! -e refuses"))
        a.sh(f"mkdir app; echo good >app/conf; echo active >$ROOT/state; touch $ROOT/refuses; {add}", status=1)
        a.sh(f"echo failed >$ROOT/state; rm $ROOT/refuses; echo typo >app/conf; {add}", status=1)
        a.sh(f"grep -x failed $ROOT/state; echo good >app/conf; {add}; grep -x active $ROOT/state")


def sudoers_must_have_an_owner_and_a_mode_that_sudo_accepts(site):
    with site.machines(1) as (a,):
        a.sh("mkdir sudoers.d; echo '@includedir /etc/sudoers.d' >sudoers; cd sudoers.d; touch a b c d e.off own; "
             "chmod 664 a; chgrp adm b; chown redis e.off own")
        add = "add --yes /etc/sudoers.d --except own"
        a.sync(add)
        a.sh("cd sudoers.d; chgrp adm a; chmod o+w b; chown redis c; echo 'typo(' >d")
        said = a.sync(add, status=1)
        for error in ("d/a because it is writable by gid 4", "d/b because it is world", "d/c because it is owned",
                  "syntax error"):
            expect(error in said, f"{error} is listed:\n{said}")
        a.sh("rm sudoers.d/[a-d]; chown redis sudoers")
        expect("chown 0 /etc/sudoers" in a.sync("add --yes /etc/sudoers", status=1), "the main file is checked")
        a.sh("chown redis sudoers.d")
        expect("chown 0 /etc/sudoers.d" in a.sync(add, status=1), "the directory is checked")


def a_check_sees_the_mounts_beside_the_new_files(site):
    mounts = ("mount -t tmpfs t 'app/own dir'; mkdir 'app/own dir/deep'; mount -t tmpfs t 'app/own dir/deep'; "
              "echo mounted | tee $ROOT/file >'app/own dir/deep/key'; mount --bind $ROOT/file app/own.key")
    with site.machines(1) as (a,):
        a.sh("mkdir -p 'app/own dir'; touch app/own.key app/main; etcfs sync add /etc/app --except 'own*'")
        save(site[1] / "app/main", "new\n")
        a.sh(f"{mounts}; etcfs sync add /etc/app --except 'own*' "
             "--check 'grep mounted /etc/app/*/deep/key && grep mounted /etc/app/own.key'")
        expect(a.text("app/main") == "new\n", "the change is applied")


def a_check_sees_the_changes_of_several_paths(site):
    with site.machines(1) as (a,):
        a.sh("mkdir app; touch app/main zone; etcfs sync add /etc/app /etc/zone")
        a.sh("mkdir -p $ROOT/new/app; echo new | tee $ROOT/new/zone >$ROOT/new/app/main; "
             "etcfs apply --to / --check 'grep new /etc/app/main && grep new /etc/zone' $ROOT/new")


def only_the_end_of_a_long_output_is_kept(site):
    with site.machines(1) as (a,):
        said = a.sh("echo 1 >app; etcfs sync add /etc/app "
                    "--reload 'seq 500000; echo blocks=$(stat -Lc %b /proc/$$/fd/2).; false'", status=1)
        expect("| 500000\n  | blocks=0." in said and "checksum" in said and len(said) < 10000, said[-500:])


def a_daemon_of_a_reload_outlives_etcfs_and_can_write(site):
    daemon = "(timeout 60 cat $ROOT/go && seq 100000 && touch $ROOT/alive) &"
    for end in ("true", "kill -KILL $PPID"):
        with site.machines(1) as (a,):
            a.sh(f"echo 1 >app; mkfifo $ROOT/go; etcfs sync add /etc/app --reload '{daemon} {end}'", status=None)
            a.sync("add --yes /etc/app")  # The daemon has inherited no lock.
            sh(f"echo >{a.root}/go")
            until((a.root / "alive").exists, ARRIVAL_SECONDS, f"the daemon has written its output after {end}")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["visudo"])
