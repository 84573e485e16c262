#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Three machines share Debian's Postfix and keepalived configurations as the manual describes, and vim edits them.

The packages are only unpacked, in build/unpacked, and are laid over /usr on each machine. No service is started."""

import shlex
import shutil
import sys
import tempfile
import textwrap

from lib.harness import BUILDDIR, expect, load, save, sh
from lib.runner import cases_in, run
from lib.synced import Site
from sync.named import named_machines
from package.manual import Page, confirmed

UNPACKED = BUILDDIR / "unpacked/postfix-keepalived"
RECIPES, TEMPLATES = Page("docs/recipes.md"), Page("docs/templates.md")


def _unpack():
    """With those of their dependencies that this machine lacks."""
    if UNPACKED.exists():
        return
    UNPACKED.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=UNPACKED.parent) as folder:
        sh("apt-get download $(apt-get install --print-uris -qq --reinstall --no-install-recommends postfix keepalived"
           " | cut -d' ' -f2 | cut -d_ -f1) && for deb in *.deb; do dpkg-deb -x $deb root; done", folder, seconds=300)
        sh("[ ! -d root/lib ] || cp -a root/lib root/usr", folder)
        shutil.move(f"{folder}/root", UNPACKED)


def _install(machine):
    with open(machine.root / "fstab", "a", encoding="utf-8") as fstab:
        fstab.write(f"overlay /usr overlay ro,lowerdir={UNPACKED}/usr:/usr\n")
    (machine.root / "bin/vim").symlink_to(sh("realpath $(command -v vim || command -v vim.tiny)").strip())
    save(machine.root / "bin/systemctl", '#!/bin/sh\necho "$*" >>$ROOT/systemctl\n[ "$1" != is-failed ]\n')
    (machine.root / "bin/systemctl").chmod(0o755)


def _vim(command):
    return f"vim -u NONE -N -e -s -c {shlex.quote(command)} -c wq"


def _block(page, first):
    """An indented example of the page."""
    start = page.text.index(f"\n    {first}") + 1
    return textwrap.dedent(page.text[start:page.text.index("\n\n", start) + 1])


def _paste(machine, text, command):
    """The editor runs this command."""
    return machine.sh(f"export EDITOR={shlex.quote(_vim(command))}\n{text}")


def _edit_on_each(machines, path, command, show):
    for number, editor in enumerate(machines, 1):
        editor.sh(f"{_vim(command.replace('NUMBER', f'7{number}'))} {path}; etcfs rollout --wait {path}")
        for machine in machines:
            expect(f"7{number}" in machine.sh(show), f"the edit on {editor.name} has reached {machine.name}")


def postfix_has_each_machines_name_and_address(site):
    path = "/etc/postfix/main.cf"
    mark, = TEMPLATES.take("Creating a template")
    add = next(item for item in RECIPES.take("Postfix") if item.text.startswith("etcfs sync add /etc/postfix"))
    with named_machines(site, 3, "mx") as machines:
        for machine in machines:
            _install(machine)
            machine.sh(f"cp -r {UNPACKED}/etc/postfix .; cp /usr/share/postfix/main.cf.debian {path}; "
                       "cp /usr/share/postfix/master.cf.dist postfix/master.cf; touch postfix/dynamicmaps.cf; "
                       "mkdir -p /var/spool/postfix /var/lib/postfix; "
                       "echo postfix:x:120:120::/:/bin/false >>passwd; "
                       "printf 'postfix:x:120:\\npostdrop:x:121:\\n' >>group; "
                       "chown postfix /var/lib/postfix; postconf -e myhostname=$(hostname)")
            machine.sh("echo 127.0.1.1 $(hostname) $(hostname -s) >>hosts; hostname $(hostname -s)")  # as on Debian
            machine.sh(add.text.replace("sync add", "sync add --yes"))
            machine.serve()
        save(machines[0].root / "tags", _block(TEMPLATES, "myhostname = {{"))
        _paste(machines[0], mark.text, "execute 'g/^myhostname/d' | $r $ROOT/tags")
        machines[0].sh(f"etcfs rollout --wait {path}")
        _edit_on_each(machines, path, "$put ='default_process_limit = NUMBER'", "postconf -h default_process_limit")
        machines[1].sh(f"postconf -e default_process_limit=99; etcfs rollout --wait {path}")
        for number, machine in enumerate(machines, 1):
            said = machine.sh("postconf -h myhostname inet_interfaces default_process_limit")
            expect(said == f"mx{number}.example.org\n127.0.0.1, 10.0.0.{number}\n99\n", said)
            expect("reload-or-restart -- postfix" in load(machine.root / "systemctl"), "Postfix was reloaded")


def keepalived_has_each_machines_priority(site):
    path = "/etc/keepalived/keepalived.conf"
    first, = RECIPES.take("keepalived")
    with named_machines(site, 3) as machines:
        for machine in machines:
            _install(machine)
            machine.sh("mkdir keepalived; ip link add eth0 up type veth peer name eth1")
        save(machines[0].root / "tags", _block(RECIPES, "global_defs"))
        machines[0].sh(f"printf 'global_defs {{\\n}}\\n' >{path}")
        _paste(machines[0], first.text, "%d | 0r $ROOT/tags")
        machines[0].sh("ip address add 10.0.0.100/32 dev eth0")  # as keepalived does on the master
        for machine in machines[1:]:
            machine.sh(confirmed(first.text.splitlines()[0]))
        for machine in machines:
            machine.serve()
        machines[0].sh(f"etcfs rollout --wait {path}")
        _edit_on_each(machines, path, r"%s/virtual_router_id \d*/virtual_router_id NUMBER/", f"cat {path}")
        for number, (machine, priority) in enumerate(zip(machines, (150, 120, 100)), 1):
            text = machine.sh(f"keepalived --config-test; cat {path}")
            for line in (f"router_id lb{number}\n", f"priority {priority}\n", f"unicast_src_ip 10.0.0.{number}\n"):
                expect(line in text, f"{machine.name} has {line}:\n{text}")
        said = machines[2].sh(f"{_vim('%s/virtual_ipaddress/typo/')} {path}; etcfs rollout --wait {path}", status=1)
        expect("check_failed" in said and "typo" not in machines[0].sh(f"cat {path}"), said)


if __name__ == "__main__":
    run(Site(3), *cases_in(sys.modules[__name__]), needs=["ip", "nsenter", "apt-get", "dpkg-deb"], prepare=_unpack,
        seconds=900)  # each `postfix check` starts many processes
