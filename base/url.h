/* SPDX-License-Identifier: Apache-2.0 */
/* The URLs of a node: tcp://HOST:PORT or tls://HOST:PORT. http and https are the same as tcp and tls. */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/problem.h"

struct url {
	bool tls;
	const char *host; /* without the brackets of an IPv6 address */
	const char *port;
};

/* `origin` is the name of the option in the error message. The strings are in the arena. ERR_INVALID. */
enum err url_parse(const char *text, const char *origin, struct arena *arena, struct url *ret_url,
                   struct problem *ret_problem);

/* Gives the same text for equivalent URLs, with the given scheme: url_format(&url, "tcp", arena). */
const char *url_format(const struct url *url, const char *scheme, struct arena *arena);
/* The same host and port, with or without TLS. */
bool url_equal(const struct url *left, const struct url *right);
/* localhost, 127.0.0.0/8, ::1 */
bool url_is_loopback(const struct url *url);
/* 0.0.0.0 or ::, in any spelling: a program can listen there, at all addresses, but nobody can connect to it. */
bool url_is_any(const struct url *url);
