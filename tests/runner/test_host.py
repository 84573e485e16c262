#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A test inherits nothing from the host that it does not ask for. Each case runs the runner on an imitated host."""

import contextlib
import shlex
import sys
import tempfile
import time
from pathlib import Path

from lib.cluster import Cluster, is_mounted
from lib.harness import expect, load, sh, shifted_clocks
from lib.runner import cases_in, run

RUN = Path(__file__).resolve().with_name("run.py")
NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups"
PROXY = "http://127.0.0.1:9"


def _run(probe, before="", prefix="", options="", status=0):
    """Runs the shell script `probe` as a test, in a checkout that is private and has a space in its name. The commands
    `before` set up the host, in a mount namespace. Returns the test's output, or the runner's if no test has run."""
    with tempfile.TemporaryDirectory() as home:
        top = Path(home, "my etcfs")
        top.mkdir(mode=0o700)
        (top / "probe.sh").write_text(f"set -e\n{probe}\n")
        script = f"""umask 077; mkdir build; cd build; {before}
            {prefix} {sys.executable} -B {RUN} --source .. --per-core 1 {options} probe.sh"""
        said = sh(shlex.join(["unshare", "--mount", "sh", "-ec", script]), cwd=top, status=status)
        expect(top.stat().st_mode & 0o777 == 0o700, "the checkout stays private")
        return load(log) if (log := top / "build/probe.log").exists() else said


def _variables(options=""):
    given = f"env http_proxy={PROXY} no_proxy=intranet TZ=Asia/Kathmandu SUDO_UID=1 ETCFS_DATA_DIR=/x TEST_SEED=7"
    return dict(line.split("=", 1) for line in _run("env", prefix=given, options=options).splitlines())


def only_the_listed_variables_reach_a_test(_):
    found = _variables()
    expect(not {"http_proxy", "no_proxy", "SUDO_UID", "ETCFS_DATA_DIR"} & set(found), found)
    expect((found["TZ"], found["TEST_SEED"]) == ("UTC0", "7"), found)
    said = _run('umask; ls -A "$HOME"', "touch .gitconfig", 'env HOME="$PWD"')
    expect(said == "0022\n", f"the usual umask, and an empty home directory: {said}")


def a_test_that_downloads_gets_the_proxy_except_for_loopback(_):
    found = _variables("--downloading probe.sh")
    expect(found["http_proxy"] == PROXY and "SUDO_UID" not in found, found)
    expect({"127.0.0.1", "intranet"} <= set(found["no_proxy"].split(",")), found)


def other_users_can_run_a_private_build_without_quotes(_):
    said = _run(f"{NOBODY} $BUILDDIR/tests/program ran; echo $BUILDDIR", "mkdir tests; cp /bin/echo tests/program",
                'env BUILDDIR="$PWD"').splitlines()
    expect(said[0] == "ran" and not Path(said[1]).parent.exists(), f"it runs, and nothing is left behind: {said}")


def a_machine_that_has_just_booted_looks_older(_):
    young = shlex.join(["unshare", "--fork", *shifted_clocks(-int(time.monotonic()))])
    said = _run("cut -d. -f1 /proc/uptime", prefix=young)
    expect(int(said) >= 3600, f"the uptime is {said}")


def the_services_of_the_host_and_its_etcfs_are_out_of_reach(_):
    before = """for place in /run /var/lib /usr/local; do mount -t tmpfs tmpfs $place; done
        mkdir -p /run/systemd/system /var/lib/etcfs /usr/local/etc
        echo real | tee /var/lib/etcfs/lock >/usr/local/etc/etcfsd.conf"""
    with Cluster(1) as (node,):
        said = _run(f"find /run/systemd /var/lib/etcfs/* {node / '.etcfs'} 2>/dev/null || cat /usr/local/etc/*", before)
        expect(said == "", f"a test sees {said}")
        expect(is_mounted(node.mount), "the host keeps its mount")


def an_unsuitable_host_gets_one_sentence_before_any_test(_):
    for prefix, before, advice in (("setpriv --bounding-set=-sys_admin", "", "use sudo, or move the directory"),
                                   ("", "mount --rbind /tmp /tmp; mount -o remount,bind,noexec /tmp", "remount,exec")):
        said = _run("echo ran", before, prefix, status=1)
        expect(advice in said and said.count("\n") == 1, said)


if __name__ == "__main__":
    run(contextlib.nullcontext(), *cases_in(sys.modules[__name__]))
