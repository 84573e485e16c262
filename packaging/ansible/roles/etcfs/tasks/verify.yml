# SPDX-License-Identifier: Apache-2.0
- name: Read the node's status
  ansible.builtin.command: etcfs status --json
  register: etcfs_status
  changed_when: false
  failed_when: not etcfs_status.stdout and not ansible_check_mode
  check_mode: false

- name: Refuse to change a node's cluster, role, name, address or profile
  vars:
    status: "{{ etcfs_status.stdout | from_json }}"
    first: "{{ (hostvars[etcfs_first_member].etcfs_status.stdout | default('') or etcfs_status.stdout) | from_json }}"
    urls: "{{ status.members | selectattr('self') | map(attribute='peer_urls') | join(',') }}"
    actual: >-
      {% if status.observing | default(none) %}an observer with the profile {{ status.observing.profile }}
      {%- else %}the member {{ status.name }} at {{ urls.split(',')[0] | urlsplit('hostname') }}{% endif %}
      in the cluster {{ status.cluster_id }}
    wanted: >-
      {% if not etcfs_is_member %}an observer with the profile {{ etcfs_profile }}
      {%- else %}the member {{ etcfs_node }} at {{ etcfs_peer }}{% endif %}
      in the cluster {{ first.cluster_id }}
  ansible.builtin.assert:
    that: actual | lower == wanted | lower
    fail_msg: >-
      {{ inventory_hostname }} is {{ actual }}, but should be {{ wanted }}. The role cannot make this change. Correct
      the inventory, or see "Rebuilding a host" in docs/ansible.md.
    quiet: true
  when: etcfs_status.stdout | length > 0
  any_errors_fatal: true

- name: Check that the node has the preset
  ansible.builtin.shell: |
    grep '^[[:space:]]*listen-client-urls' /etc/etcfsd.conf | grep -Eiqv '(http|tcp)://' && exit
    echo 'This node has an etcd port. To close it, see "Without the etcd port" in docs/install.md.' >&2
    exit 1
  changed_when: false
  check_mode: false
  when: etcfs_preset == 'files'
