#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What another user has left in the working directory does not choose root's node, keys, CA or data directory."""

from lib.harness import expect
from lib.runner import after, run
from machines import Site
from recipes import wait_for

USER = "setpriv --reuid 1234 --regid 1234 --clear-groups"
REFUSAL, FAILED, USAGE, NO_CONNECTION = "belongs to another user", 1, 2, 4
THEIRS = "--data-dir /srv/node/default.etcfs"


def root_and_a_user_each_run_a_node(site):
    machine = site[1]
    # The build directory may be private.
    machine.run("cd /opt/bin && for name in etcfs etcfsd; do "
                "built=$(readlink $name) && rm $name && touch $name && mount --bind $built $name; done")
    machine.run("etcfs setup n1=10.0.0.1 && systemctl enable --now etcfsd && etcfs put /owner root && "
                "mkdir /srv && mkdir -m 1777 /srv/{node,link,ca,setup}")
    machine.start(f"cd /srv/node && exec {USER} etcfsd --listen-client-urls http://127.0.0.1:3379 "
                  "--listen-peer-urls http://127.0.0.1:3380")
    wait_for(machine, f"cd /srv/node && {USER} etcfs put /owner user && echo saved", "saved")


@after(root_and_a_user_each_run_a_node)
def another_users_node_must_be_named(site):
    machine = site[1]
    machine.run("mkdir /etc/app && install -m 600 /etc/hosts /etc/app/key")
    for command in "put /app/key secret", "sync add --yes /etc/app", "import --yes /etc/app", "get /owner":
        said = machine.run(f"cd /srv/node && ! etcfs {command}")
        expect(REFUSAL in said and "--data-dir" in said, said)
    expect(machine.run(f"etcfs {THEIRS} ls /").split() == ["owner"], "the user's node has received nothing")


@after(root_and_a_user_each_run_a_node)
def the_listener_decides_even_if_root_owns_the_path(site):
    said = site[1].run("mkdir -p own/default.etcfs && cd own && "
                       "ln -s /srv/node/default.etcfs/control.sock default.etcfs && etcfs get /owner", NO_CONNECTION)
    expect(REFUSAL in said, said)


@after(root_and_a_user_each_run_a_node)
def the_configuration_may_name_another_users_node(site):
    said = site[1].run("sed -i.old 's|^data-dir.*|data-dir = /srv/node/default.etcfs|' /etc/etcfsd.conf; "
                       "etcfs get /owner; cd /srv/node; etcfs get /owner; mv /etc/etcfsd.conf{.old,}")
    expect(said.replace("\n", "") == "useruser", said)


@after(root_and_a_user_each_run_a_node)
def a_link_to_roots_socket_does_not_hide_the_nodes_secrets(site):
    """The list of those secrets is in the data directory."""
    machine = site[1]
    machine.run("mkdir secrets && echo 0123456789abcdefghij0123456789 >secrets/phrase && chmod 600 secrets/phrase && "
                "printf 'backup-dir = /root/backups\\nbackup-passphrase-file = /root/secrets/phrase\\n' "
                ">>/etc/etcfsd.conf && systemctl reload etcfsd")
    machine.run(f"cd /srv/link && {USER} sh -c 'mkdir default.etcfs; ln -s /var/lib/etcfs/control.sock default.etcfs'")
    said = machine.run("cd /srv/link && etcfs import --dry-run /root/secrets", None)
    expect("secret used by etcfsd" in said, said)


@after(root_and_a_user_each_run_a_node)
def attributes_apply_only_on_a_mount(site):
    machine = site[1]
    machine.run(f"install -d -o 1234 /srv/home && cd /srv/home && {USER} setfattr -n user.etcfs.key -v / . && "
                f"{USER} setfattr -n user.etcfs.control -v /srv/node/default.etcfs/control.sock .")
    expect(machine.run("cd /srv/home && etcfs get /owner").strip() == "root", "root's node answers")
    for command, status in ("del ./owner", USAGE), ("together . touch file", FAILED):
        expect("not on an etcfs mount" in machine.run(f"cd /srv/home && etcfs {command}", status), command)
    expect(machine.run("cd /etc.d && etcfs get ./owner").strip() == "root", "the mount's attributes apply")


@after(root_and_a_user_each_run_a_node)
def another_users_ca_must_be_named(site):
    machine = site[1]
    machine.run(f"cd /srv/ca && {USER} etcfs cert init && {USER} etcfs cert user bob")
    for command in "revoke bob", "user --admin alice", "list":
        expect(REFUSAL in machine.run(f"cd /srv/ca && etcfs cert {command}", FAILED), command)
    machine.run("cd /srv/ca && etcfs cert list --dir certificates && SUDO_UID=1234 etcfs cert list")


@after(root_and_a_user_each_run_a_node)
def another_users_setup_file_is_not_passed_on(site):
    add = "cd /srv/setup && etcfs setup n2=10.0.0.2"
    site[1].run(f"{add} && {add} --dir /moved && chown 1234 etcfs-n2.setup")
    expect("no CA found" in site[1].run(f"{add} --dir /moved", FAILED), "without the CA, the file cannot be verified")


@after(root_and_a_user_each_run_a_node)
def another_users_data_directory_must_be_named(site):
    said = site[1].run("cd /srv/node && etcfsd", USAGE)
    expect(REFUSAL in said and "--data-dir" in said, said)


@after(root_and_a_user_each_run_a_node)
def an_unsearchable_directory_has_no_node(site):
    said = site[1].run(f"mkdir -m 700 /srv/closed && cd /srv/closed && {USER} etcfs status", NO_CONNECTION)
    expect("/var/lib/etcfs/control.sock: permission denied" in said, said)


if __name__ == "__main__":
    run(Site(), root_and_a_user_each_run_a_node, another_users_node_must_be_named,
        the_listener_decides_even_if_root_owns_the_path, the_configuration_may_name_another_users_node,
        a_link_to_roots_socket_does_not_hide_the_nodes_secrets, attributes_apply_only_on_a_mount,
        another_users_ca_must_be_named, another_users_setup_file_is_not_passed_on,
        another_users_data_directory_must_be_named, an_unsearchable_directory_has_no_node,
        needs=["ip", "unshare", "nsenter", "setpriv", "setfattr", "/usr/bin/python3"])
