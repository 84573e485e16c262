/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The supervisor is a small parent process of the daemon. It keeps the mount's connection to the kernel open, and
 * replaces a daemon that crashes or freezes. To the daemon, it acts as the service manager (inbox.h).
 *
 * Invariants:
 *  1. The mount never waits for process 1, which may itself be waiting for the mount. So the supervisor never blocks on
 *     systemd, and during `systemctl restart` the daemon keeps serving until the next supervisor adopts it.
 *  2. The supervisor reads no configuration, and touches neither the mount nor the data directory.
 *  3. It runs the same program as the last daemon that served, so it can start the next one with a plain fork.
 *  4. It closes its copy of the connection as soon as the next daemon has one. If that daemon fails to start, programs
 *     get an error instead of waiting.
 */
#pragma once

/* Call it before the first thread starts, and before successor_take(). If this process is to be a supervisor, the
 * function returns only in its children, each of which continues as a daemon. */
void supervisor_begin(int argc, char **argv);
