# SPDX-License-Identifier: Apache-2.0
- name: Upgrade one node, and stop the whole play if that fails
  any_errors_fatal: true
  block:
    - name: Check the cluster before the upgrade
      ansible.builtin.import_tasks: healthy.yml

    - name: Install the new version
      ansible.builtin.import_tasks: install.yml

    # The package reloads the daemon, but its installation succeeds even if the reload fails.
    - name: Check that the new version is running
      ansible.builtin.shell: |
        if ! {{ etcfs_test_installed }}; then
          echo "The package was not installed. The role cannot downgrade a node." >&2
        elif ! {{ etcfs_test_running }}; then
          echo "etcfsd is not running the installed version. For the cause, run: journalctl -u etcfsd" >&2
          echo "Then use a corrected package, or fix the cause and run: systemctl reload etcfsd" >&2
        else
          exit 0
        fi
        exit 1
      changed_when: false

    - name: Check the cluster after the upgrade
      ansible.builtin.import_tasks: healthy.yml

    - name: Check whether the upgrade has kept the mount
      ansible.builtin.command: etcfs status --json
      register: etcfs_upgraded
      changed_when: false

    - name: Warn about a lost mount
      ansible.builtin.debug:
        msg: >-
          The upgrade of {{ inventory_hostname }} did not keep the mount. Restart any programs that had files open on
          it. For the cause, run 'journalctl -u etcfsd' there.
      changed_when: true
      when: not (etcfs_upgraded.stdout | from_json).kept_mount
