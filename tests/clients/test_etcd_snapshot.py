#!/usr/bin/env -S PYTHONPATH=tests python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Clusters move between Debian's etcd and etcfs by a snapshot: keys, revisions, versions, leases, users, watches."""


from lib.runner import run
from moves import CASES, Moves, etcd_moves_to_etcfs, etcfs_moves_to_etcd

if __name__ == "__main__":
    run(Moves(etcd="etcd", restore="etcdctl snapshot restore"), *CASES, needs=["etcd", "etcdctl"],
        essential=[etcfs_moves_to_etcd, etcd_moves_to_etcfs])
