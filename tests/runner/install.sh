#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Installs Debian packages for ./bootstrap, without starting, stopping or enabling any service: install.sh PACKAGE...
#
# Package scripts look up the commands that manage services in dpkg's PATH, so we put no_services.sh there under their
# names. Unlike a temporary policy-rc.d, this affects only our own run of apt, and leaves nothing to be restored.
set -eu

commands=$(mktemp -d)
trap 'rm -rf "$commands"' EXIT
trap 'exit 130' HUP INT TERM
for name in deb-systemd-helper deb-systemd-invoke invoke-rc.d update-rc.d; do
	ln -s "$(realpath "$(dirname "$0")")/no_services.sh" "$commands/$name"
done
dpkg-query -W -f '${db:Status-Status} ${Package}\n' >"$commands/packages-before"

# If needrestart is installed, it would restart the user's services after apt has finished.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
set -- install -y --no-install-recommends --no-remove "$@"
apt-get update
apt-get --download-only "$@"
# If dpkg were interrupted, the user's next run of apt would finish the installation and start the servers. In its own
# session, it does not receive Ctrl-C, and the shell runs its traps only after the command has ended.
setsid --wait apt-get -o "DPkg::Path=$commands:/usr/sbin:/usr/bin:/sbin:/bin" "$@" </dev/null
