#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Both recipes of docs/mount-services.md on machines with systemd, for services of different kinds. nginx runs them as
they are printed, and the other services with their own names in them. Also pg_hba.conf and timers (docs/software.md).
"""

import itertools
from dataclasses import dataclass
from functools import partial

from containers import SPARES, TOOLS, need_control_groups
from lib.harness import expect
from lib.runner import Group, after, run_groups
from manual import confirmed, paste
from recipes import IMPORT_NGINX, LINK_NGINX, MOUNTED, SOFTWARE, block, wait_for
from test_packages_long import PATIENCE, Packages, two_commands_make_three_machines_a_cluster, wait_healthy


@dataclass
class Service:
    unit: str
    package: str
    options: str
    include: str  # a command that makes it read /etc.d/NAME-own
    setting: str  # a line with the place for a number
    question: str  # a command that prints the number of the running service
    linked: str = ""  # a file in /etc that it reads, if its directory can be a link

    @property
    def own(self):
        return "/etc.d/sites" if self.unit == "nginx" else f"/etc.d/{self.unit}-own"


NGINX, *OTHERS = SERVICES = (
    Service("nginx", "nginx-common", "--check 'nginx -t'", "", "server {{ listen 8080; return 200 {}; }}",
            "curl -s 127.0.0.1:8080", "nginx/conf.d/test.conf"),
    # It exits if it is reloaded with a typo.
    Service("unbound", "unbound", "--check unbound-checkconf",
            "rm /etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf && "  # There is no internet here.
            "echo 'include-toplevel: /etc.d/unbound-own/*.conf' >/etc/unbound/unbound.conf.d/etcfs.conf",
            "server: port: 5301 version: {}", "dig +short +tries=1 @127.0.0.1 -p 5301 ch txt version.bind",
            "unbound/unbound.conf.d/test.conf"),
    # It ignores a reload.
    Service("dnsmasq", "dnsmasq", "--restart --check 'dnsmasq --test -7 /etc/dnsmasq.d,*.conf'",
            "echo conf-dir=/etc.d/dnsmasq-own >/etc/dnsmasq.d/etcfs.conf", "port={}", "ss -Hlunp | grep dnsmasq",
            "dnsmasq.d/test.conf"),
    # It cannot reload, and a socket activates it.
    Service("rsyslog", "rsyslog", "--restart --check 'rsyslogd -N1'",
            "echo '$IncludeConfig /etc.d/rsyslog-own/*.conf' >/etc/rsyslog.d/etcfs.conf",
            'module(load="imudp") input(type="imudp" port="1{}")', "ss -Hlunp | grep rsyslog", "rsyslog.d/test.conf"),
    # It executes itself again at a reload.
    Service("ssh", "openssh-server", "--check 'sshd -t'",
            "echo 'Include /etc.d/ssh-own/*.conf' >/etc/ssh/sshd_config.d/etcfs.conf", "Port 2{}",
            "ss -Hltnp | grep sshd"),
    # Its unit is only a wrapper.
    Service("postgresql", "postgresql-15",
            "--check 'runuser -u postgres -- /usr/lib/postgresql/15/bin/postgres -D /etc/postgresql/15/main -C port'",
            "echo \"include_dir '/etc.d/postgresql-own'\" >/etc/postgresql/15/main/conf.d/etcfs.conf",
            "work_mem = {}kB", "runuser -u postgres -- psql -Atc 'show work_mem'"),
)
LINKED = [service for service in SERVICES if service.linked]
NUMBERS = itertools.count(6001)


class Servers(Packages):
    tools = (*TOOLS, "unbound", "dnsmasq", "rsyslog", "postgresql", "nftables", "bind9-dnsutils")
    spares = tuple(service.package for service in SERVICES)
    units = ("etcfsd", "'etcfs-reload@*'")


def runs(machine):
    """Changes whenever one of the services is restarted."""
    return machine.run(f"systemctl show -P InvocationID postgresql@15-main {' '.join(one.unit for one in SERVICES)}")


def edit(site, files):
    number = next(NUMBERS)
    for service, path in files:
        site[1].run(f"echo '{service.setting.format(number)}' >{path}")
    return str(number)


def expect_served(site, files, number):
    for machine, (service, _) in itertools.product((site[1], site[2]), files):
        wait_for(machine, service.question, number)
    wait_for(site[1], "etcfs rollout && echo all done", "all done")


def go_through_daily_use(site, files):
    number = edit(site, files)
    expect_served(site, files, number)
    before = runs(site[1]), runs(site[2])
    for _, path in files:
        site[3].run(f"echo '{{ typo' >>{path}")
        expect("check_failed" in site[1].run(f"etcfs rollout --wait {path}", 1), f"the typo in {path} is found")
        paste(site[3], confirmed(block(MOUNTED, "Bad edits", "etcfs undo")).replace("/sites", path))
        site[1].run(f"touch {path}")
    expect_served(site, files, number)
    expect((runs(site[1]), runs(site[2])) == before, "neither a typo, its undo nor a new time restarts a service")

    site[2].stop()
    number = edit(site, files)
    site[2].boot()
    expect_served(site, files, number)
    site[2].reboot()
    wait_healthy(site[2])
    expect_served(site, files, number)
    starts = site[2].run("journalctl --boot --unit dnsmasq --unit rsyslog")
    expect("Stopp" not in starts, f"a boot without a change restarts nothing: {starts}")

    before = runs(site[1])
    site[2].run("dpkg --force-confold --install " + " ".join(f"{SPARES}/{one.package}/*.deb" for one, _ in files))
    expect_served(site, files, number)
    expect(runs(site[1]) == before, "a reinstallation restarts nothing on another machine")


def three_machines_are_a_cluster(site):
    for machine in site.machines:
        site.install(machine, site.package)
    two_commands_make_three_machines_a_cluster(site)


@after(three_machines_are_a_cluster)
def a_broken_pg_hba_conf_is_reverted(site):
    key = "/postgresql/15/main/pg_hba.conf"
    for machine in (site[1], site[2]):
        paste(machine, confirmed(block(SOFTWARE, "A service without a check", "etcfs sync add /etc/postgresql")))
    site[3].run(f"echo 'host all all 10.0.0.0/24 reject' >>/etc.d{key} && etcfs rollout --wait {key}")
    expect("check_failed" in site[3].run(f"echo typo >>/etc.d{key} && etcfs rollout --wait {key}", 1), "the test fails")
    for machine in (site[1], site[2]):
        wait_for(machine, "etcfs sync --json", "change-failed-test")
        wait_for(machine, f"tail -n 1 /etc{key}", "10.0.0.0/24 reject")
        machine.run(f"etcfs sync remove /etc{key}")


@after(three_machines_are_a_cluster)
def a_new_timer_starts_on_all_machines(site):
    for machine in (site[1], site[2]):
        paste(machine, block(SOFTWARE, "Timers", "etcfs sync add"))
    site[3].run("cd /etc.d/systemd/system && printf '[Service]\\nExecStart=/bin/true\\n' >report.service && "
                "printf '[Timer]\\nOnCalendar=daily\\n[Install]\\nWantedBy=timers.target\\n' >report.timer && "
                "etcfs rollout --wait /systemd/system")
    for machine in (site[1], site[2]):
        machine.run("systemctl is-active report.timer && systemctl is-enabled report.timer && "
                    "etcfs sync remove /etc/systemd/system && systemctl disable --now report.timer")


@after(three_machines_are_a_cluster)
def unfit_units_are_refused_and_a_removal_leaves_nothing(site):
    machine, listing = site[1], "find /etc/systemd/system | sort"
    machine.run("systemctl enable etcfs-reload@ssh && install -d -o nobody /etc.d/theirs")
    before = machine.run(listing)
    for unit, text in (("nftables", "etcfs sync add"), ("rsyslog", "--restart"), ("absent", "install")):
        expect(text in machine.run(f"etcfs service add {unit}", 1), f"{unit} is refused")
    for unit in ("ssh", "postgresql.service"):
        add = f"etcfs service add {unit} /theirs --check true"
        expect("other than root can change /theirs" in machine.run(add), "it warns")
        expect("already" in machine.run(add), "repeating it changes nothing")
        machine.run(f"etcfs rollout --wait /theirs; etcfs service remove {unit} && etcfs service remove {unit}")
    expect(machine.run(listing) == before, "only the unit that was enabled by hand is left")
    machine.run("etcfs rollout --wait /ssh; systemctl disable --now etcfs-reload@ssh")


@after(three_machines_are_a_cluster)
def services_include_files_from_the_mount(site):
    for machine in (site[1], site[2]):
        paste(machine, block(MOUNTED, "Reloading a service", "mkdir"))
        for service in OTHERS:
            machine.run(f"mkdir -p {service.own} && {service.include} && "
                        f"etcfs service add {service.unit} {service.own} {service.options}")
    files = [(service, f"{service.own}/test.conf") for service in SERVICES]
    edit(site, files)
    for machine in (site[1], site[2]):  # Both packages want port 53, and unbound changes its port only at a start.
        machine.run("systemctl reset-failed && systemctl restart unbound dnsmasq")
    go_through_daily_use(site, files)


@after(services_include_files_from_the_mount)
def a_wrapper_is_not_done_while_its_instance_has_failed(site):
    site[2].run("echo typo >>/etc/postgresql/15/main/pg_hba.conf; ! systemctl restart postgresql@15-main")
    change = "touch /etc.d/postgresql-own/test.conf && etcfs rollout --wait /postgresql-own"
    expect("postgresql@15-main" in site[1].run(change, 1), "the rollout names the instance")
    site[2].run("sed -i /^typo/d /etc/postgresql/15/main/pg_hba.conf")
    site[1].run(change)
    site[2].run("systemctl is-active postgresql@15-main")


@after(services_include_files_from_the_mount)
def a_purge_changes_nothing_on_another_machine(site):
    paste(site[3], block(MOUNTED, "Reloading a service", "mkdir"))
    for service in OTHERS:
        site[3].run(service.include)
    before = site[1].run("cat /etc.d/.etcfs/revision"), runs(site[1])
    site[3].run(f"dpkg --force-depends --purge {' '.join(Servers.spares)} && etcfs service remove nginx")
    expect((site[1].run("cat /etc.d/.etcfs/revision"), runs(site[1])) == before, "n1 is not affected")


def for_directory(service, commands):
    text = commands.replace(NGINX.options, "OPTIONS")
    directory = service.linked.split("/")[0]
    text = text.replace("/nginx", f"/{directory}").replace(" nginx", f" {service.unit}")
    return text.replace("OPTIONS", service.options)


@after(services_include_files_from_the_mount)
def whole_directories_are_linked_even_after_sync(site):
    for service in LINKED:
        site[1].run(f"cd $(dirname /etc/{service.linked}) && rm etcfs.conf && cp {service.own}/test.conf .")
    site[1].run("install -m 640 -g www-data /etc/hostname /etc/nginx/htpasswd && etcfs sync add --yes /etc/nginx && "
                "etcfs sync wait && etcfs sync remove /etc/nginx")
    for service in LINKED:
        paste(site[1], for_directory(service, IMPORT_NGINX))
        for machine in (site[1], site[2]):
            paste(machine, for_directory(service, LINK_NGINX))
    site[2].run("runuser -u www-data cat /etc/nginx/htpasswd")
    go_through_daily_use(site, [(service, f"/etc.d/{service.linked}") for service in LINKED])
    for service in LINKED:
        paste(site[2], for_directory(service, block(MOUNTED, "Links into the mount", "etcfs service remove")))
        site[2].run(f"systemctl restart {service.unit} && dpkg --force-depends --purge {service.package}")
        site[1].run(f"test -s /etc/{service.linked}")


if __name__ == "__main__":
    run_groups(Group(partial(Servers, "bookworm"), three_machines_are_a_cluster,
                     a_broken_pg_hba_conf_is_reverted, a_new_timer_starts_on_all_machines,
                     unfit_units_are_refused_and_a_removal_leaves_nothing, services_include_files_from_the_mount,
                     a_wrapper_is_not_done_while_its_instance_has_failed, a_purge_changes_nothing_on_another_machine,
                     whole_directories_are_linked_even_after_sync),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
