#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The tutorial and the README (tutorial.py), and the recipes for nginx, sudo, OpenSSH and cron (recipes.py), on small
machines."""

import itertools
import time

import recipes
from lib.harness import enter_namespace, shifted_clocks
from lib.runner import after, run
from machines import Site
from manual import expect_all_run
from tutorial import (the_first_example_works_on_a_new_cluster, the_readme_works_as_written,
                      the_tutorial_works_as_written)

# The part of Debian's files that the recipes rely on.
FILES = {
    "etc/nginx/nginx.conf": "worker_processes auto;\npid /run/nginx.pid;\nevents {}\n"
                            "http { include /etc/nginx/conf.d/*.conf; }\n",
    "etc/nginx/conf.d/none.conf": "",
    "opt/units/nginx.service": "ExecStart=/usr/sbin/nginx -g 'daemon off;'\nExecReload=/bin/kill -HUP $MAINPID\n",
    "etc/ssh/sshd_config": "Include /etc/ssh/sshd_config.d/*.conf\n",
    "opt/units/ssh.service": "RuntimeDirectory=sshd\nExecStart=/usr/sbin/sshd -D -e\n"
                             "ExecReload=/bin/kill -HUP $MAINPID\n",
    "etc/sudoers": "@includedir /etc/sudoers.d\n",
    "etc/pam.d/other": "auth required pam_permit.so\naccount required pam_permit.so\n",
}


def two_machines_have_the_programs(site):
    for machine in (site[1], site[2]):
        for name, text in FILES.items():
            (machine / name).parent.mkdir(parents=True, exist_ok=True)
            (machine / name).write_text(text, encoding="ascii")
        machine.run("mkdir -p /etc/{cron.d,sudoers.d,ssh/sshd_config.d} /var/{lib,log}/nginx && "
                    "chmod 440 /etc/sudoers && ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key")
    site[1].run("etcfs setup n1=10.0.0.1 && systemctl enable --now etcfsd && "
                "etcfs setup n2=10.0.0.2 && scp etcfs-n2.setup 10.0.0.2:")
    site[2].run("etcfs setup etcfs-n2.setup && systemctl enable --now etcfsd")


def the_tutorial_works(site):
    for machine in (site[1], site[2]):
        machine.run("systemctl start nginx")
        recipes.wait_for(machine, "test -s /run/nginx.pid && echo started", "started")
    the_tutorial_works_as_written(site)


def the_readme_works(site):
    """Afterwards /etc/nginx is local again, as the recipes expect."""
    the_readme_works_as_written(site)
    site[1].run("rm -r /etc.d/nginx")


CASES = (two_machines_have_the_programs, the_first_example_works_on_a_new_cluster, the_tutorial_works,
         the_readme_works, *recipes.CASES)
for earlier, case in itertools.pairwise(CASES):
    after(earlier)(case)


@after(*recipes.CASES)
def every_block_was_run(_):
    expect_all_run([recipes.SOFTWARE, recipes.MOUNTED], {
        "mkdir -p /etc.d/redis": "test_checked_copy_long.py",
        **dict.fromkeys(("etcfs sync add /etc/postgresql", "etcfs sync add /etc/systemd"), "test_services_long.py")})


def _boot_now():
    """People try the tutorial on new virtual machines, and sync is more careful during the ten minutes after a boot."""
    enter_namespace(*shifted_clocks(-int(time.monotonic())), "--fork", "--kill-child")


if __name__ == "__main__":
    run(Site(), *CASES, every_block_was_run, prepare=_boot_now,
        needs=["ip", "unshare", "nsenter", "setpriv", "curl", "nginx", "sshd", "ssh", "visudo", "inotifywait",
               "/usr/bin/python3"])
