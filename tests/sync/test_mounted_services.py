#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs service, on a machine with a private /etc. tests/package/test_services_long.py uses the real systemd."""

import contextlib
import json
import sys

from lib.harness import expect, load, save, scaled, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS
from sync.test_keys import ObservedSite

# $ROOT/units/UNIT.PROPERTY is a property. A restart runs the drop-in's ExecStartPre=, and fails while `crashes` exists.
SYSTEMCTL = r"""#!/bin/sh
cd "$ROOT/units"; for unit; do :; done
case "$1 $2" in
"show -P") cat "$unit.$3" 2>/dev/null || echo ;;
"--quiet enable") touch enabled ;;
"--quiet disable") rm enabled ;;
"--quiet is-"*) test -e enabled ;;
is-failed*) test -e "$unit.failed" ;;
try-reload*) echo reload >>calls ;;
restart* | try-restart*)
    echo restart >>calls; echo $$ >"$unit.InvocationID"; [ -e crashes ] || rm -f "$unit.failed"
    sed -n 's/^ExecStartPre=-+//p' /etc/systemd/system/"$unit".d/*.conf | INVOCATION_ID=$$ sh ;;
esac
"""


@contextlib.contextmanager
def _machine(site, **properties):
    with site.machines(1) as (machine,):
        save(machine.root / "bin/systemctl", SYSTEMCTL)
        machine.sh(f"chmod +x $ROOT/bin/systemctl; mkdir -p systemd/system $ROOT/units {site[1] / 'app'}; "
                   f"ln -s {site[1] / 'app'} app; echo good >app/conf")
        for name, value in {"LoadState": "loaded", "ActiveState": "active", "CanReload": "yes", **properties}.items():
            save(machine.root / f"units/app.service.{name}", f"{value}\n")
        yield machine


@contextlib.contextmanager
def _watching(site, machine):
    """Runs what the reload unit would run."""
    watcher = machine.begin("ETCFS_SERVICE=app exec etcfs watch --reload app.service /app")
    try:
        until(lambda: " watch " in site[1].etcfs("rollout", "--observers", "/app", status=None), ARRIVAL_SECONDS,
              "the watcher runs")
        site[1].etcfs("rollout", "--wait", "/app")
        yield
    finally:
        watcher.terminate()
        watcher.wait(scaled(ARRIVAL_SECONDS))


def a_service_is_restarted_only_for_other_files_than_it_started_with(site):
    with _machine(site, CanReload="no") as a:
        expect("--restart" in a.sh("etcfs service add app", 1), "a restart needs consent")
        a.sh("etcfs service add app /etc/app --restart --check '! grep typo /etc/app/conf'")
        with _watching(site, a):
            for change, status, restarts in (("true", 0, 1), ("touch app/conf", 0, 1), ("echo typo >app/conf", 1, 1),
                                             ("echo good >app/conf", 0, 1), ("chmod 600 app/conf", 0, 2),
                                             ("touch $ROOT/units/app.service.failed app/conf", 0, 3)):
                a.sh(f"{change}; etcfs rollout --wait /app", status)
                expect(load(a.root / "units/calls") == "restart\n" * restarts, f"{restarts} restarts after: {change}")
        for change, restarts in (("true", 3), ("echo other >app/conf; touch -d 2001-01-01 app/conf", 4)):
            a.sh(change)
            with _watching(site, a):
                expect(load(a.root / "units/calls") == "restart\n" * restarts, f"a new watcher after: {change}")


def a_wrapper_fails_with_its_instance(site):
    with _machine(site, PropagatesReloadTo="app@main.service") as a:
        a.sh("etcfs service add app; grep -r After=etcfsd systemd/system/app@main.service.d")
        with _watching(site, a):
            said = a.sh("cd $ROOT/units; touch crashes app@main.service.failed /etc/app/conf; "
                        "etcfs rollout --wait /app", 1)
            expect("app@main.service failed" in said, said)
            a.sh("rm $ROOT/units/crashes; touch app/conf; etcfs rollout --wait /app")
        a.sh("etcfs service remove app; test ! -e $ROOT/units/enabled; rmdir systemd/system")


def commands_run_the_check_unless_it_was_already_failing(site):
    with _machine(site) as a:
        a.sh("echo typo | tee $ROOT/bad >app/conf")
        bad = site[1].status()["revision"]
        a.sh("echo good >$ROOT/good; etcfs apply $ROOT/good --to /app/conf; "
             "etcfs service add app --check '! grep typo /etc/app/conf'")
        for command in ("EDITOR='sed -i s/good/typo/' etcfs edit /app/conf", "etcfs apply $ROOT/bad --to /app/conf",
                        "etcfs together /etc/app cp $ROOT/bad /etc/app/conf", f"etcfs restore --yes --at {bad} /app",
                        "etcfs undo --yes /app"):
            expect("the check" in a.sh(command, 1) and load(site[1] / "app/conf") == "good\n", f"{command} is stopped")
        said = a.sh("cd -P app; mv conf ../linked; ln -s ../linked conf; etcfs apply $ROOT/bad --to /linked", 1)
        expect("the check" in said, f"so is a change behind a link: {said}")
        said = a.sh("echo typo >app/conf; etcfs apply $ROOT/good --to /app/other")
        expect("saved anyway" in said, said)


def add_keeps_text_as_it_is_and_refuses_what_cannot_work(site):
    with _machine(site) as a:
        check = 'test "%i $HOME" != \\x # comment'
        add = f"etcfs service add --json app.service '/a \"%b' --check '{check}' 2>/dev/null"
        first, second = json.loads(a.sh(add)), json.loads(a.sh(add))
        expect(first["changed"] and not second["changed"] and second["services"][0]["checks"] == [check], second)
        expect('"KEY=/a \\"%%b"' in a.sh("cat systemd/system/etcfs-reload@*/*"), "the key is escaped for systemd")
        said = a.sh("chown redis app/conf; echo app.service >$ROOT/units/alias.service.Id; "
                    "etcfs service add alias /app --check ngnix")
        expect(all(text in said for text in ("can change /app/conf", "ngnix: not found", "app now starts")), said)
        expect("on the local disk" in a.sh("etcfs service add app /etc/ssh", 1), "it would never see a change")
        for words in ("../app", "app /", "app --check 'one\n[Service]'"):
            a.sh(f"etcfs service add {words}", 2)
        said = a.sh("cd $ROOT/units; echo early.target >app.service.Before; echo etcfsd.service >early.target.Before; "
                    "etcfs service add app", 1)
        expect("etcfs sync add" in said, said)


def an_observer_checks_and_reloads(site):
    with _machine(site) as a:
        a.node = site.observers[0]
        site.settle()
        a.sh(f"etcfs service add app --check '! grep typo {a.node / 'app/conf'}'")
        with _watching(site, a):
            for text, status in ("typo", 1), ("good", 0):
                save(a.root / "units/calls", "")
                save(site[1] / "app/conf", text)
                site[1].etcfs("rollout", "--wait", "/app", status=status)
                expect(("reload" in load(a.root / "units/calls")) == (status == 0), "only a good change reloads")


if __name__ == "__main__":
    run(ObservedSite(1), *cases_in(sys.modules[__name__]), essential=[an_observer_checks_and_reloads])
