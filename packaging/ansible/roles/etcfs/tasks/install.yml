# SPDX-License-Identifier: Apache-2.0
- name: Install the .deb package
  ansible.builtin.apt:
    deb: "{{ etcfs_copy }}"
    update_cache: "{{ etcfs_is_new }}"
  when: etcfs_format == '.deb'

- name: Install the .rpm package
  ansible.builtin.dnf:
    name: "{{ etcfs_copy }}"
    disable_gpg_check: true  # the package is not signed
  when: etcfs_format == '.rpm'
