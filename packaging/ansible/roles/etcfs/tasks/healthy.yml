# SPDX-License-Identifier: Apache-2.0
# Other warnings, such as a held file or a missing backup, do not make an upgrade unsafe.
- name: Require a healthy cluster
  vars:
    report: "{{ etcfs_health.stdout | from_json }}"
    is_healthy: >-
      {{ etcfs_health.rc in [0, 1] and not report.findings | selectattr('name', 'in', etcfs_blocking_findings) | list }}
  block:
    - name: Wait until the cluster is healthy
      ansible.builtin.command: etcfs health --json
      register: etcfs_health
      until: is_healthy
      retries: "{{ [etcfs_wait_seconds | int // 2, 1] | max }}"
      delay: 2
      changed_when: false
      failed_when: false  # the next task explains the failure

    - name: Stop if the cluster is not healthy
      ansible.builtin.fail:
        msg: >-
          The upgrade was stopped because the cluster is not healthy:
          {{ report.findings | map(attribute='name') | unique | join(', ') or report.summary }}. For details, run
          'etcfs health' on {{ inventory_hostname }}. Fix the problem, and then run the playbook again.
      when: not is_healthy
