#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""docs/sync.md and docs/access.md on three machines with systemd, the Debian package, and different other packages.

    BUILDDIR=build tests/package/test_sync_long.py [SUITE...]
"""

import contextlib
import itertools
import json
import shlex
import time
from functools import partial

from containers import SPARES, TOOLS, need_control_groups
from lib.harness import expect, scaled, until
from lib.runner import Group, after, run_groups
from manual import Page, confirmed, expect_all_run, follow, paste
from recipes import IMPORT_NGINX, LINK_NGINX, SECONDS, SOFTWARE, block, wait_for
from test_packages_long import (PATIENCE, SUITES, Packages, files, repack, two_commands_make_three_machines_a_cluster,
                                wait_healthy)

PAGE, ACCESS = Page("docs/sync.md"), Page("docs/access.md")
ADD_NGINX = block(SOFTWARE, "A checked copy", "etcfs sync add")
# Each of these packages adds a user with the next free id, some from the lowest on and some from the highest.
OWN_PACKAGES = {"n1": ["uuid-runtime"], "n2": ["dnsmasq-base", "memcached", "uuid-runtime"], "n3": ["dnsmasq-base"]}
COPY = "cp /etc/hosts /root/new && echo {line} >>/root/new && "
SAVES = ("echo {line} >>/etc/hosts",
         COPY + "cat /root/new >/etc/hosts",
         COPY + "tee /etc/hosts </root/new",
         "sed -i '$a '{line} /etc/hosts",
         "printf 'Go%s\\033:wq\\n' {line} >/root/keys && vim.tiny -N -u NONE -s /root/keys /etc/hosts",
         COPY + "install -m 644 /root/new /etc/hosts",
         COPY + "rsync /root/new /etc/hosts",
         COPY + "cp /root/new /etc/hosts",
         COPY + "mv /root/new /etc/hosts",
         COPY + "mv /root/new /run/new && mv /run/new /etc/hosts")
SITE = "/etc/nginx/conf.d/test.conf"
COUNT_RELOADS = "[Service]\nExecReload=/bin/sh -c 'echo reloaded >>/var/log/reloads'\n"
PASSWORD, CRON_SECONDS = "Seven-grey-herons-4", 150
SSH = "ssh -F none -o StrictHostKeyChecking=no -o LogLevel=error"
WAYS_IN = {"anna": f"{SSH} -o BatchMode=yes -i /anna",
           "bert": f"SSH_ASKPASS=/root/password SSH_ASKPASS_REQUIRE=force {SSH} -o PreferredAuthentications=password"}
SYNCED = "/etc/hosts /etc/nginx /etc/ssh/keys /etc/sudoers.d /etc/cron.d"
PID = "systemctl show --property MainPID --value etcfs-sync"
AFTER_DPKG_SECONDS = 0.5  # an edit of the first 0.1 s is held like those of dpkg
NUMBERS = itertools.count(1)


class Machines(Packages):
    tools = (*TOOLS, "rsync", "vim-tiny")
    spares = ("dnsmasq-base", "memcached", "uuid-runtime", "sysstat", "libnginx-mod-stream", "nginx-common")
    units = ("etcfsd", "etcfs-sync")

    def others(self, machine):
        return [other for other in self.machines if other is not machine]

    def install(self, machine, package):
        said = super().install(machine, package)
        time.sleep(scaled(AFTER_DPKG_SECONDS))
        return said


def run_dpkg(machine, command):
    machine.run(command)
    time.sleep(scaled(AFTER_DPKG_SECONDS))


def install_spare(machine, name):
    run_dpkg(machine, f"dpkg --install {SPARES}/{name}/*.deb")


def paths(machine):
    return json.loads(machine.run("etcfs sync --json 2>/dev/null", None))["paths"]


def wait_same(*machines):
    for machine in machines:
        until(lambda machine=machine: all(path["state"] == "same" for path in paths(machine)), SECONDS,
              f"nothing is held or waits on {machine.name}")


def wait_held(machine, file, reason):
    """The service has decided so, and the command says the same."""
    wait_for(machine, f"journalctl -u etcfs-sync | grep sync_held | grep -F '\"{file}\"'", reason)
    said = machine.run("etcfs sync", 1)
    expect(any(f"held     {file}: " in line and reason in line for line in said.splitlines()), said)
    return said


def pass_a_change(site, sender):
    """A change that is made now reaches all. So an earlier one has had the time to do so."""
    name = f"host-{next(NUMBERS)}.test"
    sender.run(f"echo 10.0.1.1 {name} >>/etc/hosts")
    for machine in site.machines:
        wait_for(machine, "cat /etc/hosts", name)


def contents(machine):
    """All that is synced, with modes and owners."""
    return machine.run(f"find {SYNCED} -printf '%p %M %u:%g %l\\n' -type f -exec md5sum {{}} + 2>&1 | sort; "
                       "getent shadow anna bert; getent group sudo", None)


def server(text):
    return f"echo 'server {{ listen 127.0.0.1:8080; return 200 {text}; }}'"


def wait_served(machines, text):
    for machine in machines:
        wait_for(machine, "curl -s http://127.0.0.1:8080/", text)


def expect_shared(site, sender):
    text = f"page-{next(NUMBERS)}."
    sender.run(f"{server(text)} >{SITE}")
    wait_served(site.machines, text)


def reloads(site):
    return [machine.run("cat /var/log/reloads", None).count("reloaded") for machine in site.machines]


def sudo_by_ssh(site, user, machine, command="id -un"):
    """From n1, which has the key and the password."""
    there = shlex.quote(f"sudo --stdin --prompt= {command}")
    return site[1].run(f"/root/password | {WAYS_IN[user]} {user}@{machine.address} {there}")


def expect_administrator(site, user, machine):
    said = sudo_by_ssh(site, user, machine)
    expect(said.endswith("root\n"), f"{user} logs in at {machine.name}, and has sudo:\n{said}")


def three_different_machines_are_a_cluster(site):
    package = repack(site.package, site.folder, "1.0")
    for machine in site.machines:
        name = machine.name
        (machine / "etc/hosts").write_text(f"127.0.0.1\tlocalhost\n127.0.1.1\t{name}\n\n::1\tip6-localhost\n")
        (machine / "etc/systemd/system/nginx.service.d").mkdir()
        (machine / "etc/systemd/system/nginx.service.d/count.conf").write_text(COUNT_RELOADS)
        machine.run(f"echo {name} >/etc/hostname && hostname {name} && systemctl daemon-reload")
        for spare in OWN_PACKAGES[name]:
            install_spare(machine, spare)
        site.install(machine, package)
        expect(machine.run("systemctl is-enabled etcfs-sync; systemctl is-active etcfs-sync", None)
               == "disabled\ninactive\n", "the installation does not start the unit")
    expect(site[1].run("id -u uuidd") != site[2].run("id -u uuidd"), "the user of a package has different ids")
    two_commands_make_three_machines_a_cluster(site)


def the_first_machine_sends_and_the_others_ask(site):
    site[1].run(f"{server('first')} >{SITE} && systemctl reload nginx")
    site[2].run(f"{server('second')} >{SITE}")
    paste(site[1], ADD_NGINX)
    said = site[2].answer(ADD_NGINX, ["y"], "] ")
    expect("return 200 first" in said and "return 200 second" in said, f"it shows the difference:\n{said}")
    site[2].run("grep -r 'return 200 second' /etc/etcfs-sync/.kept")
    add, = PAGE.take("Adding a path")
    for machine in site.machines:
        paste(machine, add.text)
    site[3].run(ADD_NGINX)  # It has only the files of the package, so it needs no yes.
    wait_served(site.machines, "first")
    paste(site[3], "echo '10.0.0.9 db' >> /etc/hosts")
    for machine in site.machines:
        wait_for(machine, "getent hosts db", "10.0.0.9")
        machine.run("systemctl is-enabled etcfs-sync && systemctl is-active etcfs-sync")
    wait_same(*site.machines)


def watch_hosts(site, machine):
    """A process that ends at the first event, and its output."""
    log = site.folder / f"{machine.name}.events"
    watcher = machine.start("exec inotifywait --event moved_to --include '/hosts$' /etc", log)
    until(lambda: "established" in log.read_text(), SECONDS, "the watch begins")
    return watcher, log


def each_way_to_save_hosts_arrives_with_an_event(site):
    for save, sender in zip(SAVES, itertools.cycle(site.machines)):
        line = f"10.0.2.1 saved-{next(NUMBERS)}.test"
        watchers = {machine: watch_hosts(site, machine) for machine in site.others(sender)}
        sender.run(save.format(line=shlex.quote(line)))
        for machine, (watcher, log) in watchers.items():
            until(lambda log=log: "MOVED_TO hosts" in log.read_text(), SECONDS, f"an event on {machine.name}: {save}")
            watcher.communicate("")
            expect(line in machine.run("cat /etc/hosts"), f"the file is there at the event: {save}")
        wait_same(*site.machines)
        for machine in site.machines:
            expect(machine.run("grep ^127.0.1.1 /etc/hosts") == f"127.0.1.1\t{machine.name}\n", f"its own name: {save}")
            expect(machine.run("grep -v ^127.0.1.1 /etc/hosts") == machine.run("cat /etc.d/hosts"), f"the rest: {save}")
            expect(machine.run("stat -c %F:%a:%U /etc/hosts") == "regular file:644:root\n", f"a plain file: {save}")


def a_good_change_reloads_nginx_once_on_all(site):
    both = f"{server('together')} >conf.d/test.conf; echo 'gzip_vary on;' >conf.d/vary.conf"
    for sender, change, served in (
            (site[2], f"{server('saved')} >{SITE}", "saved"),
            (site[3], f"cd /etc.d/nginx && etcfs together . sh -c {shlex.quote(both)}", "together"),
            (site[1], "EDITOR=\"sed -i 's/^worker_processes .*/worker_processes 4;/'\" "
                      "etcfs edit /etc.d/nginx/nginx.conf", "together")):
        once = [count + 1 for count in reloads(site)]
        paste(sender, change)
        wait_served(site.machines, served)
        until(lambda once=once: all(map(int.__ge__, reloads(site), once)), SECONDS, f"all reload after {change}")
        pass_a_change(site, sender)
        wait_same(*site.machines)
        expect(reloads(site) == once, f"{reloads(site)} reloads, not {once}, after {change}")
    for machine in site.machines:
        wait_for(machine, "echo is $(cat /proc/$(cat /run/nginx.pid)/task/*/children | wc -w) workers", "is 4 workers")


def an_error_in_the_files_of_nginx_reaches_no_other_machine(site):
    sender, right, before = site[1], site[1].run(f"cat {SITE}"), reloads(site)
    sender.run("echo 'listen-metrics-urls = http://127.0.0.1:2381' >>/etc/etcfsd.conf && systemctl reload etcfsd")
    sender.run("etcfs rollout --wait /nginx")  # A typo made before sync has reconnected would hold its reload, too.
    sender.run(f"echo 'no_such_directive;' >>{SITE}")
    expect("unknown directive" in wait_held(sender, SITE, "nginx -t"), "the command shows the output of the check")
    for command in ("etcfs status", "cat /etc.d/.etcfs/health"):
        wait_for(sender, command, "etcfs sync")
    wait_for(sender, "curl -s http://127.0.0.1:2381/metrics", "\netcfs_sync_held_files 1\n")
    sender.run(f"etcfs sync push {SITE}", 1)
    pass_a_change(site, sender)
    for machine in site.others(sender):
        expect(machine.run(f"cat {SITE} /etc.d/nginx/conf.d/test.conf") == 2 * right, f"{machine.name} is untouched")
    expect(reloads(site) == before, "nginx was not reloaded")
    expect_shared(site, sender)
    wait_same(*site.machines)


def an_error_on_the_mount_reaches_no_machine(site):
    right, before = site[1].run(f"cat {SITE}"), reloads(site)
    site[1].run("cd /etc.d/nginx && etcfs together --check 'nginx -t' . sh -c 'echo wrong >>conf.d/test.conf'", 1)
    expect(site[1].run("cat /etc.d/nginx/conf.d/test.conf") == right, "with --check, the cluster does not get it")
    site[1].run("echo wrong >>/etc.d/nginx/conf.d/test.conf")
    for machine in site.machines:
        wait_held(machine, SITE, "change was not applied")
        expect(machine.run(f"cat {SITE}") == right, f"{machine.name} keeps its file")
    expect(reloads(site) == before, "nginx was not reloaded")
    site[1].run(f"{server('repaired')} >/etc.d/nginx/conf.d/test.conf")
    wait_served(site.machines, "repaired")
    wait_same(*site.machines)


def an_owner_travels_by_name(site):
    file = "/etc/nginx/owned"
    site[1].run(f"install -o uuidd -g uuidd -m 640 /dev/null {file}")
    wait_for(site[2], f"stat -c %U:%G:%a {file}", "uuidd:uuidd:640")
    wait_held(site[3], file, "user or group does not exist")
    install_spare(site[3], "uuid-runtime")
    wait_for(site[3], f"stat -c %U:%G:%a {file}", "uuidd:uuidd:640")
    # Sync may have installed the file while dpkg ran. Until its next listing, it would blame dpkg for the removal.
    site[3].run("etcfs rollout --wait /etc/nginx")
    site[3].run(f"rm {file}")
    wait_same(*site.machines)


def a_new_user_logs_in_at_all_and_has_sudo(site):
    own = "awk -F: '$3 < 1000 || $3 > 59999' /etc/passwd; grep -v '^bert:' /etc/shadow"
    site[2].run("echo root:of-n2-alone | chpasswd")
    before = [machine.run(own) for machine in site.machines]
    add, make = ACCESS.take("Accounts")
    for machine in site.machines:
        paste(machine, confirmed(add.text))
    site[1].answer(make.text, [PASSWORD, PASSWORD])
    site[1].run(f"echo '#!/bin/sh\necho {PASSWORD}' >/root/password && chmod 700 /root/password")
    for machine in site.others(site[1]):
        wait_for(machine, "getent shadow bert", site[1].run("getent shadow bert"))
        wait_for(machine, "id bert", "(sudo)")
        expect_administrator(site, "bert", machine)
        expect(machine.run("stat -c %U /home/bert") == "bert\n", "the login has made the home directory")
        machine.run("pwck --read-only --quiet && grpck --read-only")
    expect([machine.run(own) for machine in site.machines] == before, "root and the users of packages stay local")


def a_key_and_a_rule_count_on_all(site):
    add, admit = ACCESS.take("sudo, SSH keys and cron")
    for machine in site.machines:
        paste(machine, confirmed(add.text))
        machine.run("etcfs sync add --yes /etc/cron.d")
    site[2].run(f"useradd anna && echo anna:{PASSWORD} | chpasswd")
    site[1].run("ssh-keygen -q -t ed25519 -N '' -f /anna")
    site[1].run("echo 'anna ALL=(ALL) ALL' >/root/typed")
    paste(site[1], f"export EDITOR='cp /root/typed'\n{admit.text}")
    for machine in site.machines:
        wait_for(machine, "getent shadow anna", site[2].run("getent shadow anna"))
        wait_for(machine, "cat /etc/ssh/keys/anna", "ssh-ed25519")
        wait_for(machine, "cat /etc/sudoers.d/anna", "ALL=(ALL)")
        expect_administrator(site, "anna", machine)


def an_error_in_sudoers_reaches_no_other_machine(site):
    sender, file = site[2], "/etc/sudoers.d/anna"
    right = sender.run(f"cat {file}")
    sender.run(f"echo 'anna ALL=(ALL ALL' >{file}")
    expect("syntax error" in wait_held(sender, file, "visudo"), "the command shows the output of the check")
    pass_a_change(site, sender)
    for machine in site.others(sender):
        expect(machine.run(f"cat {file} /etc.d/sudoers.d/anna") == 2 * right, f"{machine.name} is untouched")
        expect_administrator(site, "anna", machine)
    sender.run(f"etcfs sync pull {file}")
    expect_administrator(site, "anna", sender)
    wait_same(*site.machines)


def cron_starts_a_job_on_all_or_on_one(site):
    for machine in site.machines:
        machine.run("echo '#!/bin/sh\ndate +%H:%M >>/etc.d/reports' >/usr/local/bin/make-report && "
                    "chmod +x /usr/local/bin/make-report")
    follow(site, SOFTWARE, "Running a cron job on only one machine", machine=3)
    for machine in site.machines:
        until(lambda machine=machine: "'make-report')" in machine.run("journalctl -u cron"), CRON_SECONDS,
              f"cron starts the job on {machine.name}")
    site[1].run("rm /etc/cron.d/report")
    for machine in site.machines:
        wait_for(machine, "ls /etc/cron.d/report", "No such file")
        wait_for(machine, "echo $(wc -l </sys/fs/cgroup/system.slice/cron.service/cgroup.procs) process", "1 process")
    minutes = site[1].run("cat /etc.d/reports").split()
    expect(len(minutes) == len(set(minutes)) > 0, f"it ran once a minute: {minutes}")


def you_choose_a_side_for_files_that_changed_on_both(site):
    machine, main = site[2], "/etc/nginx/nginx.conf"
    machine.run("systemctl stop etcfs-sync")
    for each in (site[1], machine):
        each.run(f"echo '# of {each.name}' >>{main} && {server(f'of-{each.name}')} >{SITE}")
    wait_served([site[3]], "of-n1")
    machine.run("systemctl start etcfs-sync")
    for file in (main, SITE):
        wait_held(machine, file, "both here and in the cluster")
    diff, push, pull = PAGE.take("Resolving a conflict")[0].text.splitlines()
    said = machine.run(diff, 1)
    expect(all(text in said for text in ("# of n1", "# of n2", "of-n1;", "of-n2;")), f"both sides:\n{said}")
    said = machine.run(push)
    expect(f"published  {main}" in said and f"held     {SITE}" in said, f"the other hold stays:\n{said}")
    paste(machine, pull)
    wait_served(site.machines, "of-n1")
    for each in site.machines:
        wait_for(each, f"tail -n 1 {main}", "# of n2")
    machine.run("grep -r 'return 200 of-n2' /etc/etcfs-sync/.kept")
    wait_same(*site.machines)


def expect_no_harm(site, machine, command, holds):
    """Runs dpkg on one machine. These files are then held there, and the others notice nothing."""
    def of_others():
        return [other.run(f"cat /var/log/reloads; find {SYNCED} /etc.d/nginx /etc.d/cron.d ! -name hosts "
                          "-printf '%p %i %C@\\n'") for other in site.others(machine)]
    before = of_others()
    run_dpkg(machine, command)
    for file, reason in holds.items():
        wait_held(machine, file, reason)
    pass_a_change(site, machine)
    expect(of_others() == before, f"the other machines are untouched by {command}")


def a_package_comes_and_goes_on_one_machine(site):
    """No other machine has the program of that job, or the module of that link."""
    machine, holds = site[2], ("/etc/cron.d/sysstat", "/etc/nginx/modules-enabled/50-mod-stream.conf")
    expect_no_harm(site, machine, f"dpkg --install {SPARES}/sysstat/*.deb {SPARES}/libnginx-mod-stream/*.deb",
                   dict.fromkeys(holds, "while dpkg was running"))
    expect_shared(site, machine)
    expect_shared(site, site[1])
    wait_same(*site.machines[::2])
    expect_no_harm(site, machine, "dpkg --purge sysstat libnginx-mod-stream", {})
    wait_same(*site.machines)


def an_upgraded_conffile_waits_for_all_machines(site):
    """The next version of nginx-common is the installed one with another line in that file."""
    file = "/etc/nginx/fastcgi_params"
    upgrade = (f"dpkg-deb --raw-extract {SPARES}/nginx-common/*.deb /root/next && echo '# new' >>/root/next{file} && "
               "sed -i 's/^Version: .*/&+1/' /root/next/DEBIAN/control && dpkg-deb -Znone --build /root/next && "
               "dpkg --install /root/next.deb")
    for machine in site.machines[:-1]:
        expect("# new" not in machine.run(f"cat {file}"), f"{machine.name} has the file of its own version")
        expect_no_harm(site, machine, upgrade, {file: "while dpkg was running"})
    run_dpkg(site.machines[-1], upgrade)
    wait_same(*site.machines)
    for machine in site.machines:
        expect(machine.run(f"tail -qn 1 {file} /etc.d/nginx/fastcgi_params") == 2 * "# new\n", "all have the new file")


@contextlib.contextmanager
def alone(site, machine):
    for other in site.others(machine):
        other.run("systemctl stop etcfsd")
    try:
        yield
    finally:
        for other in site.others(machine):
            other.run("systemctl start --no-block etcfsd")


def a_machine_without_a_quorum_boots_and_sends_its_edits_later(site):
    def edit(name):
        expect_administrator(site, "anna", machine)
        sudo_by_ssh(site, "bert", machine, f"sh -c 'echo 10.0.3.1 {name} >>/etc/hosts && useradd {name}'")
    machine = site[2]
    with alone(site, machine):
        edit("before-a-boot")
        machine.stop("reboot")
        machine.boot("systemctl is-active multi-user.target")
        wait_for(machine, "cat /etc.d/.etcfs/health", "serving its last state")
        edit("after-a-boot")
        wait_served([machine], site[1].run("curl -s http://127.0.0.1:8080/"))
        expect("a-boot" not in site[1].run("cat /etc/hosts /etc/passwd"), "nothing passes without a quorum")
    for each in site.machines:
        for name in ("before-a-boot", "after-a-boot"):
            wait_for(each, f"getent hosts {name}", "10.0.3.1")
            wait_for(each, f"id {name}", "uid=")
        wait_healthy(each)
    wait_same(*site.machines)


def an_upgrade_of_etcfs_restarts_the_unit(site):
    package = repack(site.package, site.folder, "2.0")
    for machine in site.machines:
        pid, before = machine.run(PID), reloads(site)
        site.install(machine, package)
        expect(machine.run(PID) not in (pid, "0\n"), "another process runs")
        wait_for(machine, f"readlink /proc/$({PID})/exe", "/usr/bin/etcfs\n")
        pass_a_change(site, machine)
        expect(reloads(site) == before, "nginx was left alone")
    wait_same(*site.machines)


def a_link_to_the_mount_is_replaced(site):
    """The cluster has its files from an import, and none from a synced path."""
    for machine in site.machines:
        machine.run("etcfs sync remove /etc/nginx && nginx -t && test -f /etc.d/nginx/nginx.conf")
    site[1].run("rm -r /etc.d/nginx")
    paste(site[1], IMPORT_NGINX)
    for machine in site.machines:
        paste(machine, LINK_NGINX)
    expect_shared(site, site[2])
    for machine in site.machines:
        expect("remove the link and try again" in machine.run(ADD_NGINX, 1), "the command names the remedy")
        paste(machine, f"etcfs service remove nginx\nrm /etc/nginx\n{ADD_NGINX}")
        machine.run("test ! -L /etc/nginx && diff -r --no-dereference /etc/nginx /etc.d/nginx")
        for sender in (machine, site[3]):  # n3 keeps its link the longest
            expect_shared(site, sender)
    wait_same(*site.machines)


def a_purge_of_nginx_on_one_machine_harms_no_other(site):
    machine = site[3]
    expect_no_harm(site, machine, "dpkg --purge nginx-light libnginx-mod-http-echo nginx nginx-common",
                   {"/etc/nginx/nginx.conf": "while dpkg was running"})
    site[1].run(f"{server('without-n3')} >{SITE}")
    wait_served(site.others(machine), "without-n3")
    machine.run("etcfs sync remove /etc/nginx")
    wait_same(*site.machines)
    wait_healthy(machine)


def a_removal_of_etcfs_leaves_the_files(site):
    machine = site[2]
    before = contents(machine)
    machine.run("dpkg --remove etcfs")
    said = machine.run("cat /proc/mounts /proc/[0-9]*/comm", None)  # a process may end meanwhile
    expect("systemd" in said and "etcfs" not in said, "nothing runs, nothing is mounted")
    expect(contents(machine) == before, "the files stay")
    site.install(machine, repack(site.package, site.folder, "3.0"))
    machine.run("systemctl start etcfsd")
    pass_a_change(site, machine)


def a_purge_of_etcfs_leaves_the_files_and_the_old_ones(site):
    before = [contents(machine) for machine in site.machines]
    for machine in site.machines[1:]:
        has_kept, said = (machine / "etc/etcfs-sync/.kept").exists(), machine.run("dpkg --purge etcfs")
        expect(("/etc/etcfs-sync was kept" in said) == has_kept, f"it says what stays:\n{said}")
        left = {path for path in files(machine) if "etcfs" in path and path not in ("/etc/etcfs-sync", "/var/lib/etcfs")
                and not path.startswith(("/etc/etcfs-sync/.kept", "/etc/etcfs-sync/.gitignore", "/var/lib/etcfs/"))}
        expect(not left, f"a purge leaves {sorted(left)}")
    site[2].run("grep -r 'return 200 second' /etc/etcfs-sync/.kept")
    site[2].reboot()
    expect(site[2].run("systemctl --failed --no-legend") == "", "no unit has failed")
    expect([contents(machine) for machine in site.machines] == before, "the files stay on all")
    for user in WAYS_IN:
        expect_administrator(site, user, site[2])


def every_block_was_run(_):
    expect_all_run([PAGE, ACCESS], {
        **dict.fromkeys(("etcfs sync export", "mkdir -p /etc/systemd"), "test_sync_boot_long.py"),
        "etcfs sync add /etc/postfix/main.cf": "test_recipes_long.py",
        "etcfs sync add /etc/nginx --check 'nginx -t'": "test_sync_revert_long.py"})


ADDED, ACCOUNTS, RECIPE = (the_first_machine_sends_and_the_others_ask, a_new_user_logs_in_at_all_and_has_sudo,
                           a_key_and_a_rule_count_on_all)
WITH_PATHS = (each_way_to_save_hosts_arrives_with_an_event, a_good_change_reloads_nginx_once_on_all,
              an_error_in_the_files_of_nginx_reaches_no_other_machine, an_error_on_the_mount_reaches_no_machine,
              an_owner_travels_by_name, you_choose_a_side_for_files_that_changed_on_both, ACCOUNTS)
WITH_ALL = (an_error_in_sudoers_reaches_no_other_machine, cron_starts_a_job_on_all_or_on_one,
            a_package_comes_and_goes_on_one_machine, an_upgraded_conffile_waits_for_all_machines,
            a_machine_without_a_quorum_boots_and_sends_its_edits_later, an_upgrade_of_etcfs_restarts_the_unit,
            a_link_to_the_mount_is_replaced, a_purge_of_nginx_on_one_machine_harms_no_other,
            a_removal_of_etcfs_leaves_the_files, a_purge_of_etcfs_leaves_the_files_and_the_old_ones)
CASES = (three_different_machines_are_a_cluster, ADDED, *WITH_PATHS, RECIPE, *WITH_ALL)
for earlier, later in ((CASES[0], [ADDED]), (ADDED, WITH_PATHS), (ACCOUNTS, [RECIPE]), (RECIPE, WITH_ALL)):
    for case in later:
        after(earlier)(case)
after(*CASES)(every_block_was_run)

if __name__ == "__main__":
    run_groups(*(Group(partial(Machines, suite), *CASES, every_block_was_run, label=suite) for suite in SUITES),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
