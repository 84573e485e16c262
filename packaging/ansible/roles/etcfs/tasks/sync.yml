# SPDX-License-Identifier: Apache-2.0
- name: Read the list of synced paths
  ansible.builtin.command: etcfs sync export
  register: etcfs_listed
  changed_when: false
  check_mode: false

# If the cluster already has the path, its files replace the local ones, even on the source host.
- name: Publish new paths from their source hosts
  vars:
    options: >-
      {% for name, values in item.items() if name not in ['path', 'source'] and values is not false %}
      {% for value in [values] | flatten %}
      --{{ name | replace('_', '-') }}{% if value is not true %}={{ value | trim | quote }}{% endif %}
      {% endfor %}
      {% endfor %}
  ansible.builtin.command: etcfs sync add --yes {{ item.path | quote }} {{ options }}
  loop: "{{ etcfs_sync }}"
  when:
    - inventory_hostname == item.source | default(etcfs_first_member)
    - ('path = ' ~ item.path.rstrip('/')) not in etcfs_listed.stdout_lines

# An imported path never publishes the files that a host already has.
- name: Sync the paths
  ansible.builtin.command:
    cmd: etcfs sync import --json {{ '--dry-run' if ansible_check_mode else '' }} -
    stdin: "{{ lookup('ansible.builtin.template', 'sync-list.j2') }}"
  register: etcfs_imported
  changed_when: etcfs_imported.rc == 0 and (etcfs_imported.stdout | from_json).changed
  check_mode: false

- name: Wait until each path has been synced once
  ansible.builtin.command: etcfs sync wait --timeout {{ etcfs_wait_seconds | int }}s
  changed_when: false
