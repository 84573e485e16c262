#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""No read is stale during hundreds of changes, with concurrent writers and walks, restarts, new leaders and stopped
nodes."""

import test_read_leases as leases
from lib.cluster import Cluster
from lib.runner import Group, run_groups

if __name__ == "__main__":
    run_groups(Group(Cluster(3), leases.no_answer_is_old_while_one_node_saves_again_and_again,
                     leases.no_answer_is_old_beside_local_writers, leases.no_answer_is_old_beside_walks,
                     leases.no_answer_is_old_after_restarts_in_place_and_changes_of_leader),
               # A node that was stopped gets no lease for a while.
               Group(Cluster(3), leases.no_answer_is_old_after_a_node_was_stopped))
