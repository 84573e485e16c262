# SPDX-License-Identifier: Apache-2.0
# The daemon is not ready until there is a quorum, so all hosts start it before any of them waits.
- name: Start etcfsd
  ansible.builtin.systemd:
    name: etcfsd
    state: started
    no_block: true

- name: Wait until etcfsd is ready
  ansible.builtin.shell: |
    timeout {{ etcfs_wait_seconds | int }} systemctl start etcfsd && exit
    echo "etcfsd did not become ready. The end of its log follows." >&2
    journalctl --unit etcfsd --lines 15 --no-pager --output cat >&2
    exit 1
  changed_when: false
  any_errors_fatal: true

- name: Start etcfsd at boot
  ansible.builtin.systemd:
    name: etcfsd
    enabled: true
