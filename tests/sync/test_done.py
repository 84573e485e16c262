#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A machine is `done` only if it has looked. tests/package/test_refusals_long.py has the cases with real services."""

import contextlib
import json
import sys
import time

from lib.harness import expect, save, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

APP = "mkdir app; echo good >app/main; echo good >app/other"
# $ROOT/units/UNIT has the properties, and the first value of each counts.
SYSTEMCTL = """#!/bin/sh
cd "$ROOT/units"; for unit; do :; done
case $1 in
show) [ "$2" != -P ] || exec echo loaded
    cat "$unit"; echo LoadState=loaded; echo ActiveState=active ;;
is-failed) grep -qs ActiveState=failed "$unit" ;;
reset-failed) ;;
*) echo "$1 $unit" >>../jobs ;;
esac
"""


def _set_unit(machine, unit, *lines):
    save(machine.root / "units" / f"{unit}.new", "".join(f"{line}\n" for line in lines))
    (machine.root / "units" / f"{unit}.new").rename(machine.root / "units" / unit)


@contextlib.contextmanager
def _with_units(site, **units):
    with site.machines(1) as (a,):
        save(a.root / "bin/systemctl", SYSTEMCTL)
        a.sh(f"{APP}; chmod +x $ROOT/bin/systemctl; mkdir $ROOT/units; touch $ROOT/jobs")
        for unit, lines in units.items():
            _set_unit(a, unit, *lines)
        yield a


def _row(machine, key="/app"):
    rows = json.loads(machine.sh(f"etcfs rollout --json --timeout 1s {key} 2>/dev/null", status=None))["rows"]
    return next(row for row in rows if row["member"] == machine.node.name)


def _wait_cause(machine, cause):
    return until(lambda: (row := _row(machine))["cause"] == cause and row, ARRIVAL_SECONDS, f"it reports {cause}")


def _count(machine, name):
    return len((machine.root / name).read_text().splitlines())


def a_question_runs_the_check_once_and_repeats_a_failure(site):
    """The check fails once for each line in $ROOT/failures."""
    check = "echo >>$ROOT/checks; ! grep . $ROOT/failures || { sed -i 1d $ROOT/failures; false; }"
    with site.syncing(1, f"{APP}; touch $ROOT/failures", f"--check '{check}' --reload 'echo >>$ROOT/reloads'") as (a,):
        a.settle().sh(": >$ROOT/checks; : >$ROOT/reloads")
        save(site[1] / "app/main", "better\n")
        a.sh("etcfs rollout --wait /app")
        expect(_count(a, "checks") <= 2 and _count(a, "reloads") == 1, "a change costs at most one more check")
        a.sh(": >$ROOT/checks; echo flaky >$ROOT/failures; etcfs rollout --wait /app")
        expect(_count(a, "checks") == 2, "one failure does not count")
        said = a.sh("yes 'no certificate' | head -n 1000 >$ROOT/failures; etcfs rollout --wait /app", status=1)
        expect("check_failed" in said and "do not pass" in said and "no certificate" in said, said)
        before = _count(a, "checks")
        a.sh("touch app")
        until(lambda: _count(a, "checks") >= before + 2, ARRIVAL_SECONDS, "a round without a question looks again")
        until(lambda: "check_failed" in site[1].etcfs("health", status=None), ARRIVAL_SECONDS, "it stays reported")
        a.sh(": >$ROOT/failures; etcfs rollout --wait /app")
        expect(_count(a, "reloads") == 1, "looking never reloads")


def a_path_looks_again_if_another_one_changes_during_the_question(site):
    """The certificate's path is kept in its own check until the other path has answered."""
    gate = "while test -e $ROOT/gate; do sleep 0.05; done"
    with site.syncing(1, "mkdir tls; touch tls/key tls/other", f"--check '{gate}'", path="/etc/tls") as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app --check 'ls /etc/tls/key && rm -f $ROOT/gate'")
        a.settle().settle("/etc/tls").sh("touch $ROOT/gate")
        (site[1] / "tls/key").unlink()
        said = a.sh("etcfs rollout --wait /", status=1)
        expect("/etc/app: the installed files do not pass" in said, said)


def a_hold_of_another_file_hides_no_failure(site):
    with _with_units(site, app=[]) as a:
        a.sync("add /etc/app --reload app --check 'test ! -e $ROOT/broken'")
        a.sync("add /etc/app --receive-only")
        a.serve().sh("echo notes >app/README")
        a.wait_cause("/etc/app/README", "receive-only")
        a.sh("etcfs rollout --wait /app/main; : >$ROOT/jobs")
        _set_unit(a, "app", "ActiveState=failed", "Result=signal")
        expect("app has failed" in a.sh("etcfs rollout --wait /app/main", status=1), "the unit is named")
        _set_unit(a, "app")
        said = a.sh("touch $ROOT/broken; etcfs rollout --wait /app/main", status=1)
        expect("do not pass" in said and _count(a, "jobs") == 0, said)


def a_unit_must_be_alive_and_have_loaded_the_files(site):
    with _with_units(site, app=[], db=["ActiveState=failed"]) as a:
        earlier = time.monotonic_ns() // 1000
        a.sync("add /etc/app --reload app")
        a.serve()
        for lines, text in (([f"StateChangeTimestampMonotonic={earlier}"], "app has not loaded them"),
                            (["ActiveState=inactive", "Requires=db"], "a unit that it requires has failed")):
            _set_unit(a, "app", *lines)
            expect(text in (said := a.sh("etcfs rollout --wait /app", status=1)), said)
        _set_unit(a, "app", "ActiveState=activating")
        _wait_cause(a, "awaits-unit")
        for lines in ["ActiveState=inactive"], [f"StateChangeTimestampMonotonic={time.monotonic_ns() // 1000}"]:
            _set_unit(a, "app", *lines)
            a.sh("etcfs rollout --wait /app")
        expect(_count(a, "jobs") == 1, "looking never reloads")


def a_wrapper_stands_for_its_parts(site):
    """None of the wrapper's jobs reaches a part here, as with a reload and PartOf=."""
    wrapper = ["SubState=exited", "ConsistsOf=on.service off.service inner.target a.timer"]
    units = {"app": wrapper, "on.service": [], "off.service": ["ActiveState=inactive"],
             "inner.target": ["ActiveState=inactive", "ConsistsOf=deep.service"], "deep.service": []}
    with _with_units(site, **units) as a:
        jobs = a.sh("etcfs sync add /etc/app --reload app >/dev/null 2>&1; cut -d' ' -f2 $ROOT/jobs").split()
        expect(jobs == ["app", "on.service", "deep.service"], f"each part that runs gets the files: {jobs}")
        _set_unit(a, "deep.service", "ActiveState=activating", "SubState=auto-restart", "Result=exit-code")
        expect("deep.service keeps failing" in (said := a.serve().sh("etcfs rollout --wait /app", status=1)), said)


def a_unit_that_starts_after_a_suspend_is_not_stuck(site):
    with _with_units(site, app=[]) as a:
        a.sync("add /etc/app --reload app")
        _set_unit(a, "app", "ActiveState=activating", f"StateChangeTimestampMonotonic={time.monotonic_ns() // 1000}")
        a.serve("unshare", "--time", "--boottime", "600")
        save(site[1] / "app/main", "better\n")
        a.wait_for("app/main", "better\n")
        _wait_cause(a, "awaits-unit")


def a_port_that_ssh_socket_ignores_is_not_done(site):
    socket = ["Listen=[::]:2200 (Stream)"]
    with _with_units(site, **{"app": ["TriggeredBy=ssh.socket"], "ssh.socket": socket}) as a:
        save(a.root / "bin/sshd", "#!/bin/sh\necho listenaddress [::]:$(cat $ROOT/port)\n")
        a.sh("chmod +x $ROOT/bin/sshd; etcfs sync add /etc/app --reload app")
        a.serve().sh("for port in 22 2200; do echo $port >$ROOT/port; etcfs rollout --wait /app; done")
        said = a.sh("echo 220 >$ROOT/port; etcfs rollout --wait /app", status=1)
        expect("sshd does not use port 220, because ssh.socket" in said, said)


def a_withdrawn_edit_is_reloaded(site):
    """First the administrator has loaded the edit, and then sync has, together with another change."""
    load = "cat /etc/app/* >$ROOT/live"
    with site.syncing(1, APP, f"--reload '{load}'") as (a,):
        a.sh("etcfs sync pause /etc/app; echo debug >app/main")
        _wait_cause(a, "paused")
        a.sh(f"{load}; echo good >app/main; etcfs sync resume /etc/app; etcfs rollout --wait /app")
        expect("debug" not in a.sh("cat $ROOT/live"), "the experiment has ended")
        a.sh("etcfs sync add /etc/app --receive-only; echo debug >app/extra")
        a.wait_cause("/etc/app/extra", "receive-only")
        save(site[1] / "app/main", "better\n")
        a.sh("etcfs rollout --wait /app/main; grep debug $ROOT/live; rm app/extra; etcfs rollout --wait /app")
        expect(a.sh("cat $ROOT/live") == "better\ngood\n", "the held file is no longer in force")


def an_edit_that_no_round_has_seen_is_reloaded_but_a_touch_is_not(site):
    with _with_units(site, app=[]) as a:
        a.sync("add /etc/app --reload app")
        a.serve().settle().sh("touch app/main app; etcfs rollout --wait /app")
        a.kill()
        a.serve().settle().sh("etcfs sync pause /etc/app; etcfs sync resume /etc/app; etcfs rollout --wait /app")
        expect(_count(a, "jobs") == 1, "nothing has been reloaded since the first sync")
        with a.stopped():
            a.sh("echo debug >app/main")
            _set_unit(a, "app", f"StateChangeTimestampMonotonic={time.monotonic_ns() // 1000}")
            a.sh("echo good >app/main")
        until(lambda: _count(a, "jobs") == 2, ARRIVAL_SECONDS, "the unit may have loaded the edit")
        _set_unit(a, "app")
        with a.settle().stopped():
            a.sh("etcfs sync pause /etc/app; echo debug >app/main; echo good >app/main; etcfs sync resume /etc/app")
        expect(_count(a.settle(), "jobs") == 3, "an experiment during a pause")
        a.kill()
        a.sh("echo debug >app/extra; rm app/extra")
        expect(_count(a.serve().settle(), "jobs") == 4, "and one while sync is stopped")


def a_temporary_file_of_the_service_causes_no_endless_reloads(site):
    """After each reload, the service keeps a file until sync has seen it."""
    with site.machines(1) as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app; "
             "etcfs sync add /etc/app --receive-only --reload 'echo >>$ROOT/reloads; touch /etc/app/lock'")
        a.serve()
        save(site[1] / "app/main", "better\n")
        a.wait_for("app/main", "better\n")
        for _ in range(10):
            if a.settle().text("app/lock") is None:
                break
            a.settle().sh("rm app/lock")
        expect(_count(a, "reloads") <= 5, f"the reloads have ended after {_count(a, 'reloads')}")


def a_test_does_not_hide_a_file_that_cannot_be_installed(site):
    with site.syncing(1, APP, "--test true") as (a,):
        a.sh(f"cp app/main $ROOT/main; nsenter -m -t {a.server.pid} mount --bind $ROOT/main /etc/app/main")
        save(site[1] / "app/main", "better\n")
        expect("mount point" in (said := a.sh("etcfs rollout --wait --timeout 20s /app", status=1)), said)
        expect(" held" in said and "sync_tested" not in a.log.read_text(), said)


def an_edit_during_a_failed_test_does_not_hold_the_correction(site):
    reload = "! grep typo /etc/app/main || { echo edit >>/etc/app/main; false; }"
    with site.syncing(1, APP, f"--reload '{reload}' --test true") as (a,):
        save(site[1] / "app/main", "typo\n")
        a.wait_cause("/etc/app/main", "change-failed-test")
        save(site[1] / "app/main", "better\n")
        a.wait_for("app/main", "better\n")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]))
