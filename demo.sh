#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The demo of ./bootstrap: three nodes on this machine. It shows as much as the environment allows.
#
#   demo.sh --probe               says which parts will be left out, and why
#   demo.sh BUILD-DIR [--once]    runs the demo
set -eu

demo_dir=${TMPDIR:-/tmp}/etcfs-demo
nodes="n1 n2 n3"
script=/etc/profile.d/editor.sh # the file that is synced

say() {
	printf '%s\n' "$*"
}

fail() {
	[ "$PWD" != "$demo_dir" ] || tail -n 10 n?/*log >&2 || true
	printf 'demo: %s\n' "$*" >&2
	exit 1
}

# ---- what this environment allows ----

# A capability alone proves nothing, because AppArmor or seccomp can still refuse the mount.
can_mount() {
	unshare --mount "$@" mount -t tmpfs tmpfs /dev >/dev/null 2>&1
}

# Sets $mounts to direct, namespace or none, and $no_fuse to the reason why the nodes cannot have a mount, if any.
probe() {
	no_fuse=
	if [ "$(id -u)" = 0 ] && can_mount; then
		mounts=direct
	elif can_mount --map-root-user; then
		mounts=namespace
	else
		mounts=none
		no_fuse="this process lacks CAP_SYS_ADMIN, and cannot get it in a user namespace"
		no_fuse="$no_fuse (use sudo, or start the container with --cap-add SYS_ADMIN)"
	fi
	if [ ! -c /dev/fuse ]; then
		no_fuse="${no_fuse:+$no_fuse, and }/dev/fuse is missing"
		no_fuse="$no_fuse (run modprobe fuse, or start the container with --device /dev/fuse)"
	elif ! (: <>/dev/fuse) 2>/dev/null; then
		no_fuse="${no_fuse:+$no_fuse, and }/dev/fuse cannot be opened"
		no_fuse="$no_fuse (check its mode, or start the container with --device /dev/fuse)"
	fi
}

say_what_is_left_out() {
	[ -n "$no_fuse" ] || return 0
	say "etcfs cannot be mounted here: $no_fuse." | fold -s -w 100
	say "The demo will use etcfs put, get, watch and log instead."
	[ "$mounts" != none ] || say "It also leaves out etcfs sync and compare, which need a private /etc."
}

# ---- processes ----

# Runs a command in the background, with its output in a file. Its pid goes into a file of the same name plus .pid.
start() {
	output=$1
	shift
	"$@" >>"$output" 2>&1 </dev/null &
	echo $! >"$output.pid"
}

# stop SIGNAL OUTPUT-FILE...
stop() {
	signal=$1
	shift
	for output in "$@"; do
		[ ! -f "$output.pid" ] || kill -s "$signal" "$(cat "$output.pid")" 2>/dev/null || true
	done
	for output in "$@"; do
		[ ! -f "$output.pid" ] || wait "$(cat "$output.pid")" 2>/dev/null || true
		rm -f "$output.pid"
	done
}

# await WHAT COMMAND...: repeats the command until it succeeds.
await() {
	what=$1 deadline=$(($(date +%s) + 60))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "$(date +%s)" -lt $deadline ] || fail "timed out waiting for $what"
		for file in "$demo_dir"/*/log.pid; do
			kill -0 "$(cat "$file")" 2>/dev/null || fail "a node exited while the demo waited for $what"
		done
		sleep 0.1
	done
}

# Prints a command as a terminal would, and runs it.
show() {
	printf '\n$ %s\n' "$1"
	sh -c "$1"
}

# Also checks the command's output.
show_and_expect() {
	output=$(show "$1") || fail "this command failed: $1"
	say "$output"
	[ "$(say "$output" | tail -n 1)" = "$2" ] || fail "the output should have been: $2"
}

heading() {
	printf '\n==== %s\n' "$*"
}

# ---- the cluster ----

# Needs only /proc. A connection in TIME_WAIT (06) does not keep a node from listening.
is_port_free() {
	cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk -v port="$(printf ':%04X' "$1")" \
		'$4 != "06" && substr($2, length($2) - 4) == port {exit 1}'
}

client_port() {
	case $1 in n1) port=2379 ;; n2) port=22379 ;; n3) port=32379 ;; esac
	echo $((port + port_shift))
}

peer_port() {
	echo $(($(client_port "$1") + 1))
}

are_ports_free() {
	for node in $nodes; do
		is_port_free "$(client_port "$node")" && is_port_free "$(peer_port "$node")" || return
	done
}

# etcdctl finds n1 at etcd's own port, unless this machine already runs etcd or etcfs there.
choose_ports() {
	port_shift=0
	until are_ports_free; do port_shift=$((port_shift + 10)); done
	[ $port_shift = 0 ] || say "The usual ports are in use, so n1 serves etcd's API at 127.0.0.1:$(client_port n1)."
}

start_node() {
	members=
	for member in $nodes; do
		members=$members${members:+,}$member=tcp://127.0.0.1:$(peer_port "$member")
	done
	mount_option=--mount=$demo_dir/$1/mnt
	[ -z "$no_fuse" ] || mount_option=
	start "$demo_dir/$1/log" "$build_dir/etcfsd" --name "$1" --data-dir "$demo_dir/$1/data" \
		${mount_option:+"$mount_option"} --supervise --initial-cluster "$members" \
		--listen-peer-urls "tcp://127.0.0.1:$(peer_port "$1")" \
		--listen-client-urls "http://127.0.0.1:$(client_port "$1")"
}

is_serving() {
	etcfs --data-dir "$1/data" status && { [ -n "$no_fuse" ] || [ -e "$1/mnt/.etcfs/health" ]; }
}

remove_directory() {
	for node in $nodes; do
		while grep -qF " $demo_dir/$node/mnt fuse.etcfs " /proc/mounts; do
			umount -l "$demo_dir/$node/mnt" || break
		done
	done
	chattr -f -i "$demo_dir"/n?/mnt 2>/dev/null || true # a killed node leaves its mount point immutable
	rm -rf "$demo_dir"
}

clean_up() {
	status=$?
	trap '' EXIT INT TERM HUP
	stop TERM "$demo_dir/events" "$demo_dir"/n?/record.log "$demo_dir"/n?/sync.log
	stop TERM "$demo_dir"/n?/log
	remove_directory
	exit $status
}

# ---- the parts ----

is_watching() {
	grep -q '^inotify' "/proc/$(cat events.pid)/fdinfo/"*
}

show_mounts() {
	heading "One directory on three machines"
	say "Each node has a mount, in $demo_dir/{n1,n2,n3}/mnt. inotifywait watches the mount of n3."
	start events inotifywait -m -q -e create -e modify -e close_write -e moved_from -e moved_to -e delete \
		--format '  %e %f' n3/mnt
	await "inotifywait to start" is_watching
	show 'echo "hello from n1" > n1/mnt/greeting'
	show_and_expect 'cat n2/mnt/greeting' "hello from n1"
	show 'sed -i "s/hello/good evening/" n2/mnt/greeting'
	show_and_expect 'cat n3/mnt/greeting' "good evening from n1"
	show 'mkdir n1/mnt/nginx && mv n1/mnt/greeting n1/mnt/nginx/'
	await "the last event on n3" grep -q 'MOVED_FROM greeting' events
	stop TERM events
	printf '\nMeanwhile, n3 received these inotify events:\n'
	cat events
}

show_undo() {
	heading "A mistake is undone, and later work stays"
	show 'printf "%s\n" "workers 4" "user www" "gzip off" > n1/mnt/app.conf'
	show 'sed -i s/workers/wrokers/ n3/mnt/app.conf'
	mistake=$(etcfs --data-dir n1/data log --edits --limit 1 /app.conf | awk 'NR == 1 {print $1}')
	show 'sed -i s/off/on/ n2/mnt/app.conf'
	show 'etcfs --data-dir n1/data log --edits /app.conf'
	show "etcfs --data-dir n1/data undo --yes --edit $mistake"
	show_and_expect 'paste -s -d , n3/mnt/app.conf' "workers 4,user www,gzip on"
}

show_keys() {
	heading "One store on three machines"
	say "The nodes keep their data in $demo_dir/{n1,n2,n3}/data. etcfs watch runs on n3."
	start events etcfs --data-dir n3/data watch --revision 1 /greeting
	show 'etcfs --data-dir n1/data put /greeting "hello from n1"'
	show_and_expect 'etcfs --data-dir n2/data get /greeting' "hello from n1"
	show 'etcfs --data-dir n2/data put /greeting "good evening from n2"'
	await "the last change on n3" grep -q 'good evening' events
	stop TERM events
	printf '\nMeanwhile, etcfs watch printed on n3:\n'
	cat events
	show 'etcfs --data-dir n3/data log --limit 3'
	show 'etcfs --data-dir n3/data undo --yes /greeting'
	show_and_expect 'etcfs --data-dir n2/data get /greeting' "hello from n1"
}

# Replaces this process with a shell command that sees the node's own /etc, and nothing of this machine's.
enter() {
	# shellcheck disable=SC2016
	ETCFS_DATA_DIR=$demo_dir/$1/data exec unshare --mount sh -ec \
		'for place in etc var/lib run; do mount --bind "$0/$place" "/$place"; done; eval "$1"' \
		"$demo_dir/$1/root" "$2"
}

show_on() {
	printf '\n%s# %s\n' "$1" "$2"
	(enter "$@")
}

has_failed_check() {
	(enter "$1" 'etcfs sync --json') | grep -q '"held"'
}

create_private_etcs() {
	for node in $nodes; do
		mkdir -p "$node/root/etc/profile.d" "$node/root/etc/ssh" "$node/root/var/lib" "$node/root/run"
		echo 'root:x:0:0::/:/bin/sh' >"$node/root/etc/passwd"
		echo 'root:x:0:' >"$node/root/etc/group"
		echo 'export EDITOR="nano"' >"$node/root$script"
		printf '%s\n' 'Port 22' 'PermitRootLogin no' >"$node/root/etc/ssh/sshd_config"
	done
}

comparison_has() {
	etcfs --data-dir n1/data compare | grep -q "$1"
}

show_drift() {
	heading "etcfs compare: a machine has drifted"
	say "Each node gets a private /etc, and records it. The /etc of this machine is not touched."
	for node in $nodes; do start "$node/record.log" enter "$node" 'exec etcfs record'; done
	await "the three records" comparison_has '^3 machines: 0 different, .* 0 not compared'
	show_on n2 "sed -i 's/Login no/Login yes/' /etc/ssh/sshd_config"
	await "the edit to reach the record of n2" comparison_has 'n2 *differs'
	show 'etcfs --data-dir n1/data compare --patch' || [ $? = 1 ] || fail "the comparison has failed"
	stop TERM n?/record.log
	etcfs --data-dir n1/data del --recursive /etcfs-machines >/dev/null # or health would report them as stale
}

show_sync() {
	heading "etcfs sync: an edit spreads, and a typo does not"
	for node in $nodes; do
		start "$node/sync.log" enter "$node" 'exec etcfs sync serve'
		await "etcfs sync on $node" grep -q sync_serves "$node/sync.log"
		show_on "$node" "etcfs sync add /etc/profile.d --check 'sh -n $script'"
	done
	show_on n1 "sed -i s/nano/vim/ $script"
	await "the edit to reach n2" grep -q vim "n2/root$script"
	await "the edit to reach n3" grep -q vim "n3/root$script"
	show_on n3 "cat $script"
	show_on n2 "echo 'export PAGER=\"less' >> $script"
	await "the check to fail on n2" has_failed_check n2
	show_on n2 'etcfs sync' || true
	show_on n3 "cat $script"
	! grep -q PAGER "n1/root$script" "n3/root$script" || fail "the typo has spread"
	stop TERM n?/sync.log
}

# The process that start_node starts is the supervisor. The daemon writes its own pid into its lock file.
daemon_pid() {
	cat "$1/data/lock"
}

show_crash() {
	heading "A watcher survives a crash of its own daemon"
	say "inotifywait watches the mount of n3 again. A supervisor keeps the mount, and replaces the daemon."
	: >events
	start events inotifywait -m -q -e close_write --format '  %e %f' n3/mnt
	await "inotifywait to start" is_watching
	show "kill -9 $(daemon_pid n3)    # the daemon of n3"
	await "the new daemon of n3" is_serving n3
	show 'echo "still watching" > n1/mnt/motd'
	await "the event on n3" grep -q motd events
	stop TERM events
	printf '\nThe same inotifywait received:\n'
	cat events
}

show_outage() {
	heading "Without a quorum, the files stay readable"
	show_and_expect 'cat n3/mnt/motd' "still watching"
	printf '\nn1 and n2 are stopped. After a few seconds, n3 serves its last state, and refuses changes.\n'
	stop TERM n1/log n2/log
	await "n3 to notice the outage" is_serving_last_state n3
	show_and_expect 'cat n3/mnt/motd' "still watching"
	! show 'echo "all alone" > n3/mnt/motd' 2>&1 || fail "a save has succeeded without a quorum"
	printf '\nn1 and n2 are started again.\n'
	for node in n1 n2; do start_node $node; done
	for node in $nodes; do
		await "$node to start" is_serving "$node"
		await "$node to have a quorum" touch "$node/mnt/motd"
	done
}

is_serving_last_state() {
	cat "$1/mnt/motd" && etcfs --data-dir "$1/data" health | grep -q stale_reads
}

has_new_leader() {
	new_leader=$(etcfs --data-dir "$other/data" leader) && [ "$new_leader" != "$leader" ]
}

show_failover() {
	heading "The leader is killed, and nothing is lost"
	leader=$(etcfs --data-dir n1/data leader)
	other=$(if [ "$leader" = n1 ]; then echo n2; else echo n1; fi)
	if [ -z "$no_fuse" ]; then
		save_before="echo 'saved before the crash' > $leader/mnt/before"
		read_before="cat $other/mnt/before"
		save_during="echo 'saved without $leader' > $other/mnt/during"
		read_during="cat $leader/mnt/during"
	else
		save_before="etcfs --data-dir $leader/data put /before 'saved before the crash'"
		read_before="etcfs --data-dir $other/data get /before"
		save_during="etcfs --data-dir $other/data put /during 'saved without $leader'"
		read_during="etcfs --data-dir $leader/data get /during"
	fi
	show "$save_before"
	daemon=$(daemon_pid "$leader")
	printf '\n$ kill -9 %s %s    # the leader %s and its supervisor\n' \
		"$(cat "$leader/log.pid")" "$daemon" "$leader"
	kill -s STOP "$(cat "$leader/log.pid")" # The supervisor must not start another daemon in between.
	kill -s KILL "$daemon"
	stop KILL "$demo_dir/$leader/log"
	await "a new leader" has_new_leader
	show "etcfs --data-dir $other/data leader"
	show_and_expect "$read_before" "saved before the crash"
	show "$save_during"
	printf '\n%s is started again, and catches up.\n' "$leader"
	start_node "$leader"
	await "$leader to start" is_serving "$leader"
	show_and_expect "$read_during" "saved without $leader"
	sleep 0.5 # the nodes report to each other four times a second
	show "etcfs --data-dir $other/data status"
}

keep_running() {
	say "The nodes keep running until you press Ctrl-C. To use them, run this in another terminal:"
	say ""
	[ -z "${DEMO_IS_IN_NAMESPACE:-}" ] || say "    nsenter --target $$ --user --mount --preserve-credentials"
	say "    cd \"$demo_dir\" && PATH=\"$build_dir:\$PATH\""
	wait
}

probe
if [ "${1:?usage: run ./bootstrap demo}" = --probe ]; then
	say_what_is_left_out
	exit 0
fi
if [ $mounts = namespace ]; then
	DEMO_IS_IN_NAMESPACE=yes exec unshare --mount --map-root-user "$0" "$@"
fi
build_dir=$(cd "$1" && pwd)
PATH=$build_dir:$PATH:/usr/sbin:/sbin
umask 022
# These variables would direct the demo's commands to a real cluster, or configure its daemons.
for name in $(env | sed -n 's/^\(ETCFS_[A-Za-z0-9_]*\)=.*/\1/p'); do unset "$name"; done
[ ! -r "$demo_dir" ] || flock --nonblock "$demo_dir" true ||
	fail "another demo is running in $demo_dir: stop it, or set TMPDIR to another directory"
choose_ports
remove_directory || fail "$demo_dir is left from another user's demo: remove it, or set TMPDIR to another directory"
mkdir "$demo_dir"
cd "$demo_dir"
exec 9<.
flock 9 # The nodes inherit the lock, so it lasts as long as any of them runs.
trap clean_up EXIT
trap 'exit 130' INT TERM HUP

say "Starting three nodes …"
for node in $nodes; do
	mkdir -p "$node/mnt"
	start_node "$node"
done
for node in $nodes; do await "$node to start" is_serving "$node"; done
if [ -z "$no_fuse" ]; then
	show_mounts
	show_undo
	show_crash
	show_outage
else
	show_keys
fi
if [ $mounts != none ]; then
	create_private_etcs
	show_drift
	show_sync
fi
show_failover
say ""
if [ "${2:-}" = --once ]; then say "The demo is done."; else keep_running; fi
