# SPDX-License-Identifier: Apache-2.0
# docs/ansible.md describes these variables. etcfs_package and etcfs_first_member have no default.
etcfs_profiles: {}
etcfs_sync: []
etcfs_ephemeral: false
etcfs_replace: ""
etcfs_wait_seconds: 120
etcfs_blocking_findings: [voter_down, member_down, quorum_at_risk, member_unhealthy, lag, observer_trouble]
