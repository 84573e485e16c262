#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Owners by name on three members and an observer: the comparison of test_permissions.py, and random changes."""

import itertools
import os
import random

from lib import etcdctl, restarts
from lib.harness import expect
from lib.runner import Group, run_groups
from owned import NAMES, Machines, add_account, expect_readers, on, remove_account, share_mounts, user
from test_permissions import FILES, FOLDERS, MEMBER, OTHER, OWNER, compare_with_the_mount, make_files, may, reads

SEED, STEPS = int(os.environ.get("SEED", 1)), int(os.environ.get("STEPS", 40))
KEYS = [f"/{folder}/{name}" for folder in FOLDERS for name in FILES]


def _readable(site):
    return {(name, key) for name in NAMES for key in KEYS if may(site, user(site.node.ids[name]), key, os.O_RDONLY)}


def each_account_has_the_same_rights_everywhere(site):
    site.node = site[1]
    make_files(site)
    wanted = _readable(site)
    expect([name for name, key in wanted if key == "/all/private"] == [NAMES[0]], "only its owner reads a private file")
    for site.node in site.settled():
        expect(_readable(site) == wanted, f"the mount of {site.node.name} allows the same as that of n1")
    for name, key in itertools.product(NAMES, KEYS):
        created = etcdctl.get(site.node, key)["create_revision"]
        expect(reads(site, user(site.node.ids[name]), key, created) == ((name, key) in wanted),
               f"the observer's API agrees with its mount about {name} and {key}")
    for site.node in site:
        compare_with_the_mount(site, *map(user, site.node.ids.values()))


def _change_accounts(node, chance):
    name = chance.choice(NAMES)
    if name in node.ids:
        remove_account(node, name)
    if chance.random() < 0.7:
        add_account(node, name, chance.choice(sorted(set(range(105, 109)) - set(node.ids.values()))))


def random_changes_never_let_the_wrong_account_in(site):
    chance, files = random.Random(SEED), {name: {} for name in "abc"}
    ways = {"user": "chown {}", "group": "chgrp {}", "list": "setfacl --set u::rw,g::r,o::-,u:{}:r"}
    for name in files:
        on(site[1], f"install -Dm 640 /etc/group app/{name}")
    for step in range(STEPS):
        action = chance.choice([*ways, "accounts", "accounts", "accounts", "edit", "reload", "crash"])
        node = chance.choice(site.nodes if action in (*ways, "edit") else site.settled())
        name = chance.choice(sorted(files))
        print(f"seed {SEED}, step {step}: {action} on {node.name}")
        if action in ways:
            files[name][action] = chance.choice(sorted(node.ids) or ["root"])
            on(node, f"{ways[action].format(files[name][action])} app/{name}")
        elif action == "edit":
            on(node, f"sed -i 1p app/{name}")
        elif action == "accounts":
            _change_accounts(node, chance)
        else:
            restarts.wait_settled(node)
            (restarts.restart if action == "reload" else restarts.crash)(node)
            site.start()
        for node in site.settled():
            for name, granted in files.items():
                expect_readers(node, f"app/{name}", granted.values())


if __name__ == "__main__":
    run_groups(Group(Machines(3, [f"/{folder}" for folder in FOLDERS], (OWNER.pw_uid, MEMBER.pw_uid, OTHER.pw_uid),
                              initial_owners="1-999", election_timeout="5s"),
                     each_account_has_the_same_rights_everywhere),
               Group(Machines(3, ["/app"], initial_owners="1-999", supervise=True),
                     random_changes_never_let_the_wrong_account_in),
               needs=["useradd", "setfacl", "etcdctl", "curl"], prepare=share_mounts, seconds=1800)
