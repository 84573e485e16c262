#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The commands of the pages in docs/ work as they stand there. test_manual.py has those of docs/recovery.md,
test_recipes.py README.md and docs/software.md, test_mount_etc_long.py docs/mount-etc.md, and test_sync_long.py
docs/sync.md and docs/access.md."""

import contextlib
import re

from lib.harness import expect, scaled, sh, until
from lib.runner import after, run
from machines import READY_SECONDS, Site
from manual import TOP, Page, all_pages, expect_all_run, follow, paste

UPGRADE, SECURITY, CERTIFICATES, CLIENTS, PERMISSIONS, MONITORING, CONTROL, BACKUP = PAGES = [Page(name) for name in (
    "docs/upgrade.md", "docs/security.md", "docs/certificates.md", "docs/etcd.md", "docs/permissions.md",
    "docs/monitoring.md", "docs/internals/control-socket.md", "docs/internals/backup-format.md")]
INSTALL, CLUSTER, HISTORY, HEALTH, OBSERVERS = MANUAL = [
    Page(f"docs/{name}.md") for name in ("install", "cluster", "history", "health", "observers")]
HISTORY_REFERENCE = Page("docs/history-reference.md")
ARCHITECTURE = Page("docs/internals/architecture.md")
SECRET, PATIENCE = "a secret", 1200
ETCD_TLS = ("etcfsd --listen-client-urls http://127.0.0.1:2379,https://10.0.0.1:2379 --cert-file server.crt "
            "--key-file server.key --trusted-ca-file ca.crt …",
            "etcdctl --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert alice.crt --key alice.key get /motd",
            "curl --cacert ca.crt --cert alice.crt --key alice.key https://10.0.0.1:2379/health")


def wait_for(machine, command, text):
    """The output of a command, once it has this text."""
    return until(lambda: said if text in (said := machine.run(command, None)) else "",
                 READY_SECONDS, f"{machine.name}# {command}: {text}")


def small_node(machine, number, options):
    machine.start(f"mkdir -p n{number}/mnt && exec etcfsd --name n{number} --data-dir n{number}/data "
                  f"--mount n{number}/mnt --listen-client-urls http://127.0.0.1:2379{number} {options}")


def members_come_and_go(site):
    """All nodes run on one machine, and the page's commands go to n1."""
    machine = site[7]
    status, = CLUSTER.take("Status")
    small_node(machine, 1, "--initial-cluster n1=tcp://127.0.0.1:24801")
    wait_for(machine, "cat n1/mnt/.etcfs/health", "healthy")

    def at_n1(command, exit_status=0):
        return machine.run(f"ETCFS_DATA_DIR=n1/data {command}", exit_status)
    join_small_node(machine, 2)
    expect(re.search(r"(?m)^n2 +learner", at_n1(status.text)), "a second voter would make the number even")
    join_small_node(machine, 3)
    until(lambda: at_n1(status.text).count("follower") == 2, READY_SECONDS, "all three vote")
    machine.run("pkill -KILL -f 'name n3 '")
    wait_for(machine, f"ETCFS_DATA_DIR=n1/data {status.text}", "unreachable")
    expect("no quorum" in (said := at_n1("etcfs member remove n2", 1)), f"the quorum stays: {said}")
    join_small_node(machine, 4, "--replace n3")
    until(lambda: re.search(r"(?m)^n4 +follower", at_n1(status.text)), READY_SECONDS, "n4 votes")
    for item in CLUSTER.take("removing a node"):
        at_n1(item.text)
    expect("n2" not in at_n1(status.text), "n2 is no member")


def join_small_node(machine, number, options=""):
    small_node(machine, number,
               f"--join tcp://127.0.0.1:24801 --listen-peer-urls tcp://127.0.0.1:2480{number} {options}")
    wait_for(machine, f"cat n{number}/mnt/.etcfs/health", "healthy")


def three_machines_become_a_cluster(site):
    setup, start = INSTALL.take("Three machines", "etcfs setup", "systemctl enable")
    said = site[1].run(setup.text)
    for number in (2, 3):
        machine, file = site[number], f"etcfs-n{number}.setup"
        expect(f"scp {file} 10.0.0.{number}:" in said and f"etcfs setup {file}" in said, f"the next commands:\n{said}")
        site[1].run(f"scp {file} 10.0.0.{number}:")
        machine.run(f"etcfs setup {file}")
    for number in (1, 2, 3):
        site[number].run(start.text)
    for number in (1, 2, 3):
        site[number].wait_healthy()


def paste_since(site, items, revision):
    """The cluster is younger than the ten minutes of the examples, so they go back to this revision."""
    return "".join(paste(site[item.machine or 1],
                         item.text.replace("-10m", revision).replace(" restore", " restore -y"))
                   for item in items)


def a_change_is_seen_and_undone(site):
    def content():
        return site[3].run("cat /etc.d/nginx/workers.conf")
    old = site[1].run("mkdir /etc.d/nginx && echo 'worker_processes 4;' >/etc.d/nginx/workers.conf && "
                      "cat /etc.d/.etcfs/revision").strip()
    site[1].run("echo 'worker_processes 8;' >/etc.d/nginx/workers.conf")
    log, diff, read, search = HISTORY.take("changed what")
    expect("n1  root" in site[1].answer(log.text, []), "the log names the user")
    expect("workers.conf" in site[1].run(search.text.replace("alice", "root")), "the search finds the edit")
    expect("+worker_processes 8;" in site[1].run(diff.text.replace("-10m", old), 1), "diff shows the change")
    expect(paste_since(site, [read], old) == "worker_processes 4;\n", "the mount has the old file")
    by_revision = HISTORY_REFERENCE.take("Which version a machine had", "cat")[0].text.replace("52", old)
    expect(site[1].run(by_revision.replace("nginx.conf", "workers.conf")) == "worker_processes 4;\n", "by revision too")
    said = paste(site[1], "etcfs together -m 'Fewer workers at night' /etc.d/nginx sed -i s/8/2/ "
                          "/etc.d/nginx/workers.conf && etcfs log -p --limit 1 /nginx")
    expect("| Fewer workers at night" in said and "+worker_processes 2;" in said, "the log has message and difference")
    site[1].answer("etcfs undo /nginx", ["y"], "[y/N] ")
    expect(content() == "worker_processes 8;\n", "the newest edit is undone")
    paste_since(site, HISTORY.take("Restoring an earlier state"), old)
    expect(content() == "worker_processes 4;\n", "the old file is back")
    follow(site, HISTORY, "Changing many files atomically", machine=1)
    expect(site[3].run("cat /etc.d/nginx/*") == "gzip on;\nworker_processes 16;\n", "both changes were saved")
    site[1].run("mkdir -p /srv")
    export, blame = HISTORY_REFERENCE.take("Exporting the history to git")
    expect("new commits" in paste_since(site, [export], old), "the history is exported")
    expect("worker_processes 16;" in paste_since(site, [blame], old), "git has the file")


def a_watcher_sees_the_save_of_another_machine(site):
    site[2].start("inotifywait -q -m -e create,modify,close_write /etc.d/nginx")
    wait_for(site[2], "cat /proc/$(pgrep -x inotifywait)/fdinfo/*", "inotify wd")
    paste(site[1], "echo 'gzip off;' > /etc.d/nginx/site.conf")
    events = "".join(f"/etc.d/nginx/ {event} site.conf\n" for event in ("CREATE", "MODIFY", "CLOSE_WRITE,CLOSE"))
    wait_for(site[2], "cat /var/log/started.log", events)


def etcd_clients_share_the_files(site):
    follow(site, CLIENTS, "Files are keys", last="cat", machine=1)
    watch, change, ask = CLIENTS.take("Files are keys", "etcdctl watch")
    site[1].start(f"{watch.text}\nwait")
    wait_for(site[1], f"{change.text}; cat /var/log/started.log", "PUT\n/motd\ngood evening\n")
    expect("Z29vZCBldmVuaW5nCg==" in site[1].run(ask.text), "the answer has the file")


@after(three_machines_become_a_cluster)
def the_verdict_names_a_stopped_voter(site):
    ask, = HEALTH.take("The health of the cluster")
    site[3].run("systemctl stop etcfsd")
    for line in ("2 of 3 voters answer; voter_down, quorum_at_risk", "voter_down: n3 has not responded for"):
        expect(line in HEALTH.text, f"the page shows: {line}")
        wait_for(site[1], ask.text, f"WARN     {line}")
    site[1].run(ask.text, 1)
    site[3].run("systemctl start etcfsd")
    wait_for(site[1], ask.text, "3 of 3 voters answer")


@after(three_machines_become_a_cluster)
def an_observer_gets_the_files_of_its_profile(site):
    make, use = OBSERVERS.take("The first observer")
    site[1].run("cd /etc.d && mkdir -p nginx ssh/keys haproxy && echo key >ssh/keys/anna && echo proxy >haproxy/cfg")
    paste(site[1], make.text)
    site[1].run(f"scp etcfs-web.setup {site[9].address}:")
    paste(site[9], use.text)
    expect(site[9].run("ls /etc.d && cat /etc.d/ssh/keys/anna") == "nginx\nssh\nkey\n", "it has these files alone")


@after(an_observer_gets_the_files_of_its_profile)
def an_observer_needs_no_setup(site):
    """As the help of `etcfs cert observer` describes it."""
    site[1].run("rm -r /etc/etcfs-ca/web && etcfs cert observer web && "
                f"scp -r /etc/etcfs-ca/web {site[10].address}:/etc/etcfs-certificates")
    site[10].start("mkdir -p /etc.d && etcfsd --observe https://10.0.0.1:2382 --certificates /etc/etcfs-certificates "
                   "--data-dir /var/lib/etcfs --mount /etc.d")
    wait_for(site[10], "cat /etc.d/ssh/keys/anna", "key\n")
    site[10].power_off()


@after(an_observer_gets_the_files_of_its_profile)
def an_observer_follows_its_profile(site):
    follow(site, OBSERVERS, "Changing a profile", machine=1)
    until(lambda: site[9].run("ls /etc.d") == "haproxy\nnginx\n", READY_SECONDS, "one path comes, and one goes")
    site[9].power_off()


@after(an_observer_gets_the_files_of_its_profile)
def a_relay_serves_an_observer(site):
    relay, observer = site[11], site[12]
    make, use = OBSERVERS.take("Relays and zones")
    relay.run("ip address add 10.0.1.5/16 dev eth0")
    paste(site[1], make.text)
    site[1].run(f"scp etcfs-r1.setup {relay.address}: && scp etcfs-web.setup {observer.address}:")
    paste(relay, OBSERVERS.take("The first observer")[-1].text.replace("web", "r1"))
    paste(observer, use.text)
    site[1].run("echo 'by way of r1' >/etc.d/nginx/relayed")
    wait_for(observer, "cat /etc.d/nginx/relayed", "by way of r1")
    expect(re.search(r"(?m)^upstream +r1\b.*rack1", said := observer.run("etcfs status")), said)
    for machine in (observer, relay):
        machine.power_off()


@after(an_observer_gets_the_files_of_its_profile)
def machines_are_added_with_a_ca_outside_the_cluster(site):
    keeper = site[13]
    site[1].run(f"scp -r /etc/etcfs-ca {keeper.address}:/etc")
    for options, machine, file in (("--observer web --observe 10.0.0.1,10.0.0.2,10.0.0.3", site[14], "etcfs-web.setup"),
                                   ("n15=10.0.0.15 --join https://10.0.0.1:2380", site[15], "etcfs-n15.setup")):
        keeper.run(f"etcfs setup {options} && scp {file} {machine.address}:")
        machine.run(f"etcfs setup {file} && systemctl enable --now etcfsd && ls /etc.d/nginx")
    site[1].run("etcfs member remove n15")
    for number in (13, 14, 15):
        site[number].power_off()


def some_members_only_read(site):
    said = follow(site, SECURITY, "Read-only members", machine=1)
    expect("is now read-only" in said and "can write again" in said, said)


def a_node_restarts_in_place(site):
    site[1].run("sleep infinity </etc.d/motd >/dev/null 2>&1 &")
    follow(site, UPGRADE, "Restarting and upgrading a node", machine=1)
    site[1].wait_healthy()
    expect("/etc.d/motd" in site[1].run("readlink /proc/$(pgrep -nx sleep)/fd/0"), "the file is still open")


@contextlib.contextmanager
def by_hand(machine, command, preparations=()):
    """The daemon with these options and, in the place of the dots, those of the service."""
    machine.run("systemctl stop etcfsd")
    for step in preparations:
        paste(machine, step)
    process = machine.start(command.replace("…", "--config-file /etc/etcfsd.conf"))
    machine.wait_healthy()
    yield
    machine.run("pkill -TERM -x etcfsd")
    process.wait(scaled(READY_SECONDS))
    machine.run("systemctl start etcfsd")


def a_node_keeps_a_copy(site):
    with by_hand(site[1], "etcfsd --copy-to /var/lib/etcfs-copy …"):
        wait_for(site[1], "cat /var/lib/etcfs-copy/files/motd", "good")


def a_site_makes_its_own_certificates(site):
    *make, options = CERTIFICATES.take("Creating certificates by hand")
    for item in make:
        paste(site[8], item.text)
    site[8].run("ls certificates/n1/node.key certificates/alice/user.key")
    follow(site, CERTIFICATES, "Listing and renewing", machine=8)
    follow(site, CERTIFICATES, "Revoking a certificate", "etcfs cert revoke bob", machine=8)
    said = site[8].run("cd certificates && openssl verify -crl_check -CAfile ca.crt -CRLfile crl.pem */user.crt", 2)
    expect("alice/user.crt: OK" in said and "certificate revoked" in said, said)
    follow(site, CERTIFICATES, "A certificate for one path", machine=8)
    with by_hand(site[1], options.text):
        site[1].run("etcfs cert user alice && cp /etc/etcfs-ca/alice/ca.crt . &&"
                    "cp /etc/etcfs-ca/alice/user.crt alice.crt && cp /etc/etcfs-ca/alice/user.key alice.key")
        site[1].run("curl --cacert ca.crt --cert alice.crt --key alice.key https://10.0.0.1:2379/health")
    site[1].run("cp /etc/etcfs-certificates/node.crt server.crt && cp /etc/etcfs-certificates/node.key server.key")


def clients_have_several_ways_in(site):
    for *preparations, options, etcdctl, curl in ([item.text for item in CLIENTS.take("The client port")], ETCD_TLS):
        with by_hand(site[1], options, preparations):
            # /health fails until the node has published its new client URLs.
            wait_for(site[1], "curl -s http://127.0.0.1:2379/health", '"health":"true"')
            said = "".join(paste(site[1], command) for command in (etcdctl, curl))
        expect("/motd\ngood" in said and '"health":"true"' in said, said)
    follow(site, MONITORING, "The metrics port", last="systemctl reload")
    probe, = MONITORING.take("The metrics port", "curl")
    wait_for(site[1], probe.text, "ok")


def programs_read_what_the_pages_describe(site):
    machine = site[1]
    for page, section, words, text in (
            (CONTROL, "The control socket", "/var/lib/etcfs", "good morning\n"),
            (BACKUP, "Reading a backup without etcfs", "backup", "good morning")):
        (machine / "root/program.py").write_text(page.take(section)[0].text, encoding="utf-8")
        said = machine.run(f"etcfs backup backup >/dev/null && python3 program.py {words}")
        expect(text in said, said)


def users_have_roles(site):
    machine = site[1]
    machine.run("id postgres || useradd --system postgres")
    machine.run(PERMISSIONS.take("Giving a client a directory")[0].text)
    machine.run("setpriv --reuid postgres --regid postgres --clear-groups etcdctl put /service/demo/leader p1")
    for item in PERMISSIONS.take("Users and roles", last="etcdctl --user root auth disable"):
        asked = 2 if "user add" in item.text else 1 if "--user" in item.text else 0
        machine.answer(item.text, [SECRET] * asked)
    make, change = PERMISSIONS.take("Users and roles", "etcfs cert user --admin bob")
    machine.run("etcdctl auth enable")
    with by_hand(machine, CERTIFICATES.take("Creating certificates by hand")[-1].text):
        machine.run(make.text)
        machine.answer(change.text, ["another", "another"])
        machine.run("etcdctl --user root:another auth disable")


def the_search_for_a_cause_finds_where_it_is_raised(_):
    """--no-index lets it work in an unpacked tarball, too."""
    search, = ARCHITECTURE.take("A synced change", "git grep", "git grep")
    said = sh(search.text.replace("git grep", "git grep --no-index"), cwd=TOP)
    expect("return CAUSE_REBOOT;" in said and "== CAUSE_REBOOT" not in said, said)


def every_command_was_run(_):
    pages = {page.name: page for page in (*all_pages(), *PAGES, *MANUAL, HISTORY_REFERENCE, ARCHITECTURE)}
    del pages["docs/recovery.md"], pages["docs/software.md"], pages["docs/mount-etc.md"], pages["docs/sync.md"]
    del pages["docs/recovery-reference.md"]  # test_manual.py
    del pages["docs/adopt.md"], pages["docs/teams.md"]  # test_adoption_long.py
    del pages["docs/access.md"]  # test_sync_long.py
    del pages["README.md"], pages["docs/mount-services.md"]  # test_recipes.py
    del pages["docs/rollout.md"]  # tests/sync/test_rollout.py
    del pages["docs/tutorial.md"], pages["docs/recipes.md"]  # test_recipes_long.py
    del pages["docs/templates.md"]  # tests/sync/test_templates_long.py
    del pages["docs/two-machines.md"]  # test_pair_long.py
    del pages["docs/kubernetes.md"]  # tests/clients/test_kubernetes_long.py
    del pages["docs/record.md"]  # test_record_unit_long.py
    del pages["docs/containers.md"]  # test_image_long.py
    del pages["docs/ansible.md"]  # test_ansible_long.py runs the same steps, with the example inventory
    expect_all_run(pages.values(), {
        "apt install ./etcfs": "test_release_long.py",
        "tar -xf etcfs-": "test_release_long.py",
        "printf '%s\\n' '' 'listen-client-urls = unix:": "test_preset_long.py",
        **dict.fromkeys(("etcfs log --local", "etcfs restore --local"), "test_adoption_long.py"),
        " mountd/   config": "a drawing",
        "./bootstrap": "installs packages and builds",
        "{": "an example of a log",
        "/var/log/etcfs-audit.log {": "a file for logrotate: test_packages_long.py",
        "etcfs cert revoke --publish": "tests/mount/observers/test_published_crl.py",
        "arc=": "tests/clients/test_who_observes.py",
        "systemctl enable --now etcfs-notify": "needs systemd: test_notify_unit_long.py",
        "#!/bin/sh\nmail": "needs systemd: test_notify_unit_long.py",
        "[Service]\nEnvironment='COMMAND": "needs systemd: test_notify_unit_long.py",
        "  [Service]\n  RestrictSUIDSGID": "needs systemd: test_packages_long.py",
        "rule_files:": "a file for Prometheus: tests/clients/test_prometheus_long.py",
        "journalctl": "needs systemd: test_packages_long.py"})


if __name__ == "__main__":
    run(Site(), members_come_and_go,
        three_machines_become_a_cluster, a_change_is_seen_and_undone, a_watcher_sees_the_save_of_another_machine,
        etcd_clients_share_the_files, the_verdict_names_a_stopped_voter, an_observer_gets_the_files_of_its_profile,
        an_observer_needs_no_setup, an_observer_follows_its_profile, a_relay_serves_an_observer,
        machines_are_added_with_a_ca_outside_the_cluster, some_members_only_read,
        a_node_restarts_in_place, a_node_keeps_a_copy, a_site_makes_its_own_certificates,
        clients_have_several_ways_in, programs_read_what_the_pages_describe, users_have_roles,
        the_search_for_a_cause_finds_where_it_is_raised, every_command_was_run,
        needs=["ip", "unshare", "nsenter", "setpriv", "etcdctl", "curl", "git", "zstd", "inotifywait",
               "/usr/bin/python3"], seconds=PATIENCE)
