#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Paths outside /etc and private keys, when etcfs sync of 0.3.0 shares a machine's lists and state."""

import json
import sys

from lib import former
from lib.harness import enter_namespace, expect
from lib.runner import cases_in, run
from lib.synced import Site, tree
from test_outside import ADD, APP, KEYGEN


def a_private_key_that_the_former_release_synced_can_be_renamed(site):
    old = former.programs(former.THIRD) / "etcfs"
    with site.machines(2) as (a, b):
        a.sh(f"mkdir app; echo one >app/main; {KEYGEN} ed25519 -f app/key")
        for machine in (a, b):
            machine.sh(f"{old} sync add --yes /etc/app")
        for change in ("true", f"rm app/key*; {KEYGEN} ed25519 -f app/key", "mv app/key app/deploy"):
            a.sh(f"{change}; etcfs sync add --yes /etc/app")
            b.sync("add /etc/app")
            expect(tree(a / "app") == tree(b / "app"), f"both machines have the key after {change}")


def the_former_release_holds_these_paths(site):
    old = former.programs(former.THIRD) / "etcfs"
    with site.machines(1) as (a,):
        a.sh(f"{APP}; {ADD}; echo x >resolv.conf; etcfs sync add --allow-system-file /etc/resolv.conf")
        paths = json.loads(a.sh(f"{old} sync --json 2>/dev/null", status=1))["paths"]
        expect([path["state"] for path in paths] == ["held", "held"], paths)


def _prepare():
    enter_namespace("--mount")
    former.programs(former.THIRD)


if __name__ == "__main__":
    run(Site(1), *cases_in(sys.modules[__name__]), needs=["ssh-keygen"], prepare=_prepare)
