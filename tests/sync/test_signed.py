#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The recipe for signed deployments, from the text of docs/recipes.md. One machine is CI, and another is a server."""

import contextlib

from lib.harness import expect, save, until
from lib.runner import run
from lib.synced import ARRIVAL_SECONDS, Site
from package.manual import Page

LIST_TREE, DEPLOY, CHECK, SET_UP = (item.text for item in Page("docs/recipes.md").take("Signed deployments"))
UNSIGNED_CHANGES = ("echo other >a.conf", "echo new >b.conf", "rm a.conf", "chmod 666 a.conf",
                    "ln -s /etc/shadow b.conf", "mkdir sub", "echo 9999999999 >.serial", "rm .signature")


def _install(machine, name, text):
    save(machine.root / "bin" / name, text + "\n")
    (machine.root / "bin" / name).chmod(0o755)


def _deploy(ci, text):
    ci.sh(f"cd $ROOT; umask 0; mkdir -p sites; echo {text} >sites/a.conf; {DEPLOY}")


def _deploy_later(ci, server, text):
    until(lambda: ci.sh("[ $(date +%s) -gt $(cat $ROOT/sites/.serial) ] && echo later || :"), ARRIVAL_SECONDS,
          "the serial number has grown")
    _deploy(ci, text)
    server.wait_for("sites/a.conf", f"{text}\n")


def _expect_refused(server, what):
    said = server.sh("etcfs rollout --wait /sites", 1)
    expect("check_failed" in said and server.text("sites/a.conf") == "second\n", f"{what}: {said}")
    return said


@contextlib.contextmanager
def _machines(site):
    with site.machines(2) as (ci, server):
        for machine in ci, server:
            _install(machine, "list-tree", LIST_TREE)
        _install(server, "check-signed", CHECK)
        _install(server, "nginx", "#!/bin/sh")
        _install(server, "systemctl", '#!/bin/sh\n[ "$1" != is-failed ]')
        ci.sh(f"cd $ROOT; ssh-keygen -q -t ed25519 -N '' -f deploy-key; cp deploy-key.pub {server.root}")
        yield ci, server


def a_server_installs_only_what_ci_has_signed_last(site):
    node = site[1]
    with _machines(site) as (ci, server):
        _deploy(ci, "first")
        server.sh(f"cd $ROOT; {SET_UP}")
        server.serve()
        server.wait_for("sites/a.conf", "first\n")
        first = node.status()["revision"]
        _deploy_later(ci, server, "second")
        server.sh("etcfs rollout --wait /sites; etcfs rollout plan /sites --stages 1,ask,all --bake 0")
        _deploy_later(ci, server, "aborted")
        until(lambda: '"approval"' in node.etcfs("rollout", "plan", "--json"), ARRIVAL_SECONDS, "it needs approval")
        node.etcfs("rollout", "abort", "--yes", "/sites")
        server.wait_for("sites/a.conf", "second\n")
        server.sh("etcfs rollout plan --remove /sites; etcfs rollout --wait /sites")
        second = node.status()["revision"]
        for change in UNSIGNED_CHANGES:
            ci.sh(f"cd {node / 'sites'}; {change}")
            _expect_refused(server, change)
            node.etcfs("restore", "--yes", "--at", second, "/sites")
        node.etcfs("restore", "--yes", "--at", first, "/sites")
        expect("older than the last two" in _expect_refused(server, "an older signed version"), "the check says why")
        _deploy(ci, "first")
        server.wait_for("sites/a.conf", "first\n")


def _expect_no_pull(server, installed, what):
    said = server.sync("pull --yes /etc/sites", status=None)
    expect(server.text("sites/a.conf") == installed, f"{what}, a pull installs nothing: {said}")
    said = server.sync("", status=1)
    expect("check-signed" in said and "pull" not in said, f"{what}, the hold advises no pull: {said}")


def a_pull_installs_no_unsigned_change_although_the_installed_files_fail_too(site):
    saved = site[1] / "sites"
    with _machines(site) as (ci, server):
        ci.sh(f"mkdir {saved}")
        server.sh(f"mkdir sites; cd $ROOT; {SET_UP}", status=None)
        ci.sh(f"echo unsigned >{saved}/a.conf")
        _expect_no_pull(server, None, "on a new server")
        _deploy(ci, "first")
        server.sync("pull --yes /etc/sites")
        server.sh("ssh-keygen -q -t ed25519 -N '' -f $ROOT/new; echo ci $(cat $ROOT/new.pub) >deploy-signers")
        _deploy(ci, "signed with the old key")
        _expect_no_pull(server, "first\n", "after a change of the key")
        server.sh("rm $ROOT/bin/check-signed")
        _expect_no_pull(server, "first\n", "without the script")


if __name__ == "__main__":
    run(Site(1), a_server_installs_only_what_ci_has_signed_last,
        a_pull_installs_no_unsigned_change_although_the_installed_files_fail_too, needs=["ssh-keygen"])
