# SPDX-License-Identifier: Apache-2.0
# The setup file contains a private key. Pipelining keeps it off the controller's disk, and no_log out of all logs.
- name: Create a setup file on the first member
  vars:
    ansible_pipelining: true
    upstreams: >-
      {% for host in etcfs_member_hosts | sort | map('extract', hostvars) -%}
      {{ host.etcfs_address | default(host.ansible_host) | default(host.inventory_hostname) }},
      {%- endfor %}
    arguments: >-
      {% if not etcfs_is_member %}
      --observer {{ etcfs_profile | quote }} --name {{ etcfs_node | quote }}
      --observe {{ [etcfs_observe | default(upstreams)] | flatten | join(',') | quote }}
      {{ '--ephemeral' if etcfs_ephemeral | bool else '' }}
      {% else %}
      {{ etcfs_node | quote }}={{ etcfs_peer | quote }}
      {% if inventory_hostname in etcfs_replaced_hosts %}--replace {{ etcfs_node | quote }}{% endif %}
      {% endif %}
  ansible.builtin.shell: |
    set -e
    directory=$(mktemp -d /run/etcfs-ansible.XXXXXX)
    trap 'rm -r "$directory"' EXIT
    cd "$directory"
    etcfs setup --json {{ arguments }} >/dev/null
    find . -name '*.setup' -exec cat {} +
  delegate_to: "{{ etcfs_first_member }}"
  throttle: 1
  register: etcfs_setup_file
  failed_when: false  # the next task reports the error, which no_log would hide
  no_log: true

- name: Stop if there is no setup file
  ansible.builtin.fail:
    msg: >-
      {% if etcfs_setup_file.rc | default(1) != 0 %}{{ etcfs_first_member }} could not create a setup file:
      {{ etcfs_setup_file.stderr | default('') or etcfs_setup_file.module_stderr | default('unknown error') }}
      {%- else %}{{ etcfs_node }} is already a member of the cluster, but this host is not set up.{% endif %}
      {% if etcfs_is_member %}If the host was rebuilt, run the playbook with -e etcfs_replace={{ inventory_hostname }}
      {%- endif %}
  when: etcfs_setup_file.rc | default(1) != 0 or not etcfs_setup_file.stdout

- name: Show the warnings of etcfs setup
  ansible.builtin.debug:
    msg: "{{ etcfs_setup_file.stderr_lines }}"
  when: etcfs_setup_file.stderr | length > 0

- name: Set up the host
  block:
    - name: Copy the setup file
      vars:
        ansible_pipelining: true
      ansible.builtin.shell:
        cmd: umask 077 && rm -f /run/etcfs-ansible.setup && cat >/run/etcfs-ansible.setup
        stdin: "{{ etcfs_setup_file.stdout }}"
      no_log: true

    - name: Install the setup file
      ansible.builtin.command:
        argv: "{{ etcfs_setup + ['/run/etcfs-ansible.setup'] }}"
  always:
    - name: Delete the setup file
      ansible.builtin.file:
        path: /run/etcfs-ansible.setup
        state: absent

- name: Start the new nodes
  ansible.builtin.import_tasks: start.yml
