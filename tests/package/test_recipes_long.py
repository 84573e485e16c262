#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""docs/tutorial.md and docs/recipes.md on three machines with systemd and Debian's packages. The machines have no route
to any other host. certbot's own library stores self-signed certificates, and cloud-init's files are written by hand.

    BUILDDIR=build tests/package/test_recipes_long.py [SUITE...]
"""

import shlex
from functools import partial

from containers import TOOLS, need_control_groups
from lib.harness import expect
from lib.runner import Group, after, run_groups
from manual import Page, confirmed, expect_all_run, paste
from recipes import SOFTWARE, wait_for
from test_packages_long import PATIENCE, SUITES, two_commands_make_three_machines_a_cluster
from test_recipes_cluster_long import SECTIONS as CLUSTER_SECTIONS
from test_sync_long import Machines, install_spare, server, wait_served
from tutorial import the_tutorial_works_as_written

PAGE = Page("docs/recipes.md")
# What certbot does once the CA has answered. It holds its lock meanwhile.
STORE_CERTIFICATE = """
import os
from certbot import configuration, util
from certbot._internal import cli, storage
from certbot._internal.plugins import disco
config = cli.prepare_and_parse_args(disco.PluginsRegistry.find_all(), ["certonly", "--server", "http://127.0.0.1:1"])
if not isinstance(config, configuration.NamespaceConfig):
    config = configuration.NamespaceConfig(config)
util.lock_dir_until_exit(config.config_dir)
cert, key = (open(f"/root/site.{kind}", "rb").read() for kind in ("crt", "key"))
if os.path.exists(path := "/etc/letsencrypt/renewal/site.conf"):
    lineage = storage.RenewableCert(path, config)
    lineage.update_all_links_to(lineage.save_successor(lineage.latest_common_version(), cert, key, cert, config))
else:
    storage.RenewableCert.new_lineage("site", cert, key, cert, config)
"""
TLS_SITE = ("server { listen 127.0.0.1:8443 ssl; ssl_certificate /etc/letsencrypt/live/site/fullchain.pem; "
            "ssl_certificate_key /etc/letsencrypt/live/site/privkey.pem; }")


class Servers(Machines):
    tools = (*TOOLS, "git", "openssl", "python3")
    spares = ("haproxy", "postfix", "certbot", "etckeeper")


def pair(site):
    return site[1], site[2]


def add_on_both(site, item, options=""):
    """The second machine has the same files as the first, or agrees to replace its own."""
    paste(site[1], item.text + options)
    paste(site[2], confirmed(item.text + options))


def roll_out(site, command, path):
    site[1].run(f"{command} && etcfs rollout --wait {path}")


def expect_stopped_by_check(site, command, path):
    before = site[2].run(f"cat {path}")
    said = site[1].run(f"{command} && etcfs rollout --wait {path}", 1)
    expect("check_failed" in said and site[2].run(f"cat {path}") == before, f"the mistake stays on n1:\n{said}")
    site[1].run(f"etcfs sync pull --yes {path}")


def three_machines_are_a_cluster(site):
    for machine in site.machines:
        machine.run(f"hostname {machine.name}.example.org && echo 127.0.0.1 localhost >/etc/hosts")
        site.install(machine, site.package)
    two_commands_make_three_machines_a_cluster(site)


@after(the_tutorial_works_as_written)
def nginx_keeps_its_local_settings(site):
    site[1].run("echo 'gzip_static on;' >/etc/nginx/conf.d/local.conf && touch /etc/nginx/modules-enabled/own.conf")
    add_on_both(site, *SOFTWARE.take("A checked copy"), " --except 'conf.d/local*' --except /modules-enabled")
    roll_out(site, f"{server('shared')} >/etc/nginx/conf.d/test.conf", "/etc/nginx")
    wait_served(pair(site), "shared")
    site[2].run("test ! -e /etc/nginx/conf.d/local.conf && test ! -e /etc/nginx/modules-enabled/own.conf")


@after(three_machines_are_a_cluster)
def haproxy_listens_at_each_machines_address(site):
    add, = PAGE.take("HAProxy")
    path = "/etc/haproxy/haproxy.cfg"
    for machine in pair(site):
        install_spare(machine, "haproxy")
        machine.run(f"echo BIND_ADDRESS={machine.address} >>/etc/default/haproxy && systemctl restart haproxy")
    add_on_both(site, add)
    frontend = "frontend web\n bind :81\n http-request return status 200 hdr Step one"
    roll_out(site, f"echo '{frontend}' >>{path}", path)
    wait_for(site[2], "curl -si 127.0.0.1:81", "one")
    expect_stopped_by_check(site, f"echo nonsense >>{path}", path)
    roll_out(site, f"""sed -i 's/bind :81/bind "${{BIND_ADDRESS}}:82"/' {path}""", path)
    for machine in pair(site):
        wait_for(machine, "ss --listening --tcp --numeric", f"{machine.address}:82")


@after(three_machines_are_a_cluster)
def postfix_shares_its_settings_and_keeps_its_name(site):
    forget_name, add, add_table = PAGE.take("Postfix")
    for machine in pair(site):
        install_spare(machine, "postfix")
        machine.run("systemctl start postfix")
    paste(site[1], forget_name.text)
    add_on_both(site, add)
    add_on_both(site, add_table)
    roll_out(site, "postconf -e 'smtpd_banner = $myhostname is synced'", "/etc/postfix/main.cf")
    for machine in pair(site):
        wait_for(machine, "echo QUIT | curl -s --max-time 5 telnet://127.0.0.1:25",
                 f"{machine.name}.example.org is synced")
    wait_for(site[2], "journalctl --identifier postfix/master", "reload")
    expect_stopped_by_check(site, "echo nonsense >>/etc/postfix/main.cf", "/etc/postfix/main.cf")
    roll_out(site, "echo 'sales: anna' >>/etc/aliases", "/etc/aliases")
    expect(site[2].run("postalias -q sales /etc/aliases") == "anna\n", "n2 has rebuilt its database")


def issue_certificate(machine, name):
    machine.run(f"cd /root && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -keyout site.key -out site.crt"
                f" && python3 -c {shlex.quote(STORE_CERTIFICATE)}")


@after(nginx_keeps_its_local_settings)
def a_renewed_certificate_is_served_by_all(site):
    site[1].run("systemctl mask certbot.timer certbot.service")
    install_spare(site[1], "certbot")
    issue_certificate(site[1], "first")
    add, = PAGE.take("certbot")
    for machine in pair(site):
        paste(machine, confirmed(add.text))
    roll_out(site, f"echo '{TLS_SITE}' >/etc/nginx/conf.d/tls.conf", "/etc/nginx")
    for name in ("second", "third"):
        issue_certificate(site[1], name)
        site[1].run("etcfs rollout --wait /etc/letsencrypt")
        for machine in pair(site):
            wait_for(machine, "openssl s_client -connect 127.0.0.1:8443 | grep ^subject", name)
    site[2].run("test ! -e /etc/letsencrypt/renewal && test -L /etc/letsencrypt/live/site/privkey.pem")
    for top in ("/etc", "/etc.d"):
        site[2].run(f"runuser -u nobody cat {top}/letsencrypt/live/site/privkey.pem", 1)


@after(nginx_keeps_its_local_settings)
def etckeeper_commits_synced_changes_but_no_keys(site):
    for machine in pair(site):
        install_spare(machine, "etckeeper")
    roll_out(site, "echo '# for etckeeper' >>/etc/nginx/nginx.conf", "/etc/nginx")
    for machine in pair(site):
        machine.run("etckeeper commit daily && etcfs sync")
        expect("+# for etckeeper" in machine.run("git -C /etc show nginx"), "the commit has the change")
        names = machine.run("git -C /etc ls-files")
        expect(not any(name in names for name in ("etcfs-ca", "etcfs-certificates", ".kept")), names)


@after(three_machines_are_a_cluster)
def the_files_of_cloud_init_stay_local(site):
    setting, = PAGE.take("cloud-init")
    add = ("etcfs sync add --yes /etc/hosts\netcfs sync add --yes /etc/sudoers.d --except '90-cloud-init*'\n"
           "etcfs sync add --yes --users --groups sudo --except debian")
    rule = "/etc/sudoers.d/90-cloud-init-users"
    for machine in pair(site):
        machine.run("mkdir -p /etc/cloud/cloud.cfg.d && "
                    "echo 'manage_etc_hosts: true' >/etc/cloud/cloud.cfg.d/01_debian_cloud.cfg && "
                    f"useradd --groups sudo --comment {machine.name} debian && "
                    f"echo 'debian ALL=(ALL) NOPASSWD:ALL # {machine.name}' >{rule} && chmod 440 {rule}")
        expect("cloud-init" in machine.run("etcfs sync add --dry-run /etc/hosts", None), "the recipe is needed")
        paste(machine, setting.text)
        expect("cloud-init rewrites" not in (said := paste(machine, add)), said)
    roll_out(site, "useradd --groups sudo anna", "--users")
    expect("(sudo)" in site[2].run("id anna"), "other users are synced")
    expect(site[2].run(f"getent passwd debian; cat {rule}").count("n2") == 2, "n2 keeps its own user and rule")


def every_block_was_run(_):
    """Some sections are left to test_recipes_cluster_long.py."""
    for section in CLUSTER_SECTIONS:
        PAGE.take(section)
    expect_all_run([PAGE], {"etcfs sync add /etc/keepalived": "tests/sync/test_templates_long.py",
                            **dict.fromkeys(("#!/bin/sh -e", "date +%s", 'echo "ci '), "tests/sync/test_signed.py"),
                            "etcfs sync add /etc/proxy": "test_checked_copy_long.py"})


CASES = (three_machines_are_a_cluster, after(three_machines_are_a_cluster)(the_tutorial_works_as_written),
         nginx_keeps_its_local_settings, haproxy_listens_at_each_machines_address,
         postfix_shares_its_settings_and_keeps_its_name, a_renewed_certificate_is_served_by_all,
         the_files_of_cloud_init_stay_local, etckeeper_commits_synced_changes_but_no_keys)
after(*CASES)(every_block_was_run)

if __name__ == "__main__":
    run_groups(*(Group(partial(Servers, suite), *CASES, every_block_was_run, label=suite) for suite in SUITES),
               seconds=PATIENCE, needs=["mmdebstrap", "ip", "nsenter", "unshare", "dpkg-deb"],
               prepare=need_control_groups)
