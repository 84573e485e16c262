/* SPDX-License-Identifier: Apache-2.0 */
/* Mounts of its own for a process without privileges. */
#pragma once

#include <stdbool.h>

/* Enters a new user namespace and a new mount namespace. False: see errno. */
bool namespace_unshare_user(void);
