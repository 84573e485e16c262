/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs sync serve. */
#pragma once

#include <stdbool.h>

/* Whether it runs on this machine. */
bool serve_is_running(void);
bool serve_has_systemd(void);
