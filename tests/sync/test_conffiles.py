#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A conffile that the real dpkg has upgraded on all machines is published, and each doubt keeps its hold."""

import contextlib
import json
import shutil
import sys

from lib.harness import expect, save, sh, until
from lib.observers import ObservedCluster
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Machine
from sync.notifiers import MAIL_SECONDS, Notifiers

NAMES = ("main", "edited", "unseen", "differs", "scripted", "saved", "dropped", "etc/sudoers")
PLAN = "plan /app --bake 0 --stages 1,ask,all"


def _package(cluster, version, script="", **texts):
    """Each conffile has the text "1" unless it is named. With None, the package lacks it."""
    top = cluster.folder / "package"
    files = {name: text for name, text in (dict.fromkeys(NAMES, "1") | texts).items() if text}
    shutil.rmtree(top, ignore_errors=True)
    for folder in ("DEBIAN", "etc/app/etc"):
        (top / folder).mkdir(parents=True)
    for name, text in files.items():
        (top / "etc/app" / name).write_text(text)
    (top / "DEBIAN/conffiles").write_text("".join(f"/etc/app/{name}\n" for name in files))
    (top / "DEBIAN/control").write_text(
        f"Package: app\nVersion: {version}\nArchitecture: all\nMaintainer: T <t@example.org>\nDescription: test\n")
    (top / "DEBIAN/postinst").write_text(f"#!/bin/sh\n{script}\n")
    sh(f"chmod -R u=rwX,go=rX .; chmod 755 DEBIAN/postinst; dpkg-deb -Znone --build . {top}-{version}.deb", cwd=top)
    return f"{top}-{version}.deb"


def _dpkg(words):
    return f"HOME=$ROOT dpkg --log /dev/null --force-unsafe-io --force-confnew {words}"


def _upgrade(machines, package):
    for machine in machines:
        machine.sh(_dpkg(f"--install {package}"))


def _stored(cluster, name="main"):
    return cluster[1].etcfs("get", f"/app/{name}").strip()


def _rollout(cluster, words):
    return cluster[1].etcfs("rollout", *words.split())


def _plan(cluster):
    return json.loads(_rollout(cluster, "plan --json"))["plans"][0]


def _wait_stored(cluster, machines, text):
    """A question gives each machine a round, so the test does not wait for the timers of the holds."""
    until(lambda: machines[0].settle() and _stored(cluster) == text, ARRIVAL_SECONDS, f"the cluster has {text}")


def _wait_obstacle(cluster, machines, text):
    def is_logged():
        machines[0].settle()
        lines = [line for machine in machines for line in machine.log.read_text().splitlines()]
        return any("sync_upgrade_waits" in line and text in line for line in lines)
    until(is_logged, ARRIVAL_SECONDS, f"a member logs '{text}'")
    expect(_stored(cluster) == "1", "the upgrade is not published")


@contextlib.contextmanager
def _syncing(cluster, nodes, options=""):
    cluster.start()
    package = _package(cluster, 1)
    machines = [Machine(cluster.folder / f"m{number}", node, number) for number, node in enumerate(nodes, 1)]
    try:
        _upgrade(machines, package)
        for machine in machines:
            cluster.settle()
            machine.sync(f"add --yes /etc/app {options}")
            machine.serve()
        for machine in machines:
            until(lambda machine=machine: "sync_serves" in machine.log.read_text(), ARRIVAL_SECONDS, "it serves")
        machines[0].settle()
        yield machines
    except BaseException:
        for machine in machines:
            print(machine.name, machine.log.read_text()[-2000:] if machine.log.exists() else "", sep="\n")
        raise
    finally:
        cluster.start()
        for machine in machines:
            machine.kill()
            until(lambda machine=machine: machine.node.etcfs("rollout", "--forget", "/", status=None).count("nothing"),
                  ARRIVAL_SECONDS, "the node has forgotten the machine")
            shutil.rmtree(machine.root)
        cluster[1].etcfs("del", "--yes", "--recursive", "/", status=None)


def an_upgrade_is_published_when_the_last_machine_has_it(cluster):
    with _syncing(cluster, cluster.nodes[:2], "--test true") as machines:
        a, b = machines
        a.sh(_dpkg(f"--unpack {_package(cluster, 2, main='2')}"))  # apt runs dpkg once for each of these steps
        a.settle().sh(_dpkg("--configure app"))
        _wait_obstacle(cluster, machines, "n2 does not report the same upgrade of /app/main")
        package = _package(cluster, 3, main="3")
        _upgrade([a], package)
        a.settle().reboot().serve()
        _upgrade([b.reboot()], package)
        b.serve()
        _wait_stored(cluster, machines, "3")
        for machine in machines:
            machine.wait_same()
        _upgrade(machines, _package(cluster, 4, main="4"))
        until(lambda: _stored(cluster) == "4", ARRIVAL_SECONDS, "the next upgrade is published, without any command")


def an_upgrade_waits_for_a_rollout_and_then_skips_the_stages(cluster):
    with _syncing(cluster, cluster.nodes[:2]) as machines:
        _rollout(cluster, PLAN)
        save(cluster[1] / "app/other", "new")
        until(lambda: _plan(cluster)["state"] == "approval", ARRIVAL_SECONDS, "the rollout asks")
        _upgrade(machines, _package(cluster, 2, main="2"))
        _wait_obstacle(cluster, machines, "a rollout of /app is in progress")
        _rollout(cluster, "promote --all /app")
        _wait_stored(cluster, machines, "2")
        until(lambda: _plan(cluster)["state"] == "idle", ARRIVAL_SECONDS, "the upgrade is good without an approval")
        for machine in machines:
            machine.wait_same()


def a_change_just_before_the_publication_does_not_become_good(cluster):
    """The check runs between the last look at the plan and the publication."""
    script, begun, saved = (cluster.folder / name for name in ("check", "begun", "saved"))
    script.write_text(f"grep -q 2 /etc/app/main || exit 0\ntouch {begun}\nuntil [ -e {saved} ]; do sleep 0.05; done\n")
    with _syncing(cluster, cluster.nodes[:1], f"--check 'sh {script}'") as machines:
        _rollout(cluster, "plan /app --bake 0 --stages ask,all")
        _upgrade(machines, _package(cluster, 2, main="2"))
        until(begun.exists, ARRIVAL_SECONDS, "the upgrade is being checked")
        save(cluster[1] / "app/other", "new")
        saved.touch()
        _wait_obstacle(cluster, machines, "a rollout of /app is in progress")
        expect(_stored(cluster, "other") == "new" and machines[0].text("app/other") is None, "it waits for approval")


def only_the_same_replacement_of_an_unmodified_file_is_published(cluster):
    with _syncing(cluster, cluster.nodes[:2]) as machines:
        a, b = machines
        a.sh("printf mine >app/edited")
        b.wait_for("app/edited", "mine")
        a.settle()
        for machine in machines:
            machine.kill()
        b.sh("printf mine >app/unseen")
        texts = dict.fromkeys(NAMES, "2") | {"dropped": None, "added": "2"}
        script = "rm /etc/app/dropped /etc/app/edited.dpkg-old; echo more >>/etc/app/scripted"
        _upgrade([a], _package(cluster, 2, script, **texts))
        _upgrade([b], _package(cluster, 3, script, **texts | {"differs": "3"}))
        save(cluster[1] / "app/saved", "saved")
        for machine in machines:
            machine.serve()
        _wait_stored(cluster, machines, "2")
        stored = {name: _stored(cluster, name) for name in NAMES}
        expect(stored == dict.fromkeys(NAMES, "1") | {"main": "2", "edited": "mine", "saved": "saved"}, f"{stored}")
        held = {f"/etc/app/{name}": "changed-by-dpkg" for name in (*NAMES[1:], "added")}
        for machine in machines:
            until(lambda machine=machine: machine.causes() == held, ARRIVAL_SECONDS, "the other files stay held")


def a_hold_fails_only_a_rollout_that_changes_its_file(cluster):
    with _syncing(cluster, cluster.nodes[:2]) as (_, b):
        _upgrade([b], _package(cluster, 2, "cd /etc/app; mkdir modules; touch $(seq 12)", main="2"))
        save(cluster[1] / "app/other", "new")
        said = _rollout(cluster, "--wait /app")
        expect("n2: /etc/app: the machine has the change, but" in said and b.text("app/other") == "new", said)
        expect("Members: 2 with the path installed, 1 only storing it" in said, said)
        save(cluster[1] / "app/main", "ours")
        expect("held" in cluster[1].etcfs("rollout", "--wait", "/app", status=1), "this change is not installed")


def a_failed_installation_or_a_silent_member_keeps_the_hold(cluster):
    with _syncing(cluster, cluster.nodes[:2]) as machines:
        a, b = machines
        package = _package(cluster, 2, "[ ! -e $ROOT/fails ]", main="2")
        b.sh(f"touch $ROOT/fails; ! {_dpkg(f'--install {package}')}")
        _upgrade([a], package)
        b.settle()
        _wait_obstacle(cluster, [a], "n2 does not report")
        cluster[3].ensure_stopped()  # nobody can tell that it syncs nothing
        b.sh(f"rm $ROOT/fails; {_dpkg('--configure app')}")
        _wait_obstacle(cluster, machines, "n3 has not answered")
        b.settle().kill()  # its node still has its last report
        a.kill()
        cluster.start()
        a.log.write_text("")
        _wait_obstacle(cluster, [a.serve()], "n2 does not report")
        b.serve()
        _wait_stored(cluster, machines, "2")


def an_observer_must_agree_but_cannot_choose(cluster):
    cluster.add_profile("web", "/app")
    observer = cluster.add_observer("web")
    with _syncing(cluster, [cluster[1], observer]) as machines:
        a, b = machines
        _upgrade([b], _package(cluster, 2, main="2"))
        package = _package(cluster, 3, main="3")
        _upgrade([a], package)
        _wait_obstacle(cluster, [a], "web/o1 does not report")
        observer.ensure_stopped()
        _upgrade([b], package)
        _wait_obstacle(cluster, [a], "web/o1 has not answered")
        observer.ensure_running()
        _wait_stored(cluster, machines, "3")
        b.wait_same()
    cluster[1].etcfs("profile", "remove", "web")
    observer.ensure_stopped()


def an_upgrade_is_mailed_only_if_it_controls_access_or_delays_a_change(cluster):
    def wait_mailed(name):
        def mailed():
            return "".join(mail.get_payload() for mail in notifiers.mails)
        until(lambda: f"/etc/app/{name} is on hold" in mailed(), MAIL_SECONDS, f"a mail names {name}")
        return mailed()

    with _syncing(cluster, cluster.nodes[:2]) as (a, _), Notifiers(speed=15) as notifiers:
        _upgrade([a], _package(cluster, 2, **{"main": "2", "etc/sudoers": "2"}))
        a.settle()
        notifiers.start(cluster[1])
        said = wait_mailed("etc/sudoers")
        expect("Upgrade the other machines" in said and "/etc/app/main" not in said, said)
        save(cluster[1] / "app/main", "3")
        wait_mailed("main")


if __name__ == "__main__":
    run(ObservedCluster(3), *cases_in(sys.modules[__name__]), needs=["dpkg", "dpkg-deb", "curl"],
        essential=[an_upgrade_is_published_when_the_last_machine_has_it])
