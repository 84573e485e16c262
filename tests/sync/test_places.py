#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Which machines get the places of a stage when some are unhealthy, with real daemons. tests/sim/rollout/ has many more
combinations."""

import itertools
import re
import sys

from lib.harness import expect, load, save, sh, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS
from sync.test_stages import _plan, _rollout, _Site, _syncing, _texts, _wait_state


def a_hold_on_another_file_neither_releases_nor_blocks_a_change(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all", options="--receive-only") as machines:
        for machine in machines:
            save(machine / "app/local", "held")
            machine.wait_cause("/etc/app/local", "receive-only")
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        expect(_texts(machines) == ["1", "0", "0"], f"the machines have {_texts(machines)}")
        _rollout(cluster, "promote /app")
        _wait_state(cluster, "idle")
        expect(_texts(machines) == ["1"] * 3, "the machines pass in spite of their holds")


def many_holds_block_only_a_change_of_a_held_file(cluster):
    """A report lists ten held files, so `z` is among the unlisted ones."""
    (cluster[1] / "app").mkdir()
    save(cluster[1] / "app/z", "0")
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,all --stage-timeout 12s",
                  options="--receive-only") as machines:
        for machine in machines:
            machine.sh("for name in $(seq 11) z; do echo held >app/$name; done")
            machine.wait_cause("/etc/app/z", "receive-only")
        save(cluster[1] / "app/main", "1")
        for machine in machines:
            machine.wait_for("app/main", "1")
        _wait_state(cluster, "idle")
        save(cluster[1] / "app/z", "2")
        save(cluster[1] / "app/main", "2")
        until(lambda: _plan(cluster)["state"] == "stopped", 3 * ARRIVAL_SECONDS, "the rollout stops")
        expect(sorted(_texts(machines)) == ["1", "2"], f"the machines have {_texts(machines)}")


def failing_machines_get_only_the_places_of_the_first_stage(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,2,all --stage-timeout 12s",
                  options="--test 'test ! -e $ROOT/down || grep repair /etc/app/main'") as machines:
        for machine in machines:
            (machine.root / "down").touch()
        save(cluster[1] / "app/main", "1")
        until(lambda: _plan(cluster)["state"] == "stopped", 3 * ARRIVAL_SECONDS, "the rollout stops")
        expect("no machine of this stage can pass; n" in _plan(cluster)["text"], _plan(cluster)["text"])
        expect(sorted(_texts(machines)) == ["0", "0", "1"], f"the machines have {_texts(machines)}")
        save(cluster[1] / "app/main", "repair")
        for machine in machines:
            machine.wait_for("app/main", "repair")


def the_next_attempt_goes_to_the_machine_that_the_last_one_broke(cluster):
    reload = "'! grep fatal /etc/app/main || touch $ROOT/dead'"
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,all",
                  options=f"--reload {reload} --test 'test ! -e $ROOT/dead'") as (broken, healthy):
        save(cluster[1] / "app/main", "fatal")
        _wait_state(cluster, "reverted")
        save(cluster[1] / "app/main", "also fatal")
        broken.wait_for("app/main", "also fatal")
        expect(_plan(cluster)["plan"]["machines"] == ["n1"] and healthy.text("app/main") == "0", "n2 is spared")


def a_machine_that_has_recovered_does_not_stop_later_changes(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all",
                  options="--test 'test ! -e $ROOT/down'") as machines:
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        _rollout(cluster, "abort /app")
        _rollout(cluster, "--wait /app")
        (machines[0].root / "down").touch()
        save(cluster[1] / "app/main", "2")
        _wait_state(cluster, "approval")
        expect(_texts(machines) == ["0", "2"], "the healthy machine tries the change")


def a_machine_that_has_missed_a_revert_goes_back_during_the_next_rollout(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        machines[0].kill()
        _rollout(cluster, "abort /app")
        save(cluster[1] / "app/other", "2")
        _wait_state(cluster, "approval")
        machines[0].serve().wait_for("app/main", "0")
        machines[0].wait_cause("/etc/app/other", "awaits-stage")
        expect(_texts(machines, "app/other") == [None, "2", None], "the new change stays within its stage")


def _miss_an_approved_change(cluster, change):
    """The third machine returns while the next change, which edits `main`, is waiting for its approval."""
    (cluster[1] / "app").mkdir()
    save(cluster[1] / "app/a.conf", "site")
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        late = machines[2]
        late.kill()
        sh(change, cwd=cluster[1] / "app")
        _rollout(cluster, "promote --all /app")
        _wait_state(cluster, "idle")
        save(cluster[1] / "app/main", "2")
        _wait_state(cluster, "approval")
        late.serve().wait_cause("/etc/app/main", "awaits-stage")
        for keys in ("anna bert", "anna"):  # once the second version has arrived, a whole round is over
            save(cluster[1] / "app/authorized_keys", keys)
            late.wait_for("app/authorized_keys", keys)
        found = [late.text(f"app/{name}") for name in ("a.conf", "b.conf", "main")]
        expect(found == ["site", None, "0"], f"the machine stays as it is: {found}")
        _rollout(cluster, "abort /app")
        late.wait_for("app/a.conf", None)


def a_machine_outside_the_stages_installs_no_half_of_a_rename(cluster):
    _miss_an_approved_change(cluster, "mv a.conf b.conf")


def a_deletion_waits_if_the_pending_change_touches_its_other_half(cluster):
    _miss_an_approved_change(cluster, "printf 1 >main; rm a.conf")


def a_machine_goes_back_if_its_waiting_files_are_the_approved_ones(cluster):
    with _syncing(cluster, cluster.nodes, "--stages 1,ask,all") as machines:
        sh("mkdir bad; printf 1 >bad/file", cwd=cluster[1] / "app")
        machines[0].wait_for("app/bad/file", "1")
        machines[0].kill()
        _rollout(cluster, "abort /app")
        sh("mkdir new; printf 2 >new/file; printf 2 >main", cwd=cluster[1] / "app")
        machines[1].wait_for("app/main", "2")
        _wait_state(cluster, "approval")
        machines[0].serve().wait_for("app/bad/file", None)
        expect(machines[0].text("app/main") == "0" and not (machines[0] / "app/new").exists(), "the new change waits")


def a_job_that_keeps_restarting_a_rollout_does_not_prevent_its_revert(cluster):
    def is_reverted():
        save(cluster[1] / "app/job", str(next(numbers)))
        _rollout(cluster, "--wait --timeout 1s /app", status=None)
        return load(cluster[1] / "app/main") == "0"
    numbers = itertools.count()
    with _syncing(cluster, cluster.nodes[:1], "--stages ask,all --approval-timeout 8s --stage-timeout 1s"):
        save(cluster[1] / "app/main", "lockout")
        until(is_reverted, 4 * ARRIVAL_SECONDS, "the time for a whole rollout is over")
        expect("not approved in time" in cluster[1].etcfs("log", "--json", "/app"), "the log says why")


def a_stopped_change_is_reverted_if_nobody_approves_it(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all --stage-timeout 12s --approval-timeout 3s",
                  options="--test 'test ! -e $ROOT/down' --test-timeout 1s") as machines:
        for machine in machines:
            (machine.root / "down").touch()
        save(cluster[1] / "app/main", "lockout")
        until(lambda: _plan(cluster)["state"] == "reverted", 3 * ARRIVAL_SECONDS, "the change is reverted")
        expect(re.search("no machine of this .*not approved in time", _plan(cluster)["text"]), _plan(cluster)["text"])
        for machine in machines:
            machine.wait_for("app/main", "0")


def an_approval_does_not_release_a_change_that_has_broken_since(cluster):
    test = "--test '! grep -q 1 /etc/app/main || test ! -e $ROOT/leaked'"
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all", options=test) as (first, other):
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        _rollout(cluster, "--wait --timeout 1s /app", status=1)
        (first.root / "leaked").touch()
        _rollout(cluster, "promote /app", status=None)
        _wait_state(cluster, "reverted")
        expect("sync_taken" not in other.log.read_text(), "the other machine has never installed it")


def an_approval_does_not_release_a_change_whose_machine_has_gone_silent(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all") as (first, other):
        save(cluster[1] / "app/main", "1")
        _wait_state(cluster, "approval")
        first.kill()
        _rollout(cluster, "plan /app --stages 1,ask,all --stage-timeout 5s")
        _rollout(cluster, "promote /app", status=None)
        _wait_state(cluster, "reverted")
        expect("stopped responding" in _plan(cluster)["text"], _plan(cluster)["text"])
        expect("sync_taken" not in other.log.read_text(), "the other machine has never installed it")


def ask_also_asks_if_all_machines_have_the_change(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--stages 1,ask,all") as machines:
        machines[0].sh("printf 1 >app/main")
        _wait_state(cluster, "approval")
        expect(_texts(machines) == ["1", "1"], "the author's machine and the first stage have the change")
        _rollout(cluster, "plan /app --stages 1,ask,all --approval-timeout 1s")
        for machine in machines:
            machine.wait_for("app/main", "0")


if __name__ == "__main__":
    run(_Site(3), *cases_in(sys.modules[__name__]), seconds=600)
