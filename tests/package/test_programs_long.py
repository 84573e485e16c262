#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Real programs keep their files on the mount of n1, which has the default settings. Through each event, they
must answer without an error, and follow the next change of n2 without a restart."""

import contextlib
import itertools
from functools import partial

from containers import need_control_groups
from lib.harness import Worker, expect, save, until
from lib.runner import Group, run_groups
from recipes import wait_for
from test_packages_long import PATIENCE, READY_SECONDS, Packages, two_commands_make_three_machines_a_cluster

DAEMON = "$(cat /var/lib/etcfs/lock)"
VERSIONS = itertools.count(1)
LOAD = "cp /etc.d/app/version /run/{0}.new && mv /run/{0}.new /run/{0}"
UNITS = {
    "watcher.service": "[Service]\nExecStart=sh -c 'inotifywait --monitor --event moved_to /etc.d/app 2>&1 | "
                       f"while read -r line; do {LOAD.format('watched')}; done'",
    "loader.path": "[Path]\nPathChanged=/etc.d/app/version",
    "loader.service": f"StartLimitIntervalSec=0\n[Service]\nType=oneshot\nExecStart=sh -c '{LOAD.format('loaded')}'",
    "follower.service": "[Service]\nExecStart=tail --follow /etc.d/app/log\nStandardOutput=truncate:/run/followed",
    "sandboxed.service": "[Service]\nExecStart=sleep infinity\nWorkingDirectory=/etc.d/app\n"
                         "BindReadOnlyPaths=/etc.d/app:/mnt",
}
SANDBOX = "/proc/$(systemctl show --property MainPID --value sandboxed)"
# Each command prints the version that a program is using.
PROGRAMS = {
    "nginx": "curl --fail --silent --show-error http://127.0.0.1:8080/version",
    "sshd": "ssh -q -o BatchMode=yes -o StrictHostKeyChecking=no -i /root/key 127.0.0.1 true",
    "sudo": "sudo --list --other-user nobody 2>&1 | sed -n 's|.*/bin/echo ||p'",
    "systemd": "systemd-run --quiet --wait --pipe --property EnvironmentFile=/etc.d/app/environment printenv VERSION",
    "inotifywait": "cat /run/watched",
    "a path unit": "cat /run/loaded",
    "tail": "tail --lines 1 /run/followed",
    "a working directory": f"cat {SANDBOX}/cwd/version",
    "a bind mount": f"cat {SANDBOX}/root/mnt/version",
}


class Services(Packages):
    def __enter__(self):
        super().__enter__()
        try:
            self._prepare(self[1])
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def _prepare(self, machine):
        for each in self.machines:
            self.install(each, self.package)
        two_commands_make_three_machines_a_cluster(self)
        self.key = machine.run("ssh-keygen -q -t ed25519 -N '' -f /root/key && cat /root/key.pub").strip()
        machine.run("mkdir /etc.d/app && echo '127.0.0.1 n1' >>/etc/hosts")
        self.change()
        for name, text in UNITS.items():
            save(machine / "etc/systemd/system" / name,
                 f"[Unit]\nDefaultDependencies=no\nAfter=etcfsd.service\n{text}\n"
                 "[Install]\nWantedBy=multi-user.target\n")
        save(machine / "etc/nginx/conf.d/app.conf", "server { listen 127.0.0.1:8080; root /etc.d/app; }\n")
        save(machine / "etc/ssh/sshd_config.d/app.conf", "AuthorizedKeysFile /etc.d/app/keys\nUsePAM no\n")
        machine.run("ln -s /etc.d/app/sudoers /etc/sudoers.d/app && systemctl daemon-reload && "
                    f"systemctl enable --now nginx ssh {' '.join(UNITS)} && systemctl restart nginx ssh")
        self.wait_current()

    def change(self):
        self.version = version = next(VERSIONS)
        files = {"keys": f'command="echo {version}" {self.key}', "sudoers": f"nobody ALL = /bin/echo {version}",
                 "environment": f"VERSION={version}", "version": version}
        saves = " && ".join(f"echo '{text}' >new && mv new {name}" for name, text in files.items())
        self[2].run(f"cd /etc.d/app && echo {version} >>log && {saves}")

    def wait_current(self):
        for name, command in PROGRAMS.items():
            until(lambda command=command: self[1].run(command, None) == f"{self.version}\n", READY_SECONDS,
                  f"{name} uses version {self.version}")

    def ask_all(self):
        for name, command in PROGRAMS.items():
            answer = self[1].run(command)
            expect(answer.strip().isdigit(), f"{name} answers {answer!r}")

    @contextlib.contextmanager
    def in_use(self):
        client = Worker(self.ask_all)
        try:
            yield self[1]
            self.ask_all()
            self.wait_current()
            self.change()
            self.wait_current()
        finally:
            client.stop()


@contextlib.contextmanager
def _without_quorum(site):
    for machine in site.machines[1:]:
        machine.run("systemctl stop etcfsd")
    try:
        yield
    finally:
        for machine in site.machines[1:]:
            machine.run("systemctl start --no-block etcfsd")
    wait_for(site[2], "touch /etc.d/back && echo saved", "saved")


def a_reload_and_a_restart(site):
    for verb in "reload", "restart":
        with site.in_use() as machine:
            machine.run(f"systemctl {verb} etcfsd")


def a_crash_and_a_freeze(site):
    for signal in "KILL", "STOP":
        with site.in_use() as machine:
            machine.run(f"kill -{signal} {DAEMON}")
            site.change()


def the_loss_of_the_leader(site):
    site[3].run("etcfs leader move n3")
    with site.in_use():
        site[3].run("systemctl kill --signal KILL etcfsd")


def a_crash_without_a_quorum(site):
    with site.in_use() as machine, _without_quorum(site):
        site.ask_all()
        machine.run(f"kill -KILL {DAEMON}")
        site.ask_all()


def a_boot_without_a_quorum(site):
    with _without_quorum(site):
        site[1].reboot()
        site.wait_current()
    site.change()
    site.wait_current()


def a_full_disk(site):
    site[1].run(f"systemctl stop {' '.join(UNITS)} etcfsd && cd /var/lib && cp -a etcfs saved && "
                "mount -t tmpfs -o size=200m,mode=700 small etcfs && cp -a saved/. etcfs && "
                f"systemctl start etcfsd {' '.join(UNITS)}")
    site.wait_current()
    with site.in_use() as machine:
        machine.run("! cat /dev/zero >/var/lib/etcfs/filler")
        site[2].run("for n in $(seq 40); do head -c 1000000 /dev/urandom >/etc.d/large; done")
        site.change()
        site.ask_all()
        machine.run("rm /var/lib/etcfs/filler")


if __name__ == "__main__":
    run_groups(Group(partial(Services, "bookworm"), a_reload_and_a_restart, a_crash_and_a_freeze,
                     the_loss_of_the_leader, a_crash_without_a_quorum, a_boot_without_a_quorum, a_full_disk),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
