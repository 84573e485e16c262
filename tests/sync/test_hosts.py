#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A machine's own names on the loopback lines of /etc/hosts, and the lines of Google's agent, stay on that machine."""

import subprocess
import sys

from lib.harness import expect, save, until
from lib.runner import cases_in, run
from lib.synced import ARRIVAL_SECONDS, Site

LOCALHOST, DB = "127.0.0.1 localhost\n", "10.0.0.9 db\n"


def _wait_published(site, text):
    until(lambda: site[1].etcfs("get", "/hosts") == text, ARRIVAL_SECONDS, f"the cluster has {text!r}")


def _google_lines(number):
    return (f"10.0.0.{number} vm{number}.c.project.internal vm{number}  # Added by Google\n"
            "169.254.169.254 metadata.google.internal  # Added by Google\n")


def _google_hook(number):
    """A script that edits the file as Google Cloud's network hook does."""
    return f"sed -i '/Added by Google/d' hosts; printf '{_google_lines(number)}' >>hosts"


def googles_lines_stay_local_but_a_list_of_all_machines_is_synced(site):
    listed = "10.0.0.1 vm1\n10.0.0.2 vm2\n"
    with site.machines(2) as (a, b):
        for number, machine in enumerate((a, b), 1):
            machine.sh(f"echo vm{number} >hostname; printf '{LOCALHOST}' >hosts; {_google_hook(number)}")
            machine.sync("add --yes /etc/hosts")
            machine.serve()
        b.sh(f"{_google_hook(2)}; printf '{listed}' >>hosts")
        a.wait_for("hosts", LOCALHOST + _google_lines(1) + listed)
        a.wait_same()
        a.reboot().sh(_google_hook(1))
        save(site[1] / "hosts", LOCALHOST + _google_lines(3) + listed + DB)
        a.serve().wait_for("hosts", LOCALHOST + listed + _google_lines(1) + DB)
        b.wait_for("hosts", LOCALHOST + _google_lines(2) + listed + DB)


def the_clusters_version_wins_without_dropping_lines_that_were_just_added(site):
    add = "add --on-conflict cluster /etc/hosts"
    with site.machines(1) as (a,):
        a.sh(f"printf '{LOCALHOST}' >hosts; etcfs sync {add}; echo 10.0.0.8 mine >>hosts")
        save(site[1] / "hosts", LOCALHOST + DB)
        a.save_during(add, "renameat2", _google_hook(1))
        a.sync(add, status=None)
        expect(a.text("hosts") == LOCALHOST + DB + _google_lines(1), f"the file has {a.text('hosts')!r}")
        expect("replaced a local change" in a.sync("2>&1", status=None), "the replaced edit is reported")


def own_names_stay_local_even_after_a_rename(site):
    blocked = "127.0.0.1 alpha.ads.example\n"
    own = {"alpha": "127.0.0.1 alpha.example localhost alpha\n", "beta": f"{LOCALHOST}::1 beta.corp\n"}
    with site.machines(2) as (a, b):
        for machine, name in zip((a, b), own):
            machine.sh(f"echo {name} >hostname; echo search corp >resolv.conf; printf '{own[name]}{blocked}' >hosts")
            machine.sync("add /etc/hosts")
            machine.serve()
        a.sh(f"echo gamma >hostname; printf '{DB}' >>hosts")
        b.wait_for("hosts", own["beta"] + blocked + DB)
        a.sh("sed -i 1s/alpha/gamma/g hosts")
        b.sh("sed -i /ads/d hosts")
        a.wait_for("hosts", own["alpha"].replace("alpha", "gamma") + DB)
        _wait_published(site, LOCALHOST + DB)


def a_name_that_was_already_published_causes_no_conflict(site):
    """The state is as release 0.3.0 leaves it, because the name becomes the machine's own only after the add."""
    line = "127.0.0.1 localhost alpha\n"
    for is_local in (True, False):
        with site.machines(1) as (a,):
            a.sh(f"printf '{line}' >hosts; etcfs sync add /etc/hosts; echo alpha >hostname")
            save(a / "hosts" if is_local else site[1] / "hosts", line + DB)
            a.serve().wait_for("hosts", line + DB)
            a.wait_same()
            _wait_published(site, (LOCALHOST if is_local else line) + DB)


def a_file_that_was_already_empty_does_not_count_as_emptied(site):
    with site.machines(2) as (a, b):
        for machine in (a, b):
            machine.sh("echo '# all names are in DNS' >hosts; chmod 644 hosts; etcfs sync add /etc/hosts")
            machine.serve()
        a.sh("chmod 444 hosts")
        until(lambda: (b / "hosts").stat().st_mode & 0o777 == 0o444, ARRIVAL_SECONDS, "the new mode arrives")


def own_names_come_back_when_an_emptied_file_is_replaced(site):
    own = "127.0.1.1 alpha.example alpha\n127.0.0.1 localhost alpha\n"
    with site.syncing(1, f"echo alpha >hostname; printf '{own}{DB}' >hosts", path="/etc/hosts") as (a,):
        for accident in (": >hosts", "rm hosts"):
            a.sh(accident)
            a.settle("/etc/hosts").sync("pull --yes /etc/hosts")
            expect(a.text("hosts") == own + DB, f"after '{accident}', the file has {a.text('hosts')!r}")
        a.sh(f"printf '{LOCALHOST}' >hosts")
        _wait_published(site, LOCALHOST)
        a.sh(": >hosts; etcfs sync pull --yes /etc/hosts")
        expect(a.text("hosts") == LOCALHOST, "names that were removed on purpose do not come back")


def a_new_worker_completes_the_revert_of_a_file_with_own_names(site):
    own, options = "127.0.0.1 localhost alpha\n", "--test '! grep -q db /etc/hosts' --test-timeout 1s"
    with site.syncing(1, f"echo alpha >hostname; printf '{own}' >hosts", options, "/etc/hosts") as (a,):
        (worker,) = a.settle("/etc/hosts").workers()
        with subprocess.Popen(["strace", "-o", "/dev/null", "-p", str(worker), "-e", "inject=mkdirat:signal=KILL",
                               "-P", "/etc/etcfs-sync/.work/revert:etc:hosts"], stderr=subprocess.PIPE) as tracer:
            try:
                tracer.stderr.readline()
                save(site[1] / "hosts", LOCALHOST + DB)
                until(lambda: worker not in a.workers(), ARRIVAL_SECONDS, "the worker dies as the revert begins")
            finally:
                tracer.terminate()
        a.wait_cause("/etc/hosts", "change-failed-test")
        expect(a.text("hosts") == own, f"the file has {a.text('hosts')!r}")


def a_machine_named_localhost_shares_that_name(site):
    with site.machines(1) as (a,):
        a.sh(f"echo localhost.localdomain >hostname; printf '{LOCALHOST}' >hosts; etcfs sync add /etc/hosts")
        _wait_published(site, LOCALHOST)


def add_warns_if_cloud_init_rewrites_the_file(site):
    with site.machines(1) as (a,):
        a.sh("mkdir -p cloud/cloud.cfg.d /var/lib/cloud/instance")
        for file, line, warns in (("cloud/cloud.cfg", "# manage_etc_hosts: true", False),
                                  ("cloud/cloud.cfg", "manage_etc_hosts: True", True),
                                  ("cloud/cloud.cfg.d/99.cfg", "manage_etc_hosts: localhost", False),
                                  ("/var/lib/cloud/instance/cloud-config.txt", 'manage_etc_hosts: "template"', True),
                                  ("cloud/cloud-init.disabled", "", False)):
            said = a.sh(f"echo '{line}' >{file}; etcfs sync add /etc/hosts")
            expect(("cloud-init" in said) == warns, f"after '{line}' in {file}:\n{said}")


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["strace"])
