#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs service add --restart under the real systemd, beginning with the drop-in of release 0.7.0."""

from functools import partial

from containers import need_control_groups
from lib.harness import expect, save, until
from lib.runner import Group, after, run_groups
from recipes import wait_for
from test_packages_long import PATIENCE, READY_SECONDS, Packages, wait_healthy

APP = """[Service]
User=daemon
EnvironmentFile=/etc.d/app/env
ExecStart=/bin/sh -c 'echo start >>/var/tmp/%N; sleep infinity & wait'
Restart=on-failure
[Install]
WantedBy=multi-user.target
"""
DROP_IN_OF_0_7_0 = """# To undo this, run: etcfs service remove app
[Unit]
Wants=etcfsd.service
After=etcfsd.service

[Service]
ExecStartPre=-+/usr/bin/etcfs service starting app
"""
# The loader of each process in the unit then writes a file, whose owner shows who has obeyed the environment.
TRACED = r"printf 'LD_DEBUG=libs\nLD_DEBUG_OUTPUT=/var/tmp/trace\n' >/etc.d/app/env"
WATCHER = "systemctl show -P InvocationID etcfs-reload@{}"


def _expect_starts(machine, count, script=":"):
    """Runs the script, waits for the watcher, and counts the starts of the service since the last call."""
    machine.run(script)
    wait_for(machine, "systemctl is-active app && etcfs rollout /app && echo all done", "all done")
    machine.run("etcfs rollout --wait /app")
    starts = machine.run("cat /var/tmp/app; truncate -s 0 /var/tmp/app").count("start")
    expect(starts == count, f"{starts} starts instead of {count} after: {script}")


def an_upgrade_takes_our_command_out_of_the_unit(site):
    machine = site[1]
    site.install(machine, site.package)
    machine.run(f"cd /root && etcfs setup n1={machine.address}")
    for name in "app", "plain":
        save(machine / f"etc/systemd/system/{name}.service", APP)
    machine.run("systemctl enable --now etcfsd")
    wait_healthy(machine)
    machine.run("install -d -o daemon /etc.d/app && touch /etc.d/app/env && systemctl enable --now app plain && "
                "systemctl start etcfs-reload@plain")
    wait_for(machine, "wc -l </var/tmp/plain", "2")
    _expect_starts(machine, 2, "etcfs service add app --restart")
    save(machine / "etc/systemd/system/app.service.d/etcfs-service-app.conf", DROP_IN_OF_0_7_0)
    expect("service starting" in machine.run("systemctl daemon-reload && systemctl show -P ExecStartPre app"),
           "etcfs runs in the unit")
    before = {name: machine.run(WATCHER.format(name)) for name in ("app", "plain")}

    site.install(machine, site.package)
    expect("etcfs" not in machine.run("systemctl show app | grep ^Exec"), "no command of ours runs in the unit")
    until(lambda: machine.run(WATCHER.format("app")) != before["app"], READY_SECONDS, "the watcher was restarted")
    expect(machine.run(WATCHER.format("plain")) == before["plain"], "but not one that would restart its service")
    _expect_starts(machine, 0)
    expect("already" in machine.run("etcfs service add app --restart"), "the drop-in is that of this release")
    expect("options" not in machine.run("etcfs health", None), "health has nothing to report")
    _expect_starts(machine, 1, TRACED)
    owners = set(machine.run("stat -c %U /var/tmp/trace.*").split())
    expect(owners == {"daemon"}, f"the environment has reached processes of {owners}")


@after(an_upgrade_takes_our_command_out_of_the_unit)
def every_kind_of_start_is_recorded(site):
    machine = site[1]
    unwatched = ("systemctl stop etcfs-reload@app && date +N=%N >/etc.d/app/env && {} && "
                 "systemctl start etcfs-reload@app")
    crash = ("systemctl kill -s KILL app && until [ -s /var/tmp/app ] && systemctl --quiet is-active app; "
             "do sleep 0.1; done")
    for start in "systemctl restart app", "systemctl stop app && systemctl start app", crash:
        _expect_starts(machine, 1, unwatched.format(start))
    # This start does nothing, so the watcher has to restart the service.
    _expect_starts(machine, 1, unwatched.format("systemctl start app"))
    _expect_starts(machine, 0, "touch /etc.d/app/env")
    machine.reboot()
    wait_healthy(machine)
    _expect_starts(machine, 1)


if __name__ == "__main__":
    run_groups(Group(partial(Packages, "bookworm", count=1), an_upgrade_takes_our_command_out_of_the_unit,
                     every_kind_of_start_is_recorded),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
