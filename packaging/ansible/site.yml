# SPDX-License-Identifier: Apache-2.0
# ansible-playbook -i inventory.yml site.yml
- name: Run an etcfs cluster
  hosts: etcfs_members:etcfs_observers
  become: true
  gather_facts: false
  roles:
    - etcfs
