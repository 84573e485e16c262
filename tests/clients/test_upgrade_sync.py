#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync loads the lists and the state of the previous release, and works in one cluster with its service."""

import itertools
import sys

from lib.harness import BUILDDIR, expect, load, save, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site, tree
from test_upgrade import Former

FILES = "mkdir app; for name in a b c d e; do echo 1 >app/$name; done; useradd -p hash -G sudo boss"
ADD = """etcfs sync add --yes /etc/app --except 'own*' --except /etc/app/local --check '! grep -r typo /etc/app' \
    --reload 'echo >>$ROOT/reloads'
etcfs sync add --yes /etc/hosts
etcfs sync add --yes --users --groups sudo,adm"""


def _install(machine, programs):
    machine.kill()
    (machine.root / "bin/etcfs").unlink()
    (machine.root / "bin/etcfs").symlink_to(programs / "etcfs")


def _wait_all(machines, test):
    for machine in machines:
        until(lambda: machine.sh(f"{test} && echo passed", status=None).endswith("passed\n"), ARRIVAL_SECONDS,
              f"on {machine.name}: {test}")
    for machine in machines:
        machine.wait_same()


def an_upgrade_alone_changes_nothing(site):
    with site.machines(1) as (a,):
        _install(a, site.programs)
        a.sh(f"{FILES}; touch app/own app/local; {ADD}")
        before = tree(a / "app"), tree(site[1] / "app"), a.sh("cat hosts passwd shadow group $ROOT/reloads")
        _install(a, BUILDDIR)
        a.serve().sh("etcfs rollout --wait")
        a.wait_same()
        expect((tree(a / "app"), tree(site[1] / "app"), a.sh("cat hosts passwd shadow group $ROOT/reloads")) == before,
               "no file has changed, and nothing was reloaded")
        a.sh("echo typo >app/a")
        a.wait_held("/etc/app/a", "the check")


def holds_stay_and_pending_changes_pass(site):
    with site.machines(1) as (a,):
        _install(a, site.programs)
        a.sh(f"{FILES}; {ADD}; echo ours | tee app/a >declined; echo 1 >$ROOT/reloads")
        for name in ("app/a", "declined"):
            save(site[1] / name, "theirs\n")
        a.add_held("/etc/declined")
        a.serve()
        until(lambda: 'sync_held file="/etc/app/a"' in load(a.log), ARRIVAL_SECONDS, "the conflict is recorded")
        _install(a, BUILDDIR)
        a.sh("echo 2 >app/b; rm app/c; echo 10.0.0.9 db >>hosts; useradd anna")
        save(site[1] / "app/d", "2\n")
        a.serve().wait_for("app/d", "2\n")
        until(lambda: load(site[1] / "app/b") == "2\n" and not (site[1] / "app/c").exists()
              and "db" in load(site[1] / "hosts") and (site[1] / "etcfs-users/anna:passwd").exists(), ARRIVAL_SECONDS,
              "the edits that were made during the upgrade are published")
        until(lambda: load(a.root / "reloads") != "1\n", ARRIVAL_SECONDS, "the reload of the old list runs")
        expect(set(a.holds()) == {"/etc/app/a", "/etc/declined"}, f"the holds are {a.holds()}")
        a.wait_cause("/etc/app/a", "conflict")
        a.wait_cause("/etc/declined", "differed-when-added")
        for name in ("app/a", "declined"):
            expect((a.text(name), load(site[1] / name)) == ("ours\n", "theirs\n"), f"both sides keep their {name}")


def an_interrupted_installation_is_completed_without_the_node(site):
    with site.machines(1) as (a,):
        _install(a, site.programs)
        a.sh(f"{FILES}; {ADD}; : >$ROOT/reloads")
        for name in "abc":
            save(site[1] / "app" / name, "2\n")
        a.sh("strace -qq -o /dev/null -e trace=renameat2 -e inject=renameat2:signal=KILL:when=2 "
             "etcfs sync pull /etc/app", status=None)
        expect(a.sh("cat app/a app/b app/c") == "2\n1\n1\n", "the old release has installed one of three files")
        _install(a, BUILDDIR)
        a.serve("env", "ETCFS_DATA_DIR=/nowhere")
        until(lambda: a.sh("cat app/a app/b app/c") == "2\n2\n2\n" and load(a.root / "reloads"), ARRIVAL_SECONDS,
              "the new release installs the other two, and reloads")
        a.wait_same()


def both_services_exchange_files_hosts_and_accounts(site):
    with site.machines(2) as machines:
        _install(machines[1], site.programs)
        machines[0].sh(FILES)
        for machine in machines:
            machine.sh(ADD)
            machine.serve()
        for sender, receiver in itertools.permutations(machines):
            name = f"of-{sender.name}"
            sender.sh(f"echo {name} >app/a; install -D -o redis -m 640 app/a app/{name}/file; ln -sf {name} app/b; "
                      f"echo 10.0.0.9 {name} >>hosts; useradd -p {name} -G sudo,adm anna")
            _wait_all(machines, f"grep {name} app/a && grep {name} hosts && grep anna:{name} shadow && "
                                f"test $(stat -c %U:%a app/b/file) = redis:640 && id -nG anna | grep 'adm sudo'")
            expect(f"127.0.1.1 {receiver.name}\n" in receiver.text("hosts"), "the receiver keeps its own name")
            sender.sh("usermod --lock anna")
            _wait_all(machines, "grep 'anna:!' shadow")
            sender.sh(f"rm -r app/{name}; sed -i /{name}/d hosts; userdel anna")
            _wait_all(machines, f"test ! -e app/{name} && ! grep -e {name} -e anna hosts passwd shadow group gshadow")
            sender.sh("etcfs rollout --wait")


def a_plan_works_under_a_leader_of_either_release(site):
    with site.machines(2) as machines:
        _install(machines[1], site.programs)
        machines[0].sh("mkdir app; echo 1 >app/a")
        for machine in machines:
            machine.sync("add --yes /etc/app --staged --check '! grep -r typo /etc/app'")
            machine.serve().settle()
        said = site[2].etcfs("rollout", "plan", "/app", "--stages", "1,all", "--bake", "0")
        expect("warning" not in said and "2 machines install" in said, said)
        for leader in site[2], site[1]:
            site[1].etcfs("leader", "move", leader.name)
            save(site[3] / "app/a", "typo\n")
            expect("reverted because" in site[1].etcfs("rollout", "--wait", "/app", status=1), "a revert")
            save(site[3] / "app/a", leader.name)
            site[1].etcfs("rollout", "--wait", "/app")
            expect(all(machine.text("app/a") == leader.name for machine in machines), "a good change reaches both")


class _Mixed(Former):
    """Only n1, the node of the first machine, runs the new daemon."""

    machines = Site.machines

    def __enter__(self):
        super().__enter__()
        self.replace(self[1])
        return self


if __name__ == "__main__":
    run(_Mixed, *cases_in(sys.modules[__name__]), needs=["useradd", "strace", "git", "autoreconf"])
