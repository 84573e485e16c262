# SPDX-License-Identifier: Apache-2.0
# YAML reads yes, no, on and off as booleans, and "a: b" as a mapping. A second line would become another option.
- name: Check the types of the paths' options
  vars:
    values: "{{ item.values() | list | flatten }}"
    names: "{{ item | dict2items | selectattr('key', 'in', ['except', 'groups']) | map(attribute='value') | list }}"
  ansible.builtin.assert:
    that:
      - item.path is string
      - values | select('mapping') | list | length == 0
      - values | map('string') | map('trim') | select('search', '[\r\n]') | list | length == 0
      - names | reject('false') | flatten | select('boolean') | list | length == 0
    fail_msg: >-
      This entry of etcfs_sync is invalid: {{ item | to_json }}. It needs a path, and each value must be a single line.
      Put quotes around a command that contains ': ', and around a name such as 'on' or 'no'.
    quiet: true
  loop: "{{ etcfs_sync }}"

# A mistake in any entry must stop the play before the first file is published.
- name: Check the list of synced paths
  ansible.builtin.command:
    cmd: etcfs sync import --json --dry-run -
    stdin: "{{ lookup('ansible.builtin.template', 'sync-list.j2') }}"
  register: etcfs_checked
  changed_when: false
  check_mode: false

- name: Show the warnings about the list
  ansible.builtin.debug:
    msg: "{{ etcfs_checked.stderr_lines }}"
  when: etcfs_checked.stderr | length > 0

- name: Read the list of synced paths
  ansible.builtin.command: etcfs sync export
  register: etcfs_listed
  changed_when: false
  check_mode: false

# If the cluster already has the path, its files replace the local ones, even on the source host. Each flag has the same
# value as in the list, even a switch, so that it cannot take the next flag as its value. The command module would
# expand variables in the values despite their quotes. The empty --check prevents a default one, which the list lacks.
- name: Publish new paths from their source hosts
  vars:
    options: >-
      {% for name, values in item.items() if name not in ['path', 'source'] and values is not false %}
      {% for value in [values] | flatten %}
      --{{ name | replace('_', '-') }}={{ (value | lower if value is boolean else value | trim) | quote }}
      {% endfor %}
      {% endfor %}
  ansible.builtin.shell:
    cmd: etcfs sync add --yes {{ item.path | quote }} --check= {{ options }}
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
