/* SPDX-License-Identifier: Apache-2.0 */
/* A host as people write it where only its name is wanted: localhost:2379, https://n1.example/, [::1] or ::1. */
#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"

struct host {
	const char *scheme; /* "https"; "": none */
	const char *name;   /* a name, an address without brackets, or "*" */
	const char *port;   /* "2379"; "": none */
};

/* Only digits and dots, but no IPv4 address as usually written: 10.0.0.256, 10.0.1, or 010.0.0.1, which is octal. */
bool host_is_bad_address(const char *name);

/* The strings are in the arena. ERR_INVALID: this is no host, or has more than that, such as a path or "*.example". */
enum err host_parse(const char *text, struct arena *arena, struct host *ret_host);
