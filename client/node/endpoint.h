/* SPDX-License-Identifier: Apache-2.0 */
/* The client port of a node, perhaps on another machine, as the place to send commands to. */
#pragma once

#include "base/http_client/remote.h"
#include "client/terminal/invocation.h"

/* Reads the URL and the TLS files. Reports the reason on EXIT_USAGE. Borrows from the invocation and the arena. Free
 * it with remote_close(). */
[[nodiscard]] enum cli_exit endpoint_open(const struct invocation *invocation, const char *endpoint,
                                          struct arena *arena, struct remote *ret_remote);
/* Closes the stream, and returns ERR_INVALID, if it leads to a local user whom the caller must not trust. */
enum err endpoint_check_listener(const struct remote *remote, struct stream *stream, struct problem *ret_problem);
