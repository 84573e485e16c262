# SPDX-License-Identifier: Apache-2.0
- name: Check which version is installed and running
  ansible.builtin.shell: |
    {{ etcfs_test_running }} || echo stale
    {{ etcfs_test_installed }} >/dev/null || echo outdated
  register: etcfs_version
  changed_when: false
  check_mode: false

- name: Decide whether the node needs an upgrade
  ansible.builtin.set_fact:
    etcfs_is_outdated: "{{ etcfs_version.stdout != '' or (ansible_check_mode and etcfs_copied is changed) }}"

- name: Report upgrades in check mode
  ansible.builtin.debug:
    msg: This node would be upgraded.
  changed_when: true
  when: ansible_check_mode and etcfs_is_outdated

# Each host includes the file with a different loop item, so Ansible runs the includes one after another. A node whose
# last upgrade failed goes first, so that repeating the play does not spread a bad package.
- name: Retry failed upgrades
  ansible.builtin.include_tasks: upgrade_node.yml
  loop: ["{{ inventory_hostname }}"]
  when: not ansible_check_mode and 'stale' in etcfs_version.stdout

- name: Upgrade the members one at a time
  ansible.builtin.include_tasks: upgrade_node.yml
  loop: ["{{ inventory_hostname }}"]
  when: not ansible_check_mode and etcfs_version.stdout == 'outdated' and etcfs_is_member

- name: Upgrade the observers one at a time
  ansible.builtin.include_tasks: upgrade_node.yml
  loop: ["{{ inventory_hostname }}"]
  when: not ansible_check_mode and etcfs_version.stdout == 'outdated' and not etcfs_is_member
