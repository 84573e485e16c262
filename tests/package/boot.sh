#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Starts systemd as process 1 of a container: boot.sh ROOT NAME, in new namespaces. The container can write its own
# files and its own control group, and nothing else of this machine: /sys and /proc/sys are read-only.
set -eu

cd "$1"
mount --make-rprivate /
mount --bind . .
cd "$1" # the directory that is mounted now

[ ! -e .host-usr ] || mount --bind -o ro /usr usr # see bare.py
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
if [ -e proc/sysrq-trigger ]; then
	mount --bind proc/sysrq-trigger proc/sysrq-trigger
	mount -o remount,bind,ro proc/sysrq-trigger
fi
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts dev/pts
mount -t tmpfs tmpfs dev/shm
for device in null zero full random urandom tty fuse; do
	touch dev/$device
	mount --bind /dev/$device dev/$device
done
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
hostname "$2"

# systemd shares all mounts on a real machine, but not in a container.
mkdir -p .before
pivot_root . .before
exec /usr/bin/env -i container=etcfs-test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
	setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-syslog,-mac_admin,-mac_override,-sys_boot \
	sh -c 'umount -l /.before && rmdir /.before && mount --make-rshared / &&
		exec /lib/systemd/systemd --log-target=null --show-status=no' </dev/null
