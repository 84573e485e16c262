#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Random histories of nginx, HAProxy and sshd under systemd, with Debian's units. After each `done`, the service on
each machine must serve what the cluster's files say, and each valid change must become `done`.

SEED chooses the history, and DONES how many answers each case checks.
"""

import itertools
import os
import random
import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from bare import BarePair
from containers import need_control_groups
from lib.harness import expect, until
from lib.runner import Group, run_groups

SEED = int(os.environ.get("SEED") or os.environ.get("SIM_SEED_OFFSET") or 1)
DONES = int(os.environ.get("DONES") or 500)
REBOOT_CHANCE, CASE_SECONDS = 0.06, 3600
# Old workers still take connections for a moment after a reload, and sshd closes its ports while it restarts.
HANDOVER_SECONDS = 2
FIRST_NUMBER = 10_000
TAKEN_PORT = 8082
HAPROXY_MAIN = """defaults
 mode http
 timeout client 9s
 timeout connect 9s
 timeout server 9s
frontend web
 bind :8081
 default_backend n{name}
 http-request set-var(txn.a) str({number})
"""
HAPROXY_CHECK = "haproxy -c -f /etc/haproxy/haproxy.cfg -f /etc/haproxy/conf.d"


@dataclass(frozen=True)
class Service:
    """A service with two files, each of which sets one number of its answer. The files refer to each other by a name,
    so a new name is valid only if both have it."""

    unit: str
    key: str
    files: tuple  # relative to /etc
    texts: tuple
    one_path: str
    two_paths: str
    check: str
    ask: str
    options: str = ""
    taken_port: str = ""  # a line that passes the check, but that the running service refuses


SERVICES = (
    Service("nginx", "/nginx", ("nginx/conf.d/word.conf", "nginx/sites-enabled/site"),
            ("map $host $n{name} {{ default {number}; }}\n",
             'server {{ listen 8080; return 200 "$n{name} {number}"; }}\n'),
            "/etc/nginx", "/etc/nginx/conf.d /etc/nginx/sites-enabled", "nginx -t", "curl -sm 3 localhost:8080",
            taken_port=f"server {{ listen {TAKEN_PORT}; }}"),
    Service("haproxy", "/haproxy", ("haproxy/haproxy.cfg", "haproxy/conf.d/back.cfg"),
            (HAPROXY_MAIN,
             'backend n{name}\n http-request return content-type text/plain lf-string "%[var(txn.a)] {number}"\n'),
            "/etc/haproxy", "/etc/haproxy/haproxy.cfg /etc/haproxy/conf.d",
            HAPROXY_CHECK, "curl -sm 3 localhost:8081", options=f"--check '{HAPROXY_CHECK}'",
            taken_port=f"frontend other\n mode http\n timeout client 9s\n bind :{TAKEN_PORT}"),
    # sshd refuses a subsystem that is defined twice, so the first file takes over the name of the second.
    Service("ssh", "/ssh", ("ssh/sshd_config", "ssh/sshd_config.d/port.conf"),
            ("Include /etc/ssh/sshd_config.d/*.conf\nSubsystem n{name} /bin/true\nVersionAddendum {number}\n",
             "Subsystem n{following} /bin/true\nListenAddress 127.0.0.1:{number}\n"),
            "/etc/ssh", "/etc/ssh/sshd_config /etc/ssh/sshd_config.d", "sshd -t",
            "bash -c 'read -rt 3 _ _ word </dev/tcp/127.0.0.1/{second} && printf %s \"${{word%?}} {second}\"'"),
)
PORT_SOCKET = f"[Socket]\nListenStream=0.0.0.0:{TAKEN_PORT}\nAccept=yes\n[Install]\nWantedBy=sockets.target\n"


class Pair(BarePair):
    tools = ("systemd", "systemd-sysv", "dbus", "procps", "curl", "nginx-light", "haproxy", "openssh-server")
    units = ("etcfs-sync", *(service.unit for service in SERVICES))

    def start_cluster(self):
        for side in self.both:
            side.run("mkdir -p /etc/haproxy/conf.d && rm /etc/nginx/sites-enabled/default")
            side.install("/etc/default/haproxy", 'EXTRAOPTS="-f /etc/haproxy/conf.d"\n')
            side.install("/etc/systemd/system/taken.socket", PORT_SOCKET)
            side.install("/etc/systemd/system/taken@.service", "[Service]\nExecStart=/bin/true\n")
            for service, half in itertools.product(SERVICES, range(2)):
                side.install(f"/etc/{service.files[half]}", _text(service, half, 0, FIRST_NUMBER))
            side.run("systemctl restart nginx haproxy ssh && systemctl enable --now taken.socket")
        super().start_cluster()


def _text(service, half, name, number):
    return service.texts[half].format(name=name, following=name + 1, number=number)


class History:
    """What people do to one service. Each event leaves valid files in the cluster, or on their way there."""

    def __init__(self, pair, service, paths):
        self.pair, self.service, self.paths = pair, service, paths
        self.random = random.Random(f"{SEED} {service.unit} {paths}")
        self.numbers = itertools.count(FIRST_NUMBER + 1)
        self.name, self.wanted = 0, [FIRST_NUMBER] * 2
        self.events = [self.save_on_mount, self.edit_locally, self.rename_in_both, self.typo_and_undo,
                       self.save_during_pause, self.withdrawn_experiment]
        if service.taken_port:
            self.events.append(self.refused_reload)

    def step(self):
        event, side, half = map(self.random.choice, (self.events, self.pair.both, range(2)))
        print(f"{self.service.unit}: {event.__name__} on {side.name}, {self.service.files[half]}", flush=True)
        event(side, half)

    def _save(self, side, top, half, more=""):
        self.wanted[half] = next(self.numbers)
        file = f"{top}/{self.service.files[half]}"
        side.install(f"/root/{self.service.unit}.new", _text(self.service, half, self.name, self.wanted[half]) + more)
        side.run(f"{self.random.choice(('cp', 'install -m 644', 'mv'))} /root/{self.service.unit}.new {file}")

    def _wait(self, side, status=0):
        return side.run(f"etcfs rollout --wait --timeout 100s {self.service.key}", status)

    def _expect_served(self, side):
        first, second = self.wanted
        ask, answers = self.service.ask.format(second=second), []
        try:
            until(lambda: answers.append(side.run(ask, None)) or answers[-1] == f"{first} {second}", HANDOVER_SECONDS,
                  f"{self.service.unit} on {side.name} serves '{first} {second}'")
        finally:
            if len(answers) > 1:
                print(f"{self.service.unit} on {side.name} answered {answers[0]!r} at first, and then {answers[-1]!r}")
        side.run(self.service.check)

    def expect_done(self):
        self._wait(self.random.choice(self.pair.both))
        for side in self.pair.both:
            self._expect_served(side)

    def save_on_mount(self, side, half):
        self._save(side, "/etc.d", half)

    def edit_locally(self, side, half):
        self._save(side, "/etc", half)
        # A rollout waits for the edits of its own machine.
        self._wait(side)

    def rename_in_both(self, side, half):
        self.name += 1
        top = self.random.choice(("/etc", "/etc.d"))
        self._save(side, top, half)
        self._save(side, top, 1 - half)
        self._wait(side)

    def typo_and_undo(self, side, half):
        file = f"/etc.d/{self.service.files[half]}"
        side.run(f"echo 'no such setting' >>{file}")
        expect("check_failed" in (said := self._wait(side, status=1)), said)
        for each in self.pair.both:
            self._expect_served(each)
        side.run(f"etcfs undo --yes {self.service.key}")
        # Saves in quick succession count as one edit, so the undo may have taken back more than the typo.
        texts = [side.run(f"cat /etc.d/{name}") for name in self.service.files]
        self.wanted = [int(re.search(r"\b1\d{4}\b", text)[0]) for text in texts]
        self.name = int(re.search(r"\bn(\d+)\b", texts[0])[1])

    def refused_reload(self, side, half):
        self._save(side, "/etc.d", half, f"{self.service.taken_port}\n")
        expect("reload_failed" in (said := self._wait(side, status=1)), said)
        self._save(side, "/etc.d", half)

    def _pause(self, side, verb):
        side.run(f"etcfs sync {verb} {self.paths}")

    def save_during_pause(self, side, half):
        self._pause(side, "pause")
        self._save(self.random.choice(self.pair.both), "/etc.d", half)
        self._pause(side, "resume")

    def withdrawn_experiment(self, side, half):
        file, before = f"/etc/{self.service.files[half]}", list(self.wanted)
        self._pause(side, "pause")
        side.run(f"cp -p {file} /root/{self.service.unit}.old")
        self._save(side, "/etc", half)
        side.run(f"systemctl reload {self.service.unit}")
        self._expect_served(side)
        self.wanted = before
        side.run(f"cp /root/{self.service.unit}.old {file}")
        self._pause(side, "resume")


def _run_histories(pair, paths_of):
    histories = [History(pair, service, paths_of(service)) for service in SERVICES]
    for side, one in itertools.product(pair.both, histories):
        print(side.run(f"etcfs sync add --yes {one.paths} --reload {one.service.unit} {one.service.options}"), end="")
    chance, dones = random.Random(SEED), 0
    with ThreadPoolExecutor(len(histories)) as pool:
        while True:
            list(pool.map(History.expect_done, histories))
            dones += len(histories) * len(pair.both)
            if dones >= DONES:
                break
            list(pool.map(History.step, histories))
            if chance.random() < REBOOT_CHANCE:
                side = chance.choice(pair.both)
                print(f"{side.name} reboots", flush=True)
                side.reboot()
                for each in pair.both:
                    each.wait("etcfs get /haproxy/haproxy.cfg", f"{each.name} has a quorum")
    print(f"seed {SEED}: the services confirmed {dones} times that they were done")


def services_in_one_path_serve_what_is_done(pair):
    _run_histories(pair, lambda service: service.one_path)


def services_in_two_paths_serve_what_is_done(pair):
    _run_histories(pair, lambda service: service.two_paths)


if __name__ == "__main__":
    run_groups(Group(Pair, services_in_one_path_serve_what_is_done),
               Group(Pair, services_in_two_paths_serve_what_is_done),
               needs=["ip", "nsenter", "unshare", "mmdebstrap"], prepare=need_control_groups, seconds=CASE_SECONDS)
