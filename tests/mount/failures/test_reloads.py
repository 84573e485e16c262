#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A reload keeps the mount however slow the machine is, reports it if the mount is lost, and accepts old settings."""

import os
import shlex
import signal
from concurrent.futures import ThreadPoolExecutor

from lib.harness import expect, load, sh, until
from lib.runner import run
from mount.commands.test_new_options import SECONDS, Configured


def a_reload_waits_for_the_kernel_to_forget_its_names(site):
    """The node serves meanwhile. The stopped helper stands for many cached names on a busy machine."""
    node, stops, starts = site.node, site.logged("stopping"), site.logged("starting")
    until(lambda: node.requests_for(os.stat, node / "open") < 0.5, SECONDS, "the kernel caches the name")
    (helper,) = node.helpers("etcfs-names")
    os.kill(helper, signal.SIGSTOP)
    with ThreadPoolExecutor(1) as pool:
        reload = pool.submit(site.reload)
        until(lambda: site.logged("stopping") > stops, SECONDS, "the reload begins")
        node.etcfs("backup", site.folder / "meanwhile")
        expect(site.logged("starting") == starts, "the old daemon still serves")
        os.kill(helper, signal.SIGCONT)
    expect(reload.result().returncode == 0, f"{reload.result()}")
    site.expect_unharmed("after a slow reload")


def only_new_doubtful_values_are_refused(site):
    def reload_with(**changes):
        site.write(**changes)
        return site.reload()

    expect(reload_with(quota_backend_bytes="9999").returncode != 0, "a new value is refused")
    (site.node.data / "doubtful.options").unlink()  # as under a version that kept no list
    for changes in ({}, {"log_level": "debug"}):
        reload = reload_with(**changes, quota_backend_bytes="9999")
        expect(reload.returncode == 0 and "use 9999GiB" in reload.stderr, f"the running value is a warning: {reload}")
    expect("use 9999GiB" in site.node.status()["warning"], "the status warns, too")
    for changes in ({"quota_backend_bytes": "999"}, {"quota_backend_bytes": "9999", "read_timeout": "50"}):
        expect(reload_with(**changes).returncode != 0, f"{changes} is refused")
    expect(reload_with().returncode == 0, "the value is corrected")
    expect(reload_with(quota_backend_bytes="9999").returncode != 0, "now it would be new again")
    site.write()


def months_are_understood_and_minutes_cause_a_warning(site):
    for changes, warning in (({"history": "1y"}, None), ({"history": "6 months"}, None), ({"history": "6min"}, None),
                             ({"history": "6m"}, "write 6mo for months"), ({"history_bytes": "512"}, "use 512MiB")):
        site.write(**changes)
        reload = site.reload()
        expect(reload.returncode == 0, f"{changes} is accepted: {reload}")
        expect(warning in reload.stderr if warning else "doubtful" not in reload.stderr, f"{changes}: {reload}")
    site.write()


def mistyped_paths_cause_a_warning(site):
    for changes, warning in (({"copy_to": "off"}, "not as a switch"), ({"backup_dir": "None"}, "not as a switch"),
                             ({"copy_to": "./off"}, None)):
        words = [f"--{name.replace('_', '-')}={value}" for name, value in changes.items()]
        said = sh(shlex.join([*map(str, site.node.command()), "--check", *words]) + " 2>&1", cwd=site.folder)
        expect(warning in said if warning else "doubtful" not in said, f"{changes}: {said}")


def a_reload_fails_if_it_loses_the_mount(site):
    site.write(reads="local")
    expect(site.reload().returncode == 0, "another --reads needs a new mount, which is no failure")
    site.install("exec 3<&- 4<&-; unset LISTEN_FDS")
    reload = site.reload()
    expect(reload.returncode != 0 and f"had to mount {site.node.mount} again" in reload.stderr, f"{reload}")
    expect(load(site.node / "open") == "kept", "the new mount works")
    site.install()


def a_stop_cancels_a_reload_that_is_waiting(site):
    """Otherwise a shutdown would wait for a minute, and systemd might kill the daemon before it has saved its files."""
    node = site.node
    site.write()
    expect(site.reload().returncode == 0, "the kernel may cache names again")
    stops, starts = site.logged("stopping"), site.logged("starting")
    until(lambda: node.requests_for(os.stat, node / "open") < 0.5, SECONDS, "the kernel caches the name")
    (helper,) = node.helpers("etcfs-names")
    os.kill(helper, signal.SIGSTOP)
    node.signal(signal.SIGUSR2)
    node.wait_logged(" stopping ", stops)
    node.stop()
    expect(site.logged("starting") == starts, "no new daemon was started")


if __name__ == "__main__":
    run(Configured(), a_reload_waits_for_the_kernel_to_forget_its_names, only_new_doubtful_values_are_refused,
        months_are_understood_and_minutes_cause_a_warning,
        mistyped_paths_cause_a_warning, a_reload_fails_if_it_loses_the_mount,
        a_stop_cancels_a_reload_that_is_waiting)
