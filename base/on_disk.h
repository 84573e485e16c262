/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the daemon read a file in /etc without waiting for its own mount. */
#pragma once

#include <stdbool.h>

/* True if the path is not on a FUSE filesystem, and is not a symbolic link that could lead to one. Check its directory
 * first. Waits for no FUSE filesystem. ON_ANY_THREAD */
bool path_is_on_disk(const char *path);
