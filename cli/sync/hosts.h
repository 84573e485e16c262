/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Debian gives a machine's own name the address 127.0.1.1 in /etc/hosts (Debian Reference §5.1.1). Without it, sudo and
 * others cannot resolve that name. So these lines stay local, and the rest of the file is synced.
 */
#pragma once

#include "base/arena.h"

#define HOSTS_PATH "/etc/hosts"

/* The file without its own lines. */
struct bytes hosts_shared(struct bytes content, struct arena *arena);
/* The cluster's file with the own lines of the local one, which keep their place if it exists. */
struct bytes hosts_merge(struct bytes cluster, struct bytes local, struct arena *arena);
