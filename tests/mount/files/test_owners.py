#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""With owners by name, a file belongs to the same account on machines whose ids differ, and never to another one."""

import os
import re
from concurrent.futures import ThreadPoolExecutor

from lib import restarts
from lib.cluster import READY_SECONDS, is_mounted
from lib.harness import errno_of, expect, load, scaled, sh, until
from lib.runner import Group, after, run_groups
from lib.users import in_container
from owned import NAMES, Machines, add_account, expect_readers, on, remove_account, share_mounts, user
from test_permissions import allowed, gateway, succeeds

COLLIDING = "app15054", "app28021"


def _secret(node, name, script):
    on(node, f"mkdir -p app; cd app; install -m 640 /etc/group {name}; {script} {name}")


def _expect_findings(site, *wanted):
    """Waits until the health of n1 has exactly these findings about owners."""
    def found():
        return sorted(re.findall(r"^WARN +(options: \w+ locks an owner out|observers_unhealthy: \d+ of \d+)",
                                 site[1].etcfs("health", status=None), re.MULTILINE))
    until(lambda: found() == sorted(wanted), READY_SECONDS, f"health reports {wanted}")


def every_way_agrees_on_every_machine(site):
    _secret(site[1], "bind", "chown bind")
    _secret(site[2], "mysql", "chgrp mysql")
    _secret(site[3], "redis", "setfacl -m u:redis:r")
    for site.node in site.settled():
        said = on(site.node, "stat -c %U:%G app/bind app/mysql; getfacl -c app/redis")
        expect(said.startswith("bind:root\nroot:mysql\n") and "user:redis:r--" in said, said)
        for name in NAMES:
            expect_readers(site.node, f"app/{name}", [name])
            clients = [other for other in NAMES
                       if allowed(gateway(site, user(site.node.ids[other]), "range", key=f"/app/{name}"), "range")]
            expect(clients == [name], f"through the API of {site.node.name}, {clients} can read the file of {name}")


def a_service_creates_files_under_its_name(site):
    on(site[1], "install -d -o redis app/own; setfacl -dm g:bind:r,o::- app/own")
    on(site[2], "setpriv --reuid redis --regid redis --clear-groups sh -c 'echo 1 >app/own/new; chmod 640 app/own/new'")
    site.expect_readers("app/own/new", "redis", "bind")
    said = on(site[3], "etcfs log /app/own/new; etcfs ls -l /app/own")
    expect("redis" in said and "mysql" not in said, said)


def a_service_that_reads_its_unsaved_file_is_still_its_creator(site):
    """If two machines create a file at once, the later save joins the other file, unless a third user has opened it."""
    on(site[1], "install -d -m 777 app/spool")
    here, there = (node / "app/spool/job" for node in site.settled()[:2])
    os.seteuid(site[1].ids["redis"])
    try:
        writer = os.open(here, os.O_WRONLY | os.O_CREAT, 0o600)
        reader = os.open(here, os.O_RDONLY)
    finally:
        os.seteuid(0)
    os.seteuid(site[2].ids["redis"])  # The first machine may save as soon as it sees this file, so no chown can follow.
    try:
        there.touch(0o640, exist_ok=False)
    finally:
        os.seteuid(0)
    site.wait_applied()
    os.write(writer, b"mine")
    error = errno_of(os.fsync, writer)
    for descriptor in reader, writer:
        errno_of(os.close, descriptor)
    expect((error, load(there)) == (0, "mine"), f"fsync says {error}, and the file holds {load(there)!r}")
    expect(there.stat().st_mode & 0o777 == 0o640, "the save went into the other machine's file")


def trees_and_backups_keep_the_names(site):
    on(site[1], "mkdir ../tree; install -m 640 -o bind /etc/group ../tree/key; setfacl -m g:redis:r ../tree/key")
    said = on(site[1], "etcfs import ../tree --to /app/tree; etcfs backup ../../backup")
    expect("warning: the user" not in said, said)
    site.expect_readers("app/tree/key", "bind", "redis")
    said = on(site[2], "etcfs export /app/tree ../out; getfacl ../out/key")
    expect("owner: bind" in said and "group:redis:r--" in said, said)
    for script in ("etcfs together app -- sed -i 1p $PWD/app/tree/key", "rm app/tree/key; etcfs undo --yes /app/tree",
                   "rm -r app/tree; etcfs restore --yes --from ../../backup /app/tree"):
        on(site[3], script)
        site.expect_readers("app/tree/key", "bind", "redis")


def a_missing_name_survives_an_edit_and_works_once_it_exists(site):
    add_account(site[1], "late", 120)
    add_account(site[2], "other", 120)
    _secret(site[1], "late", "chown late")
    on(site[2], "sed -i s/x/y/ app/late")
    site.expect_readers("app/late", "late")
    expect("name, unknown here" in on(site[2], "etcfs owners"), "the list marks the name")
    add_account(site[2], "late", 121)
    site.expect_readers("app/late", "late")
    remove_account(site[1], "late")
    add_account(site[1], "heir", 120)
    site.expect_readers("app/late", "late")


def a_container_reads_its_files_on_every_machine(site):
    """Its id 105 belongs to another account on each machine."""
    def expect_owned(*paths):
        for node in site.settled():
            for path in paths:
                expect_readers(node, path, [name for name, number in node.ids.items() if number == 105])

    app = "setpriv --reuid 105 --regid 105 --clear-groups"
    on(site[1], "install -d -m 1777 app/volume")
    sh(in_container(site[1], f"cd /volume/app/volume; umask 077; {app} sh -c 'echo 1 >key; mkdir own; >own/key'; "
                    "echo 1 >given; chown 105 given; echo 1 >listed; setfacl -m g:105:r listed"))
    files = [f"app/volume/{name}" for name in ("key", "own/key", "given", "listed")]
    expect_owned(*files)
    expect("container's number" in on(site[2], "etcfs owners"), "the list does not explain the id")
    on(site[2], "cd app/volume; chown 105:105 key; sed -i s/1/2/ own/key; "
       "etcfs together . -- sed -i s/1/3/ $PWD/given; rm listed; etcfs undo --yes /app/volume/listed")
    expect_owned(*files)

    # A chroot, and a service with its own root directory, run as the host's accounts.
    sh(in_container(site[1], f"umask 077; {app} touch /volume/app/volume/chrooted", namespaces=""))
    site.expect_readers("app/volume/chrooted", "bind")
    on(site[1], "rm -r app/volume")


def a_container_keeps_an_id_outside_the_ranges(site):
    add_account(site[2], "unrelated", 472)
    _secret(site[1], "fixed", "chown 472")
    site.expect_readers("app/fixed")
    _expect_findings(site, "options: n2 locks an owner out")
    expect("the user 472 is locked out" in site[2].etcfs("status"), "the status names the owner")
    on(site[1], "etcfs owners names --yes 1-471,473-999")
    for node in site.settled():
        until(lambda node=node: succeeds(user(472), load, node / "app/fixed"), READY_SECONDS, "the container reads")
    _expect_findings(site)


def an_account_outside_the_ranges_is_reported(site):
    observer = site.observers[0]
    add_account(site[1], "app", 150)
    add_account(site[3], "app", 1001)
    on(site[1], "install -d app/etc; setfacl -m g:app:rx app/etc")
    _expect_findings(site, "options: n3 locks an owner out")
    add_account(observer, "app", 1001)
    _expect_findings(site, "options: n3 locks an owner out", "observers_unhealthy: 1 of 1")
    restarts.restart(site[3])
    until(lambda: "the group app is locked out" in site[3].etcfs("status"), READY_SECONDS, "a new daemon finds it")
    on(site[1], "setfacl -b app/etc")
    _expect_findings(site)

    _secret(site[1], "conf", "chown app")
    until(lambda: "the user app is locked out" in site[3].etcfs("status"), READY_SECONDS, "the status names the user")
    on(site[3], re.search(r"run '(etcfs owners names [^']*)'", site[3].etcfs("status"))[1] + " --yes")
    site.expect_readers("app/conf", "app")
    _expect_findings(site)


def a_name_that_a_user_namespace_lacks_is_reported(site):
    """Only root exists in the namespace, as if it were a container without the ids above two billion."""
    node = site[2]
    node.stop()
    node.prefix += ["unshare", "--map-root-user"]
    node.options["mount"] = None
    node.start()
    add_account(site[1], "app", 150)
    _secret(site[1].wait_ready(), "conf", "chown app")
    _expect_findings(site, "options: n2 locks an owner out")
    expect("create that account here" in node.etcfs("status"), "the status says what to do")
    on(site[1], "rm app/conf")
    _expect_findings(site)


def an_import_warns_of_every_owner_that_stays_a_number(site):
    add_account(site[1], "plain", 1500)
    on(site[1], "mkdir ../numbers; cd ../numbers; touch a b c d e; chown plain:bind a; chown 65534:65534 b; "
                "chgrp 160 c; chown 70000 d e")
    said = on(site[1], "etcfs import ../numbers --to /numbers >/dev/null").splitlines()
    owners = sorted(re.search("warning: (.*) is stored as the id ([0-9]+)", line).groups() for line in said)
    expect(owners == [("an unnamed group", "160"), ("an unnamed user", "70000"), ("the user plain", "1500")], said)
    on(site[1], "cd ../numbers; for id in $(seq 2000 2030); do touch $id; chown $id $id; done")
    said = on(site[1], "etcfs apply --archive --yes ../numbers --to /numbers >/dev/null").splitlines()
    expect(len(said) == 21 and "more owners" in said[-1], f"the warnings are limited: {said}")


def _expect_locked_out(node, path, warning):
    expect_readers(node, path, [])
    until(lambda: warning in node.etcfs("status"), READY_SECONDS, f"the status says that {warning}")
    until(lambda: "options" in node.etcfs("health", status=None), READY_SECONDS, "health reports it")


def colliding_names_are_locked_out_and_reported(site):
    node = site[1]
    add_account(node, COLLIDING[0], 130)
    _secret(node, "collision", f"chown {COLLIDING[0]}")
    site.expect_readers("app/collision", COLLIDING[0])
    add_account(node, COLLIDING[1], 131)
    _expect_locked_out(node, "app/collision", "have the same hash")
    expect("have the same hash" in on(node, "etcfs owners"), "the list warns")
    expect("have the same hash" in on(node, "etcfs owners names --yes", status=1), "a conversion is refused")
    remove_account(node, COLLIDING[1])
    site.expect_readers("app/collision", COLLIDING[0])


@after(colliding_names_are_locked_out_and_reported)
def colliding_names_without_files_disturb_nobody(site):
    node = site[1]
    add_account(node, COLLIDING[1], 131)
    _expect_findings(site, "options: n1 locks an owner out")
    _secret(node, "collision", "chown bind")
    site.expect_readers("app/collision", "bind")
    until(lambda: "same hash" not in node.etcfs("status"), READY_SECONDS, "the warning ends")
    _expect_findings(site)
    expect("same hash" not in on(node, "etcfs owners; etcfs owners names --yes"), "the commands do not mind")
    on(node, f"chown {COLLIDING[1]} app/collision")
    _expect_locked_out(node, "app/collision", "have the same hash")
    on(node, "rm app/collision")


def people_go_by_name_too(site):
    for node, names in (site[1], ("anna", "bert")), (site[2], ("bert", "anna")):
        for number, name in enumerate(names, 1000):
            add_account(node, name, number)
    _secret(site[1], "diary", "chown anna:anna")
    site.expect_readers("app/diary", "anna")


def account_files_on_the_mount_grant_nothing(site):
    node = site[1]
    _secret(node, "key", "chown bind")
    _secret(node, "number", "chown 140")
    add_account(node, "later", 140)
    on(node, "cp /etc/passwd .; ln -sf $PWD/passwd /etc/passwd")
    _expect_locked_out(node, "app/key", "cannot be used")
    restarts.restart(node)
    for path in "app/key", "app/number":
        _expect_locked_out(node, path, "cannot be used")


def _start(node, options):
    node.options.update(options)
    before = node.logged(" ready after_ms")
    node.start().wait_logged(" ready after_ms", before)


def _found(node, **options):
    """Starts a new cluster on the machine."""
    node.stop()
    node.forget()
    _start(node, options)


def _restart(node, **options):
    """Returns the setting after the next daemon has had its chance to store one."""
    node.stop()
    _start(node, options)
    return node.etcfs("owners").splitlines()[0]


def the_first_file_of_a_cluster_already_has_a_name(site):
    """The request waits on the mount until there is a quorum, and so arrives before the setting is stored."""
    for node in site[2], site[1]:
        node.stop()
        node.forget()
        node.options.update(initial_cluster=f"{site[1].peer},{site[2].peer}", join=None, copy_to=None)
    patience = f"{scaled(READY_SECONDS):.0f}s"  # for the start of the other node, and an election
    site[1].options.update(read_timeout=patience, write_timeout=patience)
    node = site[1].start()
    until(lambda: is_mounted(node.mount), READY_SECONDS, "the mount is there")
    with ThreadPoolExecutor() as pool:
        written = pool.submit(on, node, "install -m 600 -o bind /etc/group early; install -o 4711 /etc/group unnamed")
        site.start()
        written.result()
    expect(on(site[2], "stat -c %U early") == "bind\n", "the other machine shows the same owner")


def a_founder_without_its_hosts_accounts_chooses_numbers(site):
    node, prefix = site[1], site[1].prefix
    node.prefix = ["env", "ETCFSD_IN_IMAGE=1", *prefix]
    _found(node)
    node.prefix = prefix
    expect("as numbers" in _restart(node), "a daemon on the host does not change that")


def an_existing_cluster_keeps_its_numbers(site):
    """Like a cluster of 0.8.0, one that began without a mount has no setting."""
    node = site[1]
    _found(node, mount=None)
    expect("as numbers" in _restart(node, mount=node.mount), "the default is only for a new cluster")
    _secret(node, "key", "chown bind")
    expect("as numbers" in _restart(node) and "owners" not in node.etcfs("status"), "nothing is reported")
    expect("as numbers" in _restart(node, initial_owners="names"), "the option does not lock out existing owners")
    expect("--initial-owners was ignored" in node.etcfs("status"), "the status explains it")
    expect_readers(node, "app/key", ["bind"])
    node.options["initial_owners"] = None


def a_move_from_etcd_begins_with_names(site):
    node = site[1]
    _found(node, mount=None)
    for kind, words, wanted in ("ours", [], "as numbers"), ("etcd", ["--etcd"], "by name"):
        node.etcfs("backup", *words, node.folder / kind)
        _found(node, mount=node.mount, restore=node.folder / kind)
        expect(wanted in _restart(node, restore=None), f"after a restore of {kind}, owners are stored {wanted}")


if __name__ == "__main__":
    run_groups(Group(Machines(3, ["/app"], initial_owners="1-999"), every_way_agrees_on_every_machine,
                     a_service_creates_files_under_its_name, a_service_that_reads_its_unsaved_file_is_still_its_creator,
                     trees_and_backups_keep_the_names, a_missing_name_survives_an_edit_and_works_once_it_exists,
                     a_container_reads_its_files_on_every_machine,
                     a_container_keeps_an_id_outside_the_ranges, an_account_outside_the_ranges_is_reported,
                     an_import_warns_of_every_owner_that_stays_a_number, colliding_names_are_locked_out_and_reported,
                     colliding_names_without_files_disturb_nobody),
               Group(Machines(2), people_go_by_name_too),
               Group(Machines(2), the_first_file_of_a_cluster_already_has_a_name),
               Group(Machines(2), a_name_that_a_user_namespace_lacks_is_reported),
               Group(Machines(1), account_files_on_the_mount_grant_nothing),
               Group(Machines(1), a_founder_without_its_hosts_accounts_chooses_numbers,
                     an_existing_cluster_keeps_its_numbers, a_move_from_etcd_begins_with_names),
               needs=["useradd", "setfacl", "curl"], prepare=share_mounts,
               essential=[every_way_agrees_on_every_machine, a_missing_name_survives_an_edit_and_works_once_it_exists,
                          people_go_by_name_too])
