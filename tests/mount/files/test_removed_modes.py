#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The cases of test_removed.py with --reads=local. One of them also runs with `open`, an alias of the default."""

from lib.cluster import Cluster
from lib.runner import Group, run_groups
from test_removed import CASES, descriptors_outlive_the_names

if __name__ == "__main__":
    run_groups(Group(Cluster(3, reads="local"), *CASES, label="local"),
               Group(Cluster(3, reads="open"), descriptors_outlive_the_names, label="open"), needs=["etcdctl"])
