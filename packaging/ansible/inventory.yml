# SPDX-License-Identifier: Apache-2.0
# Three members and one observer that share their nginx configuration. See docs/ansible.md.
all:
  vars:
    etcfs_package: /root/etcfs_0.10.0_amd64.deb
    etcfs_first_member: n1
    etcfs_profiles:
      web: [/nginx]
    etcfs_sync:
      - path: /etc/nginx
        check: nginx -t
        reload: nginx
  children:
    etcfs_members:
      hosts:
        n1: {ansible_host: 10.0.0.1}
        n2: {ansible_host: 10.0.0.2}
        n3: {ansible_host: 10.0.0.3}
    etcfs_observers:
      hosts:
        n4: {ansible_host: 10.0.0.4, etcfs_profile: web}
