#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Runs `systemctl $verb $unit`. If the unit has failed or $has_exited, it is restarted instead, provided it $may_start.
# So is a unit that waits for an automatic restart after a failure. With $only_revives, any other unit is an error.
# The script is compiled into client/reload/reload.c, which sets these variables.
#
# Restarts on request count towards a unit's start limit (systemd.unit(5), StartLimitBurst=), so a few quick saves
# would stop it. reset-failed clears that count, but it also makes a failed unit look as if it was stopped on purpose.
# So a failed unit is reset only if systemd got as far as trying to start it, not if a dependency or its file is bad.
#
# systemctl returns as soon as it has forked a service of Type=simple, or sent SIGHUP to one. The service gets $idle
# seconds to reject its files. With Restart=, it may then be in a restart loop and not yet failed.
# shellcheck disable=SC2154,SC2086

unit() { systemctl "$@" -- "$unit"; }
is_running() { case $(unit show -P ActiveState) in active | reloading) ;; *) false ;; esac; }
is_looping() { [ "$(unit show -P SubState)" = auto-restart ] && [ "$(unit show -P Result)" != success ]; }

fail() {
	echo "$unit $1: see journalctl -u $unit" >&2
	exit 1
}

# A running service that exits has failed even with status 0, unless it is meant to exit: it runs once, a socket or
# a timer starts it again, its ExecCondition= is false, or somebody has queued a job to stop it.
fail_if_exited() {
	[ "$was_running$has_exited" ] || return 0
	case $(unit show -P ActiveState) in
	inactive | deactivating) [ -z "$(unit show -P Job)" ] ;;
	activating) [ "$(unit show -P SubState)" = auto-restart ] ;;
	*) false ;;
	esac || return 0
	[ "$(unit show -P Result)" = success ] || return 0
	case "$(unit show -P Type) $(unit show -P TriggeredBy)" in oneshot* | *.socket* | *.timer*) return ;; esac
	fail "exited after its reload"
}

fail_if_crashed() {
	for fact in $(unit show -p Result -p NRestarts); do
		case $fact in
		Result=success | Result=exec-condition | NRestarts=[01]) ;;
		*) fail "failed after its reload" ;;
		esac
	done
	! unit is-failed --quiet || fail "failed after its reload"
}

restart_failed() {
	[ "$may_start" ] || fail "has failed, and was not restarted"
	since=$(unit show -P StateChangeTimestampMonotonic)
	said=$(unit restart 2>&1) && return
	[ "$since" != "$(unit show -P StateChangeTimestampMonotonic)" ] || { echo "$said" >&2; exit 1; }
	unit reset-failed && unit restart || exit
}

[ -z "$only_revives" ] || unit is-failed --quiet || is_looping || exit

was_running='' instances=''
if is_running; then
	was_running=yes has_exited=''
	instances=$(unit show -P PropagatesReloadTo)
fi

# For `etcfs service`: an empty verb leaves a running unit alone, and $never_restarts forbids the fallback to a restart.
if [ "$has_exited" ] || unit is-failed --quiet || { [ "$may_start" ] && is_looping; }; then
	restart_failed
elif [ "$never_restarts" ] && [ "$was_running" ] && [ "$(unit show -P CanReload)" = no ]; then
	fail "cannot reload, and was added without --restart"
else
	unit reset-failed 2>/dev/null
	[ -z "$verb" ] || systemctl $verb "$unit" || { status=$?; fail_if_exited; exit $status; }
fi

# A wrapper such as postgresql.service only passes the reload on, and stays active whatever happens to its instances.
(for unit in $instances; do ! unit is-failed --quiet || restart_failed; done) || exit

sleep "$idle"
fail_if_exited
fail_if_crashed
for unit in $instances; do
	! unit is-failed --quiet || fail "failed after its reload"
	! is_running || [ "$(unit show -P ReloadResult)" != exit-code ] || fail "has refused its reload"
done
