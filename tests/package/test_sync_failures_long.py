#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync with the real sshd, sudo and systemd: nothing blocks a revocation, and no reload breaks a service.

    BUILDDIR=build tests/package/test_sync_failures_long.py [SUITE...]
"""

import contextlib
import time
from functools import partial

from containers import need_control_groups
from lib.harness import expect, scaled, until
from lib.runner import Group, after, run_groups
from manual import confirmed, paste
from recipes import SECONDS, wait_for
from test_packages_long import PATIENCE, SUITES, two_commands_make_three_machines_a_cluster
from test_sync_long import ACCESS, AFTER_DPKG_SECONDS, NUMBERS, SSH, Machines, wait_same

REVOCATION_SECONDS = 5
# In these scripts, $U is the user who leaves.
KEY, RULE = "/etc/ssh/keys/$U", "/etc/sudoers.d/$U"
ADMIT = f"""useradd -p hash -G sudo $U; cp /root/key.pub {KEY}; echo "$U ALL=(ALL) NOPASSWD: ALL" >{RULE}"""
# Each revocation, and a test that a machine has applied all of it.
DELETE = "userdel -f $U", "! grep -w $U /etc/passwd /etc/shadow /etc/group"
LOCK = "usermod --lock --expiredate 1 $U", "grep ^$U:! /etc/shadow"
DISARM = f"rm {KEY} {RULE}", f"test ! -e {KEY} -a ! -e {RULE}"
REMOVE = f"{DELETE[0]}; {DISARM[0]}", f"{DELETE[1]} && {DISARM[1]}"
ASKING_PACKAGE = r"""mkdir -p /root/asks/DEBIAN; cd /root/asks/DEBIAN
printf 'Package: asks\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n' >control
printf '#!/bin/sh\necho ready; cat\n' >postinst; chmod 755 postinst; dpkg-deb --build /root/asks"""
UNIT = """[Service]
Environment=UNIT=first
ExecStart=/bin/sh -c 'sleep 0.1; grep -q good {file} && echo $UNIT $(cat {file}) >/run/%N && exec sleep infinity'
{service}
[Unit]
StartLimitIntervalSec=1h
"""


class Leaver:
    """A new user with a key and sudo on all machines. n1 revokes that, and the other two are the receivers."""

    def __init__(self, site):
        self.site, self.name, self.receivers = site, f"user{next(NUMBERS)}", site.machines[1:]
        self.run(site[1], ADMIT)
        for machine in site.machines:
            until(lambda: self._access(machine) == {"ssh", "sudo"}, SECONDS, f"{self.name} can use {machine.name}")
        wait_same(*site.machines)

    def run(self, machine, script, status=0):
        return machine.run(f"set -e; U={self.name}; {script}", status)

    def on_receivers(self, script):
        for machine in self.receivers:
            self.run(machine, script)

    def _access(self, machine):
        """sudo is tried without SSH, as from a session that is still open."""
        ssh = self.run(self.site[1], f"{SSH} -o BatchMode=yes -i /root/key $U@{machine.address} echo ssh", None)
        sudo = self.run(machine, "setpriv --reuid $U --regid $U --init-groups sudo -n echo sudo", None)
        return {"ssh", "sudo"} & {*ssh.splitlines(), *sudo.splitlines()}

    def revoke(self, revocation, outage=contextlib.nullcontext()):
        """The time counts from the end of the outage."""
        script, is_applied = revocation
        with outage:
            self.run(self.site[1], script)
        began = time.monotonic()
        for machine in self.site.machines:
            until(lambda: self.run(machine, f"{is_applied} && echo applied", None).endswith("applied\n"), SECONDS,
                  f"{machine.name} applies: {script}")
        seconds = time.monotonic() - began
        for machine in self.site.machines:
            expect(not (left := self._access(machine)), f"{self.name} still has {left} on {machine.name}")
        print(f"       {seconds:.1f} s: {script}")
        expect(seconds < scaled(REVOCATION_SECONDS), f"the revocation took {seconds:.1f} s")

    @contextlib.contextmanager
    def edited_offline(self, script):
        """Only one of the receivers loses its network, so that n1 keeps a quorum."""
        stopped, unplugged = self.receivers
        stopped.run("systemctl stop etcfs-sync")
        unplugged.run("ip link set eth0 down")
        try:
            self.on_receivers(script)
            yield
            wait_same(self.site[1])
        finally:
            unplugged.run("ip link set eth0 up")
            stopped.run("systemctl start etcfs-sync")

    @contextlib.contextmanager
    def running(self, script):
        """On the receivers. The script prints `ready`, and exits at the end of its input."""
        with contextlib.ExitStack() as stack:
            for machine in self.receivers:
                log = self.site.folder / f"{machine.name}.running"
                stack.enter_context(machine.start(f"U={self.name}; {script}", log))
                until(lambda: "ready" in log.read_text(), SECONDS, f"{machine.name} runs: {script}")
            yield

    def wait_held(self):
        for machine in self.receivers:
            wait_for(machine, "etcfs sync", "held ")


def three_machines_sync_accounts_keys_and_sudoers(site):
    for machine in site.machines:
        site.install(machine, site.package)
        machine.run(f"printf '127.0.0.1 localhost\n127.0.1.1 %s\n' $(hostname) >/etc/hosts; {ASKING_PACKAGE}")
    two_commands_make_three_machines_a_cluster(site)
    site[1].run("ssh-keygen -q -t ed25519 -N '' -f /root/key && useradd -p hash -G sudo boss")
    for machine in site.machines:
        for section in ("Accounts", "sudo, SSH keys and cron"):
            paste(machine, confirmed(ACCESS.take(section)[0].text))


def the_only_key_is_revoked(site):
    leaver = Leaver(site)
    expect(site[1].run("ls /etc/ssh/keys").split() == [leaver.name], "there is no other key")
    leaver.revoke(DISARM)


def a_pushed_deletion_of_all_keys_is_applied(site):
    site[1].run("cp /root/key.pub /etc/ssh/keys/boss")
    Leaver(site).revoke((f"rm /etc/ssh/keys/* {RULE}; etcfs sync push --yes /etc/ssh/keys", DISARM[1]))


def a_deletion_or_a_lock_wins_over_a_new_password(site):
    for revocation in (DELETE, LOCK):
        leaver = Leaver(site)
        leaver.revoke(revocation, leaver.edited_offline("usermod -p $(hostname) -s /bin/bash $U"))


def a_deletion_or_a_lock_wins_over_a_held_conflict(site):
    for revocation in (DELETE, LOCK):
        leaver = Leaver(site)
        with leaver.edited_offline("usermod -p theirs $U"):
            leaver.run(site[1], "usermod -p ours $U")
        leaver.wait_held()
        leaver.revoke(revocation)


def a_revocation_wins_over_local_edits_of_access_files(site):
    for revocation in (DISARM, REMOVE, (f"echo '# left' | tee {KEY} {RULE}", f"grep left {KEY} && grep left {RULE}")):
        leaver = Leaver(site)
        leaver.revoke(revocation, leaver.edited_offline(f'echo "# edited by $U." | tee -a {KEY} {RULE}'))
        leaver.on_receivers('test $(grep -rlF "edited by $U." /etc/etcfs-sync/.kept | wc -l) = 2')


def a_local_typo_blocks_no_revocation(site):
    for revocation, file in ((DISARM, "/etc/sudoers.d/typo"), (REMOVE, RULE)):
        leaver = Leaver(site)
        leaver.on_receivers(f"echo 'typo ALL=(ALL' >>{file}")
        leaver.wait_held()
        leaver.revoke(revocation)
        leaver.on_receivers("rm -f /etc/sudoers.d/typo")


def a_busy_file_blocks_no_revocation(site):
    rewrites = "while sleep 0.03; do echo '#' >&3; echo '#' >&4; done & echo ready; cat; kill $!"
    for revocation, script in (
            (DISARM, f"exec 3>/etc/ssh/keys/$(hostname) 4>/etc/sudoers.d/$(hostname); {rewrites}"),
            (REMOVE, f"exec 3>>{KEY} 4>>{RULE}; echo ready; cat")):
        leaver = Leaver(site)
        with leaver.running(script):
            leaver.revoke(revocation)


def a_question_of_dpkg_blocks_no_revocation(site):
    leavers = {revocation: Leaver(site) for revocation in (DISARM, REMOVE)}
    with leavers[REMOVE].running("dpkg --install /root/asks.deb"):
        for revocation, leaver in leavers.items():
            leaver.revoke(revocation)
    time.sleep(scaled(AFTER_DPKG_SECONDS))


def a_disk_that_was_full_blocks_no_revocation(site):
    @contextlib.contextmanager
    def full_disk():
        leaver.on_receivers(f"cat /dev/zero >{state}/filler || true")
        try:
            yield
            for machine in leaver.receivers:
                wait_for(machine, "journalctl -u etcfs-sync", "No space left")
        finally:
            leaver.on_receivers(f"rm {state}/filler")
    leaver, state = Leaver(site), "/var/lib/etcfs-sync"
    leaver.on_receivers(f"systemctl stop etcfs-sync; cp -a {state} /root/state; mount -t tmpfs -o size=64m t {state}; "
                        f"cp -aT /root/state {state}; systemctl start etcfs-sync")
    leaver.revoke(REMOVE, full_disk())


def a_key_is_deleted_after_its_owner(site):
    leaver = Leaver(site)
    leaver.run(site[1], f"chown $U: {KEY}")
    for machine in leaver.receivers:
        wait_for(machine, f"stat -c %U /etc/ssh/keys/{leaver.name}", leaver.name)
    leaver.revoke(DELETE)
    leaver.revoke(DISARM)


def a_pause_and_a_hanging_reload_block_no_revocation(site):
    leaver = Leaver(site)
    leaver.on_receivers("echo fast >/etc/slow; etcfs sync add --yes /etc/slow "
                        "--reload 'grep fast /etc/slow || { echo hangs >/run/slow; sleep 600; }'")
    site[1].run("echo slow >/etc.d/slow")
    for machine in leaver.receivers:
        wait_for(machine, "cat /run/slow", "hangs")
    leaver.on_receivers("etcfs sync pause --users; etcfs sync pause /etc/ssh/keys /etc/sudoers.d")
    leaver.revoke(REMOVE)
    leaver.on_receivers("etcfs sync resume --all; etcfs sync remove /etc/slow")


def start_unit(machine, name, file, service=""):
    """A unit without ExecReload=. It shows in /run/NAME what it has read, and exits unless that is good."""
    (machine / f"etc/systemd/system/{name}.service").write_text(UNIT.format(file=file, service=service))
    machine.run(f"echo good >{file} && systemctl daemon-reload && systemctl start {name}")
    wait_for(machine, f"cat /run/{name}", "first good")


def save_and_wait(machine, files):
    text = f"good-{next(NUMBERS)}."
    machine.run(f"echo {text} | tee {' '.join(files.values())}")
    for name in files:
        wait_for(machine, f"cat /run/{name}", text)


def quick_saves_do_not_hit_the_start_limit(site):
    machine, files = site[1], {"named": "/etc/named", "spelled": "/etc/spelled", "watched": "/etc.d/watched"}
    for name, file in files.items():
        start_unit(machine, name, file)
    paste(machine, "etcfs sync add /etc/named --reload named\nsystemctl start etcfs-reload@watched\n"
                   "etcfs sync add /etc/spelled --reload 'systemctl restart spelled'")
    for _ in range(7):
        save_and_wait(machine, files)
    machine.run("etcfs rollout --wait /named && systemctl stop named && echo good >/etc.d/named")
    machine.run("etcfs rollout --wait /named && ! systemctl is-active named")


def a_synced_unit_file_takes_effect(site):
    file = "/etc/systemd/system/shared.service"
    for machine, options in ((site[2], "--reload shared"), (site[3], "")):
        start_unit(machine, "shared", "/etc/shared")
        machine.run(f"etcfs sync add --yes {file} {options}")
    site[3].run(f"sed -i s/first/second/ {file}")
    wait_for(site[2], "cat /run/shared", "second good")
    wait_for(site[3], "systemctl show -P Environment shared", "UNIT=second")


def a_unit_that_fails_after_its_reload_is_not_done(site):
    machine, files = site[1], {"exits": "/etc/exits", "loops": "/etc.d/loops"}
    start_unit(machine, "exits", files["exits"])
    start_unit(machine, "loops", files["loops"], "Restart=always")
    machine.run("etcfs sync add /etc/exits --reload exits && systemctl start etcfs-reload@loops")
    save_and_wait(machine, files)
    for name in files:
        said = machine.run(f"echo bad >/etc.d/{name} && etcfs rollout --wait /{name}", 1)
        expect("failed after its reload" in said, said)
    wait_for(machine, "systemctl is-failed loops", "failed")  # It has used up its start limit.
    save_and_wait(machine, files)
    for name in files:
        machine.run(f"etcfs rollout --wait /{name}")


CASES = (the_only_key_is_revoked, a_pushed_deletion_of_all_keys_is_applied,
         a_deletion_or_a_lock_wins_over_a_new_password, a_deletion_or_a_lock_wins_over_a_held_conflict,
         a_revocation_wins_over_local_edits_of_access_files, a_local_typo_blocks_no_revocation,
         a_busy_file_blocks_no_revocation, a_question_of_dpkg_blocks_no_revocation,
         a_disk_that_was_full_blocks_no_revocation, a_key_is_deleted_after_its_owner,
         a_pause_and_a_hanging_reload_block_no_revocation, quick_saves_do_not_hit_the_start_limit,
         a_synced_unit_file_takes_effect, a_unit_that_fails_after_its_reload_is_not_done)
for case in CASES:
    after(three_machines_sync_accounts_keys_and_sudoers)(case)

if __name__ == "__main__":
    run_groups(*(Group(partial(Machines, suite), three_machines_sync_accounts_keys_and_sudoers, *CASES, label=suite)
                 for suite in SUITES),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
