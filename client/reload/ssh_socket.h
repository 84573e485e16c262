/* SPDX-License-Identifier: Apache-2.0 */
/* While ssh.socket is active, sshd gets its listening sockets from systemd, and ignores the ports in its own files. */
#pragma once

#include "base/arena.h"

/* Returns a message if sshd's files name a port on which the active ssh.socket does not listen. Otherwise NULL. */
const char *ssh_socket_find_failure(struct arena *arena);
