#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The comparison of test_permissions.py, with owners by name on three members and an observer whose ids differ."""

import itertools
import os

from lib import etcdctl
from lib.harness import expect
from lib.runner import run
from owned import NAMES, Machines, share_mounts, user
from test_permissions import FILES, FOLDERS, MEMBER, OTHER, OWNER, compare_with_the_mount, make_files, may, reads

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


if __name__ == "__main__":
    run(Machines(3, [f"/{folder}" for folder in FOLDERS], (OWNER.pw_uid, MEMBER.pw_uid, OTHER.pw_uid),
                 initial_owners="1-999", election_timeout="5s"), each_account_has_the_same_rights_everywhere,
        needs=["useradd", "etcdctl", "curl"], prepare=share_mounts, seconds=1800)
