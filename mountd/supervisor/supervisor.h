/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The supervisor is a small parent process of the daemon. It keeps the mount's connection to the kernel open, and
 * replaces a daemon that crashes or freezes. To the daemon, it acts as the service manager (inbox.h).
 *
 * Invariants:
 *  1. The mount never waits for process 1, which may itself be waiting for the mount. So the supervisor never blocks on
 *     systemd, and during `systemctl restart` the daemon keeps serving until the next supervisor adopts it.
 *  2. The supervisor reads no configuration, and touches neither the mount nor the data directory.
 *  3. It runs the same program and libraries as the last daemon that served, so it can start the next one with a plain
 *     fork. That also undoes an upgrade to a program that crashes or hangs at its start.
 *  4. The state that it holds is never older than the last answer to the kernel: a daemon replaces it or takes it back
 *     before it serves. If several daemons in a row cannot start from that state, the supervisor ends the mount, so
 *     that programs get an error instead of waiting.
 */
#pragma once

/* Call it before the first thread starts, and before successor_take(). If this process is to be a supervisor, the
 * function returns only in its children, each of which continues as a daemon. */
void supervisor_begin(int argc, char **argv);
