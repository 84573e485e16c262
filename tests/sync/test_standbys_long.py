#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A standby cannot test a change, so it waits for the members that can."""

import sys

from lib.harness import expect, save
from lib.runner import cases_in, run
from lib.synced import Site
from sync.test_done import APP, _row, _wait_cause

# A service without a unit: its reload copies the file, and its test fails while it is stopped or has loaded a typo.
PAIRED = ("--reload 'cp /etc/app/main $ROOT/live' --stopped-if 'test -e $ROOT/off' --test-timeout 1s "
          "--test 'test ! -e $ROOT/off && ! grep typo $ROOT/live'")


def a_standby_takes_only_what_an_active_machine_has_passed(site):
    """The third machine has no test, and so takes the typo. The standby also has a hold, which is no failure."""
    with site.syncing(3, APP, PAIRED) as (active, standby, untested):
        untested.sync("add /etc/app --test '' --test-timeout ''")
        standby.sh("etcfs sync add /etc/app --receive-only; touch app/stray")
        standby.wait_cause("/etc/app/stray", "receive-only")
        active.sh("etcfs rollout --wait /app/main")
        standby.sh("touch $ROOT/off")
        save(site[1] / "app/main", "typo\n")
        active.wait_cause("/etc/app/main", "change-failed-test")
        untested.wait_for("app/main", "typo\n")
        _wait_cause(standby, "awaits-active-machine")
        expect(_row(standby, "/app/main")["state"] == "waiting", "it has not failed")
        standby.sh("rm app/stray")
        save(site[1] / "app/authorized_keys", "key\n")
        standby.wait_for("app/authorized_keys", "key\n")
        active.node.stop()
        standby.wait_cause("/etc/app/main", "awaits-active-machine")
        active.node.start().wait_ready()
        expect(standby.text("app/main") == "good\n", "it can start at a failover")
        save(site[2] / "app/main", "better\n")
        expect("standby" in standby.sh("etcfs rollout --wait /app; grep better app/main"), "it follows")
        standby.sh("rm $ROOT/off; etcfs rollout --wait /app")  # Its last test has failed, but only as a standby.


def standbys_do_not_wait_for_each_other(site):
    with site.syncing(3, APP, PAIRED) as machines:
        for machine in machines:
            machine.sh("touch $ROOT/off")
        save(site[1] / "app/main", "better\n")
        for machine in machines:
            machine.wait_for("app/main", "better\n")


if __name__ == "__main__":
    run(Site(3), *cases_in(sys.modules[__name__]))
