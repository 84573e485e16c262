#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Machines that are not ready for a change: slow, booting, or stopped on purpose. The "service" is the file
$ROOT/live, which the reload writes."""

import contextlib
import json
import subprocess
import sys
import time

from lib.harness import expect, save, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site
from lib.users import logged_in

APP = "mkdir app; echo good >app/main"
RELOAD = "cp /etc/app/main $ROOT/live; ! grep fatal $ROOT/live"
TEST = "--test '! grep bad $ROOT/live && test ! -e $ROOT/down'"
OPTIONS = f"--reload '{RELOAD}' {TEST}"
# A service without a unit, whose crash causes a failover.
RUNNING = "test ! -e $ROOT/down"
DECLARED = ("--reload 'cp /etc/app/main $ROOT/generated; ! grep deadly /etc/app/main || "
            f"touch $ROOT/down $ROOT/standby; {RUNNING}' --stopped-if 'test -e $ROOT/standby'")
# Each file in $ROOT/unit is a property of the only unit.
SYSTEMCTL = """#!/bin/sh
case "$1 $2" in
"show -P") cat "$ROOT/unit/$3" 2>/dev/null || echo ;;
"show -p") cd "$ROOT/unit" && for name in *; do read -r value <"$name"; echo "$name=$value"; done ;;
is-failed*) test -e "$ROOT/unit/failed-$4" ;;
"reload --") grep -qx active "$ROOT/unit/ActiveState" ;;
restart*) echo active >"$ROOT/unit/ActiveState"; rm -f "$ROOT/down"; exec "$0" try-reload ;;
try-reload*) ! grep -q deadly /etc/app/main || { echo inactive >"$ROOT/unit/ActiveState"; touch "$ROOT/down"; } ;;
esac
"""


def _row(machine, key="/app"):
    return json.loads(machine.sh(f"etcfs rollout --json --timeout 1s {key} 2>/dev/null", status=None))["rows"][0]


def _wait_row(machine, state, cause, key="/app"):
    return until(lambda: ((row := _row(machine, key))["state"], row["cause"]) == (state, cause) and row,
                 ARRIVAL_SECONDS, f"{key} is {state} because of {cause}")


def _wait_logged(machine, text, count=1):
    until(lambda: machine.log.read_text().count(text) >= count, ARRIVAL_SECONDS, f"{machine.name} logs {text}")


def _remedies(site):
    findings = json.loads(site[1].etcfs("health", "--json", status=None))["findings"]
    return {finding["name"]: finding["remedy"] for finding in findings}


def _plan(site, key):
    return json.loads(site[1].etcfs("rollout", "plan", "--json", key))["plans"][0]


def _wait_plan(site, key, state):
    until(lambda: _plan(site, key)["state"] == state, ARRIVAL_SECONDS, f"the rollout of {key} is {state}")


def _set_unit(machine, **properties):
    for name, value in properties.items():
        (machine.root / "unit" / name).write_text(f"{value}\n")


@contextlib.contextmanager
def _with_unit(site, options="", reload="app"):
    with site.machines(1) as (a,):
        (a.root / "bin/systemctl").write_text(SYSTEMCTL)
        a.sh(f"{APP}; chmod +x $ROOT/bin/systemctl; mkdir $ROOT/unit")
        _set_unit(a, ActiveState="active", Result="success", LoadState="loaded", Requires="db")
        a.sync(f"add /etc/app --reload '{reload}' --test 'test ! -e $ROOT/down' {options}")
        yield a.serve().settle()


def a_slow_service_gets_the_test_timeout(site):
    with site.syncing(1, APP, OPTIONS) as (a,):
        said = a.sh("echo bad >app/main; etcfs rollout --wait /app", status=1)
        expect("within the --test-timeout of 5s" in said, f"the failure names the option:\n{said}")
        expect("from 1s to 1h" in a.sync(f"add /etc/app {OPTIONS} --test-timeout 30", status=2), "it needs a unit")
        expect("only be used with --test" in a.sync("add /etc/app --test= --test-timeout 1m", status=2), "and a test")
        slow = "! grep slow $ROOT/live || { echo >>$ROOT/runs; test $(wc -l <$ROOT/runs) -gt 12; }"
        a.sync(f"add /etc/app --reload '{RELOAD}' --test '{slow}' --test-timeout 1m", status=None)
        _wait_logged(a, "sync_serves", 2)
        a.sh("echo slow >app/main; etcfs rollout --wait /app; etcfs sync export | etcfs sync import -")
        expect("--test-timeout 1m" in a.sync("list") and '"1m"' in a.sync("list --json"), "the list has it")


def a_flaky_test_does_not_revert_a_good_change(site):
    """The first run is the baseline. Each third one fails for a while, and so do the first two after the bake time."""
    flaky = "! test -e $ROOT/runs || { echo >>$ROOT/runs; ! wc -l <$ROOT/runs | grep -xE \"4|7|10|14|15\"; }"
    with site.syncing(1, APP, f"--test '{flaky}'") as (a,):
        a.settle().sh("touch $ROOT/runs; etcfs rollout plan /app --stages 1,all --bake 1s")
        save(site[1] / "app/main", "better\n")
        a.sh("etcfs rollout --wait /app; test $(wc -l <$ROOT/runs) -gt 15; grep better app/main")


def a_test_that_has_timed_out_before_gets_more_runs(site):
    """Runs 1 and 7 are baselines. Run 3 shows that the test is unreliable, and runs 8 and 9 exceed the timeout."""
    flaky = "! test -e $ROOT/runs || { echo >>$ROOT/runs; ! wc -l <$ROOT/runs | grep -xE \"3|8|9\" || ! sleep 1; }"
    with site.syncing(1, APP, f"--test '{flaky}' --test-timeout 2s") as (a,):
        a.settle().sh("touch $ROOT/runs")
        for text in ("better\n", "best\n"):
            save(site[1] / "app/main", text)
            a.sh("etcfs rollout --wait /app")
        expect(a.text("app/main") == "best\n" and a.sh("wc -l <$ROOT/runs") == "12\n", "the change has passed")


def a_booting_machine_gets_time(site):
    with site.syncing(1, APP, f"{OPTIONS} --test-timeout 1s") as (a,):
        a.settle().sh("etcfs rollout plan /app --stages 1,all --bake 1h")
        save(site[1] / "app/main", "better\n")
        _wait_logged(a, "sync_tested")
        _wait_row(a, "done", "")  # Sync logs the result before it saves it, and would repeat the test after the reboot.
        a.reboot().sh("touch $ROOT/down")
        _wait_row(a.serve(), "waiting", "booting")
        a.sh("rm $ROOT/down")
        _wait_row(a, "done", "")
        expect(_plan(site, "/app")["state"] == "running" and a.text("app/main") == "better\n", "nothing is reverted")
        save(site[1] / "app/main", "bad\n")
        _wait_plan(site, "/app", "reverted")


def a_reload_that_was_already_failing_reverts_nothing(site):
    reload = "! grep fatal /etc/app/main || touch $ROOT/down; grep repair /etc/app/main || test ! -e $ROOT/down"
    with site.syncing(1, APP, f"--reload '{reload}'") as (a,):
        a.settle().sh("etcfs rollout plan /app --stages 1,all --bake 0 --stage-timeout 5s")
        for _ in range(2):
            (a.root / "down").unlink(missing_ok=True)
            _wait_row(a, "done", "")
            save(site[1] / "app/main", "fatal\n")
            until((a.root / "down").exists, ARRIVAL_SECONDS, "the change has broken the service")
            a.wait_for("app/main", "good\n")
        save(site[1] / "app/main", "better\n")
        _wait_plan(site, "/app", "stopped")
        expect(a.text("app/main") == "better\n", "the machine neither passes nor fails")
        save(site[1] / "app/main", "repair\n")
        _wait_plan(site, "/app", "idle")
        expect(a.text("app/main") == "repair\n", "a repair passes")


def a_check_waits_for_the_change_of_another_path(site):
    with site.syncing(1, "mkdir certs; touch certs/good", "--test 'sleep 2'", path="/etc/certs") as (a,):
        a.sh(f"{APP}; etcfs sync add /etc/app --check 'test -e /etc/certs/$(cat /etc/app/main)'")
        a.settle().sh("etcfs rollout plan /certs --stages ask,all --bake 0; etcfs rollout plan /app --stages 1,all "
                      "--bake 0")
        save(site[1] / "certs/new", "")
        save(site[1] / "app/main", "new\n")
        _wait_row(a, "waiting", "awaits-other-path")
        expect("held_files" in _remedies(site), "health still warns")
        _wait_plan(site, "/certs", "approval")
        a.sh("etcfs rollout promote /certs; etcfs rollout --wait /app; grep new app/main")
        save(site[1] / "app/main", "missing\n")
        _wait_plan(site, "/app", "reverted")


def a_failed_check_does_not_wait_for_a_path_that_has_no_change(site):
    with site.syncing(1, APP) as (a,):
        a.sh("echo good >zone; etcfs sync add /etc/zone --check '! grep typo /etc/zone'")
        a.settle().settle("/etc/zone")
        save(site[1] / "zone", "typo\n")
        a.wait_cause("/etc/zone", "change-fails-check")
        until(lambda: "check_failed" in a.sh("etcfs rollout /zone", status=None), ARRIVAL_SECONDS, "it has failed")


def a_standby_neither_passes_nor_fails(site):
    with _with_unit(site, "--test-timeout 1s") as a:
        _set_unit(a, ActiveState="inactive")
        a.sh("touch $ROOT/down")
        save(site[1] / "app/main", "better\n")
        said = a.sh("etcfs rollout --wait /app")
        expect("standby" in said and "has not tested them" in said and a.text("app/main") == "better\n", said)
        expect("check_failed" not in _remedies(site) and a.causes() == {"/etc/app": "standby"}, "nothing needs a fix")
        for name, value, usual in (("ActiveState", "failed", "inactive"), ("Result", "signal", "success"),
                                   ("LoadState", "not-found", "loaded"), ("Job", "7", "")):
            _set_unit(a, **{name: value})
            _wait_row(a, "check_failed", "test-failing")
            _set_unit(a, **{name: usual})
            _wait_row(a, "standby", "standby")
        _set_unit(a, **{"failed-db": ""})
        row = _wait_row(a, "check_failed", "test-failing")
        expect(row["revision"] == row["target"] and "has the files" in row["reason"], f"it says what is known: {row}")
        expect("already failing" in _remedies(site)["check_failed"], "and so does health")


def a_starting_unit_delays_its_reload_but_no_further_change(site):
    with _with_unit(site) as a:
        _set_unit(a, ActiveState="activating")
        save(site[1] / "app/main", "better\n")
        _wait_row(a, "waiting", "awaits-unit")
        expect(a.causes() == {"/etc/app": "awaits-unit"}, a.causes())
        save(site[1] / "app/authorized_keys", "key\n")
        a.wait_for("app/authorized_keys", "key\n")
        _set_unit(a, ActiveState="active")
        _wait_row(a, "done", "")


def a_standby_is_recognized_if_its_reload_is_spelled_out(site):
    with _with_unit(site, "--test-timeout 1s", "systemctl reload app") as a:
        _set_unit(a, ActiveState="inactive")
        a.sh("touch $ROOT/down")
        save(site[1] / "app/main", "better\n")
        expect("standby" in a.sh("etcfs rollout --wait /app") and a.text("app/main") == "better\n", "it has the file")
        _set_unit(a, ActiveState="failed")
        save(site[1] / "app/main", "best\n")
        expect("reload_failed" in a.sh("etcfs rollout --wait /app", status=1), "a crashed service is no standby")


def a_standby_without_a_unit_can_be_declared(site):
    for test in ("", "--test true", f"--test '{RUNNING}' --test-timeout 10m"):
        with site.syncing(1, APP, f"{DECLARED} {test}") as (a,):
            expect("--stopped-if" in a.sync("list") and "/standby" in a.sync("list --json"), "the list has it")
            a.settle().sh("touch $ROOT/down $ROOT/standby")
            save(site[1] / "app/main", "better\n")
            expect("standby" in a.sh("etcfs rollout --wait /app; grep better $ROOT/generated"), "it has the files")
            expect(not {"reload_failed", "check_failed"} & set(_remedies(site)), "nothing needs a fix")
            a.sh(f"etcfs sync; etcfs sync pull /etc/app; etcfs sync add /etc/app {DECLARED} {test}")
            a.sh("rm $ROOT/standby")
            _wait_row(a, "reload_failed", "reload-failed")
            a.sh("rm $ROOT/down")
            _wait_row(a, "done", "")


def a_failover_that_a_change_causes_does_not_excuse_it(site):
    for test in ("", f"--test '{RUNNING}' --test-timeout 1s"):
        with site.syncing(1, APP, f"{DECLARED} {test}") as (a,):
            a.settle().sh("etcfs rollout plan /app --stages 1,all --bake 0")
            save(site[1] / "app/main", "deadly\n")
            _wait_plan(site, "/app", "reverted")
            a.wait_for("app/main", "good\n")
            _wait_row(a, "standby", "standby")


def a_standby_does_not_wait_for_the_test_timeout(site):
    with _with_unit(site, "--test-timeout 10m") as a:
        _set_unit(a, ActiveState="inactive")
        a.sh("touch $ROOT/down; echo better >app/main; etcfs rollout --wait --timeout 40s /app")


def a_service_that_a_change_has_stopped_is_no_standby(site):
    """The reload succeeds, because this kind of unit is allowed to exit."""
    with _with_unit(site, "--test-timeout 1s") as a:
        _set_unit(a, Type="oneshot", RemainAfterExit="yes")
        save(site[1] / "app/main", "deadly\n")
        _wait_row(a, "check_failed", "test-suspended")
        save(site[1] / "app/main", "better\n")
        _wait_row(a, "check_failed", "test-failing")


def a_unit_that_exits_at_its_reload_is_started_after_the_revert(site):
    with _with_unit(site) as a:
        a.sync("add /etc/app --test ''")
        _wait_logged(a, "sync_serves", 2)
        a.settle().sh("etcfs rollout plan /app --stages 1,all --bake 0")
        save(site[1] / "app/main", "deadly\n")
        _wait_plan(site, "/app", "reverted")
        a.wait_for("app/main", "good\n")
        _wait_row(a, "done", "")
        a.sh("grep -x active $ROOT/unit/ActiveState")


def a_unit_that_has_stopped_after_an_edit_does_not_excuse_it(site):
    with _with_unit(site, "--test-timeout 1s") as a:
        a.kill()
        a.sh("echo deadly >app/main; sleep 0.1; systemctl restart app")
        _set_unit(a, InactiveEnterTimestampMonotonic=time.monotonic_ns() // 1000)
        a.serve().wait_cause("/etc/app/main", "edit-fails-test")
        _wait_row(a, "check_failed", "test-failing")


def an_edit_that_kills_the_service_during_another_test_is_not_tried_again(site):
    """The reload starts the service if it is down, but a running service ignores the file."""
    gate = "while test -e $ROOT/hold; do touch $ROOT/waits; sleep 0.05; done"
    reload = "rm -f $ROOT/down; ! grep better /etc/app/main || touch $ROOT/hold"
    with _with_unit(site, f"--reload '{reload}' --test '{gate}' --test-timeout 1s") as a:
        a.sh("echo better >app/main")
        until((a.root / "waits").exists, ARRIVAL_SECONDS, "the first edit is being tested")
        a.sh("echo fatal >app/main; sleep 0.1; touch $ROOT/down")
        _set_unit(a, CanReload="yes", InactiveEnterTimestampMonotonic=time.monotonic_ns() // 1000)
        a.sh("rm $ROOT/hold; etcfs rollout --wait /app", status=1)
        expect(a.text("app/main") == site[1].etcfs("get", "/app/main") == "good\n", "the edit is reverted")


def a_failover_that_an_edit_causes_does_not_excuse_the_next_one(site):
    with site.syncing(1, APP, f"{DECLARED} --test true") as (a,):
        a.settle().sh("echo deadly >app/main")
        _wait_logged(a, "cause=test-suspended")
        a.sh("echo deadly too >app/main")
        _wait_logged(a, "cause=edit-fails-test")
        expect(site[1].etcfs("get", "/app/main") == "good\n", "the machine that has taken over is spared")


def a_failover_during_the_bake_time_leaves_a_standby(site):
    with _with_unit(site, "--test-timeout 1s") as a:
        a.sh("etcfs rollout plan /app --stages 1,all --bake 1h")
        save(site[1] / "app/main", "better\n")
        a.wait_for("app/main", "better\n")
        _wait_row(a, "done", "")
        _set_unit(a, ActiveState="inactive")
        a.sh("touch $ROOT/down")
        _wait_row(a, "standby", "standby")
        expect(_plan(site, "/app")["state"] == "reverted", "the change may have been the cause")
        expect("check_failed" not in _remedies(site), "nothing needs a fix")
        _set_unit(a, ActiveState="failed")
        _wait_row(a, "check_failed", "test-failing")


def a_stopped_service_passes_no_stage_and_delays_no_revocation(site):
    with _with_unit(site, "--test-timeout 1s") as a:
        a.sh("echo key >app/authorized_keys; etcfs sync add --users; etcfs rollout --wait; touch $ROOT/down")
        _set_unit(a, ActiveState="inactive")
        save(site[1] / "app/main", "better\n")
        a.sh("etcfs rollout --wait /app; etcfs rollout plan /app --stages ask,all --bake 0")
        save(site[1] / "app/main", "unapproved\n")
        _wait_plan(site, "/app", "approval")
        a.sh("useradd bert; etcfs rollout --wait --timeout 20s --users; userdel bert; rm app/authorized_keys; "
             "etcfs rollout --wait --timeout 20s --users; etcfs rollout --wait --timeout 20s /etc/app/authorized_keys")
        expect(_row(a)["state"] == "waiting" and _plan(site, "/app")["state"] == "approval", "the change still waits")


def the_warning_about_a_revert_waits_for_its_author(site):
    def edit(uid, text):
        """The writer stays alive, so that the service can always find its login user."""
        with a.begin(logged_in(uid, f"echo {text} >app/main; echo; read line || true"), stdin=subprocess.PIPE,
                     stdout=subprocess.PIPE) as process:
            process.stdout.readline()
            a.sh("etcfs rollout --wait /app", status=None)
        return " ".join(file["reason"] for file in a.paths()["/etc/app"]["kept"])

    with site.syncing(1, f"{APP}; echo anna:x:1001:100::/:/bin/sh >>passwd", OPTIONS) as (a,):
        a.settle()
        expect("edit by anna was reverted" in edit(1001, "fatal"), "the author is named")
        expect('files="/etc/app/main by anna"' in a.log.read_text(), "also in the log")
        expect("by anna" in edit(1002, "other") and site[1].etcfs("get", "/app/main") == "other\n", "it stays")
        expect(edit(1001, "fixed") == "", "until she saves the file again")


def pull_warns_about_an_unreleased_change(site):
    with site.syncing(1, APP) as (a,):
        a.settle().sh("etcfs rollout plan /app --stages ask,all --bake 0; echo edit >app/main")
        _wait_plan(site, "/app", "approval")
        expect("warning" not in a.sync("pull /etc/app"), "there is nothing to install")
        a.kill()
        expect("warning" not in a.sh("echo draft >app/main; etcfs sync pull /etc/app/main"), "it only drops an edit")
        save(site[1] / "app/main", "new\n")
        expect("has not released" in a.sync("pull /etc/app", status=1), "it warns, and a script must confirm")
        a.sync("pull --yes /etc/app")
        expect(a.text("app/main") == "new\n", "the change is installed")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["useradd"], seconds=600)
