#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Stands in for Debian's commands that manage services, while install.sh installs packages. Nothing is started or
# stopped. The services of a new package are left disabled, so that a reboot or an upgrade does not start them either.
set -eu

commands=${0%/*} name=${0##*/}
PATH=/usr/sbin:/usr/bin:/sbin:/bin

case $name in
deb-systemd-invoke | invoke-rc.d) exit 0 ;;
esac
"$name" "$@"

# apt may also upgrade a package that the user already had. Its services stay enabled.
if grep -qxF "installed ${DPKG_MAINTSCRIPT_PACKAGE:-}" "$commands/packages-before"; then
	exit 0
fi
case "$name $*" in
"deb-systemd-helper enable "*) deb-systemd-helper disable "$2" ;;
"update-rc.d $1 defaults"*) update-rc.d -f "$1" remove && update-rc.d "$1" defaults-disabled ;;
esac
