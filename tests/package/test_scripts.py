#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What the packages' scripts ask of systemd during an upgrade. Small programs replace systemctl and the daemon;
test_packages_long.py and test_upgrade_long.py use the real ones."""

import contextlib
import re
import tempfile
from pathlib import Path

from lib.former import SOURCE
from lib.harness import expect, load, save, sh
from lib.runner import run

OLDEST = re.search(r'RELEASE_OLDEST_PEER "(.*)"', load(SOURCE / "base/release.h"))[1]
SYSTEMCTL = """#!/bin/sh
case $* in
*ActiveState*) echo $STATE ;;
*MainPID*) [ $STATE = inactive ] && echo 0 || echo 7 ;;
*CanReload*) echo yes ;;
list-units*) echo etcfs-reload@web.service loaded active ;;
*is-enabled* | *daemon-reload) ;;
*) echo "$*" >>jobs ;;
esac
"""
PROGRAMS = {"systemctl": SYSTEMCTL, "deb-systemd-invoke": '#!/bin/sh\nsystemctl "$@"',
            "invoke-rc.d": '#!/bin/sh\nsystemctl $2 $1.service', "policy-rc.d": "#!/bin/sh\nexit $POLICY",
            "proc/7/exe": '#!/bin/sh\n[ -n "$RUNNING" ] && echo "etcfsd $RUNNING"'}
FORMATS = {"deb": "etcfs", "rpm": ""}


def _upgrade(package, state, replaced=OLDEST, running=OLDEST, policy=0):
    """Returns the output of the script, and the arguments of each systemctl that starts, restarts or reloads."""
    with tempfile.TemporaryDirectory() as folder:
        script = load(SOURCE / "packaging/maintainer.sh").replace("/usr/sbin/policy", f"{folder}/policy")
        script = re.sub("/(etc|proc|run)/", rf"{folder}/\1/", script)
        sh("mkdir -p proc/7 run/systemd/system etc/systemd/system/a.target.wants && "
           "touch jobs etc/systemd/system/a.target.wants/etcfs-reload@web.service", cwd=folder)
        for name, text in {**PROGRAMS, "script": f"{script}\nafter_install '{replaced}' upgrade"}.items():
            save(Path(folder, name), text)
            Path(folder, name).chmod(0o755)
        said = sh("PATH=$PWD:$PATH sh -e script", cwd=folder,
                  env={"DPKG_MAINTSCRIPT_PACKAGE": package, "STATE": state, "RUNNING": running, "POLICY": str(policy)})
        return said, load(Path(folder, "jobs")).splitlines()


def no_script_waits_for_a_unit_that_may_wait_for_the_daemon(_):
    for name, package in FORMATS.items():
        for state in "active", "activating", "inactive":
            jobs = _upgrade(package, state)[1]
            waiting = [job for job in jobs if "--no-block" not in job]
            expect(waiting == ["reload etcfsd.service"] * (state == "active"), f"{name}, {state}: waits for {waiting}")
            units = {job.split()[-1] for job in jobs} - {"etcfsd.service"}
            expect(units == {f"etcfs-{unit}.service" for unit in ("notify", "record", "reload@web", "sync")},
                   f"{name}: {jobs}")


def only_the_deb_obeys_policy_rc_d(_):
    for state in "activating", "inactive":
        said, jobs = _upgrade(FORMATS["deb"], state, policy=101)
        expect(not jobs and "policy-rc.d" in said, f"nothing is started: {jobs}\n{said}")
        expect(_upgrade(FORMATS["rpm"], state, policy=101)[1], "rpm has no such policy")


def a_daemon_that_is_too_old_keeps_running(_):
    """The second daemon was left running by an earlier installation. The program of the third no longer starts."""
    for package in FORMATS.values():
        for replaced, running in ("0.7.0~deb12", "0.7.0"), ("90", "0.1.0"), ("0.7.0", ""):
            said, jobs = _upgrade(package, "active", replaced, running)
            expect(not jobs and "systemctl stop etcfsd" in said, f"{replaced}, {running}: {jobs}\n{said}")
        for replaced, running in (f"{OLDEST}~deb12", OLDEST), ("0.7.0", "0.90.0"):
            expect("reload etcfsd.service" in _upgrade(package, "active", replaced, running)[1], f"{running} reloads")
        expect("keeps running" not in _upgrade(package, "inactive", "0.7.0", "")[0], "a stopped daemon needs no steps")


def _package_scripts(old, new, rpm_versions=2):
    """What the rpm's %post and the deb's postinst print, if after_install only prints its direction."""
    scriptlet = load(SOURCE / "packaging/etcfs.spec").split("%post\n#FUNCTIONS#")[1].split("%preun")[0]
    scriptlet = scriptlet.replace("%%", "%").replace("%{version}", new)
    postinst = load(SOURCE / "debian/etcfs.postinst").replace("dpkg-query", "dpkg_query")
    stubs = (f". {SOURCE}/packaging/maintainer.sh; has_systemd() {{ :; }}; running_release() {{ echo {old}; }}; "
             f"after_install() {{ echo $2; }}; dpkg_query() {{ echo {new}~deb12; }}")
    return [sh(f"{stubs}; set -- {rpm_versions}\n{scriptlet}"),
            sh(f"{stubs}; set -- configure '{old and f'{old}~deb12'}'\n{postinst}")]


def only_an_upgrade_points_to_its_steps(_):
    for said in _package_scripts("0.9.0", "0.10.0"):
        heading, page = re.fullmatch(r'etcfs: .* "(.*)" in /usr/share/doc/etcfs/(\S+)\nupgrade\n', said).groups()
        expect(page in load(SOURCE / "debian/docs").split(), f"the packages install {page}")
        expect(f"# {heading}\n" in load(SOURCE / page), f"{page} has the section: {said}")
    for said in *_package_scripts("0.10.0", "0.9.0"), *_package_scripts("", "0.10.0", rpm_versions=1):
        expect("etcfs:" not in said, f"a downgrade and a first installation have no steps: {said}")


def versions_are_compared_by_their_numbers(_):
    """As text or as fractions, 0.10.0 would come before 0.9.0."""
    for package in FORMATS.values():
        major, minor, _ = OLDEST.split(".")
        newer = f"{major}.{10 ** len(minor)}.0"
        expect("reload etcfsd.service" in _upgrade(package, "active", newer, newer)[1], f"{newer} is not too old")
    for old, new, direction in ("0.9.0", "0.10.0", "upgrade"), ("0.10.0", "0.9.0", "downgrade"):
        for said in _package_scripts(old, new):
            expect(said.splitlines()[-1] == direction, f"from {old} to {new}: {said}")


def all_agree_on_the_oldest_release(_):
    for path, name in (("maintainer.sh", "RELEASE_OLDEST_PEER="),
                       ("ansible/roles/etcfs/vars/main.yml", "etcfs_oldest_peer: ")):
        expect(f"\n{name}{OLDEST}\n" in load(SOURCE / "packaging" / path), f"{path} names {OLDEST}")
    marked = sh("grep -rIhoE 'COMPAT [0-9.]+[0-9]' api base cli client fs mountd packaging raft replica store sync",
                cwd=SOURCE, status=None)
    expect(set(marked.splitlines()) <= {f"COMPAT {OLDEST}"}, f"no code is left for an older release:\n{marked}")


if __name__ == "__main__":
    run(contextlib.nullcontext(), no_script_waits_for_a_unit_that_may_wait_for_the_daemon,
        only_the_deb_obeys_policy_rc_d, a_daemon_that_is_too_old_keeps_running, versions_are_compared_by_their_numbers,
        only_an_upgrade_points_to_its_steps, all_agree_on_the_oldest_release)
