# SPDX-License-Identifier: Apache-2.0
# Changes nothing, and stops the play unless it is safe to continue.
- name: Check the inventory
  ansible.builtin.assert:
    that:
      - etcfs_package is defined and etcfs_format in ['.deb', '.rpm']
      - etcfs_first_member is defined and etcfs_first_member in etcfs_member_hosts
      - etcfs_is_member != (inventory_hostname in groups.etcfs_observers | default([]))
      - etcfs_is_member or etcfs_profile is defined
    fail_msg: >-
      The inventory is incomplete. Set etcfs_package to a .deb or .rpm file, and etcfs_first_member to a host in
      etcfs_members. Each host must be in either etcfs_members or etcfs_observers, and observers need etcfs_profile.
    quiet: true
  any_errors_fatal: true

# The int filter turns "2m" into 0, which timeout(1) takes as no limit.
- name: Check the timeout
  ansible.builtin.assert:
    that: etcfs_wait_seconds | string is match('[0-9.]+$')
    fail_msg: etcfs_wait_seconds must be a number of seconds without a unit, such as 120.
    quiet: true
  any_errors_fatal: true

# These are facts because ansible_host has another meaning in delegated tasks.
- name: Choose the node's name and address
  ansible.builtin.set_fact:
    etcfs_node: "{{ etcfs_name | default(inventory_hostname) }}"
    etcfs_peer: "{{ etcfs_address | default(ansible_host) | default(inventory_hostname) }}"

- name: Find out whether etcfs is installed
  ansible.builtin.shell: command -v etcfs || true
  register: etcfs_program
  changed_when: false
  check_mode: false

- name: Find out which release is running
  ansible.builtin.shell: |
    "{{ etcfs_running_program }}" --version 2>/dev/null | cut -d ' ' -f 2
  register: etcfs_release
  changed_when: false
  check_mode: false

# An upgraded or new node would ignore such a member, and the full stop interrupts every program that uses the mount.
- name: Refuse to upgrade a release that is too old
  ansible.builtin.assert:
    that: not etcfs_release.stdout or etcfs_release.stdout is version(etcfs_oldest_peer, '>=')
    fail_msg: >-
      {{ inventory_hostname }} runs etcfs {{ etcfs_release.stdout }}, but the role can upgrade only
      {{ etcfs_oldest_peer }} or later. Install the package on all hosts, stop etcfsd on all of them, start it on all,
      and then run the playbook again. No data is lost. See "Upgrading from an older release" in docs/upgrade.md.
    quiet: true
  any_errors_fatal: true

# The unit is enabled only after the daemon has started, so an enabled unit without data means that the data was lost.
# If the package was removed, there is no unit to ask, so the role assumes that it was enabled.
- name: Find out whether the host is already a node
  ansible.builtin.shell: |
    data=$(sed -n 's/^ *data-dir *= *"\?\([^"#]*[^"# ]\).*/\1/p' /etc/etcfsd.conf | tail -n 1)
    files=$(ls -A "${data:-/var/lib/etcfs}" | grep -vx lost+found)
    if [ ! -e /etc/etcfsd.conf ]; then
      [ -z "$files" ] && echo new || echo purged
    elif [ -z "$files" ] && { ! command -v etcfs >/dev/null || systemctl --quiet is-enabled etcfsd; }; then
      echo damaged
    else
      echo node
    fi
  register: etcfs_state
  changed_when: false
  check_mode: false

- name: Refuse to start a member that has lost its data or its configuration
  ansible.builtin.assert:
    that: etcfs_state.stdout in ['new', 'node'] or not etcfs_is_member
    fail_msg: >-
      {{ inventory_hostname }} has lost its data directory or /etc/etcfsd.conf. Put the missing files back, or see
      "Rebuilding a host" in docs/ansible.md.
    quiet: true
  any_errors_fatal: true

# The data may be a former member's, so the role does not delete it. The play continues on the other hosts.
- name: Refuse to set up an observer that has old data
  ansible.builtin.assert:
    that: etcfs_state.stdout != 'purged'
    fail_msg: >-
      {{ inventory_hostname }} has data in /var/lib/etcfs, but no /etc/etcfsd.conf. To set it up as a new observer,
      delete /var/lib/etcfs and /etc/etcfs-certificates on that host, and run the playbook again.
    quiet: true

- name: Refuse to create a second cluster
  vars:
    inspected: "{{ etcfs_all_hosts | map('extract', hostvars) | selectattr('etcfs_state.stdout', 'defined') }}"
    missing: "{{ etcfs_all_hosts | difference(inspected | map(attribute='inventory_hostname')) }}"
    nodes: "{{ inspected | rejectattr('etcfs_state.stdout', 'eq', 'new') | map(attribute='inventory_hostname') }}"
  ansible.builtin.assert:
    that: not nodes and not missing
    fail_msg: >-
      {{ inventory_hostname }} is the first member and is not set up, but
      {% if nodes %}a cluster already exists on {{ nodes | join(', ') }}. See "Rebuilding a host" in docs/ansible.md.
      {%- else %}a cluster may already exist on {{ missing | join(', ') }}. To create a cluster, all hosts must be
      reachable, and the play must run without --limit or serial.{% endif %}
    quiet: true
  when: etcfs_is_new and inventory_hostname == etcfs_first_member
  any_errors_fatal: true
