/* SPDX-License-Identifier: Apache-2.0 */
/* Tests whether a new TCP connection can be opened. Sends no data, and logs nothing. */
#pragma once

#include <stdbool.h>

/* Whether any address of any of the comma-separated URLs accepts a connection. The addresses are tried in parallel.
 * Blocks while it resolves the names, and then for up to `timeout_ms`. */
bool dial_any(const char *urls, int timeout_ms);
