# SPDX-License-Identifier: Apache-2.0
- name: Check the services' options
  ansible.builtin.assert:
    that:
      - item.unit is string
      - item.keys() | difference(['unit', 'path', 'check', 'restart']) | length == 0
      - "[item.path | default(''), item.check | default([])] | flatten | reject('string') | list | length == 0"
    fail_msg: >-
      This entry of etcfs_services is invalid: {{ item | to_json }}. It needs a unit, and can have path, check and
      restart. Put quotes around a command that contains ': '.
    quiet: true
  loop: "{{ etcfs_services }}"

# The command module would expand variables in the checks despite their quotes. Every setting is named,
# because one that is not would keep its earlier value.
- name: Add the services
  ansible.builtin.shell:
    cmd: >-
      etcfs service add --json {{ item.unit | quote }} {{ item.path | default('') | quote }}
      --restart={{ item.restart | default(false) | bool | lower }} --check=
      {% for check in [item.check | default([])] | flatten %} --check={{ check | trim | quote }}{% endfor %}
  loop: "{{ etcfs_services }}"
  register: etcfs_service_added
  changed_when: etcfs_service_added.rc == 0 and (etcfs_service_added.stdout | from_json).changed
  when: not ansible_check_mode

- name: Show the warnings about the services
  ansible.builtin.debug:
    msg: "{{ warnings }}"
  vars:
    warnings: "{{ etcfs_service_added.results | map(attribute='stderr_lines', default=[]) | flatten }}"
  when: warnings | length > 0
