#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""etcfs sync with the lists, the state and the service of the newest release."""

import test_upgrade_sync as upgrade
from lib import former
from lib.runner import run
from test_upgrade_sync import _Mixed

if __name__ == "__main__":
    run(lambda: _Mixed(former.NEWEST), upgrade.an_upgrade_alone_changes_nothing,
        upgrade.holds_stay_and_pending_changes_pass, upgrade.both_services_exchange_files_hosts_and_accounts,
        upgrade.an_interrupted_installation_is_completed_without_the_node,
        needs=["useradd", "strace", "git", "autoreconf"])
