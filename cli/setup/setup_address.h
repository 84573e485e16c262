/* SPDX-License-Identifier: Apache-2.0 */
/* Which addresses are this machine's, and which of its ports are free. Sends nothing, except to a name server. */
#pragma once

#include "base/arena.h"
#include "base/url.h"

enum setup_place {
	SETUP_PLACE_HERE,
	SETUP_PLACE_IN_USE, /* it is here, but another program listens at this port */
	SETUP_PLACE_ELSEWHERE,
};

/* ERR_INVALID with the problem: the host name has no address. */
enum err setup_address_find(const struct url *url, enum setup_place *ret_place, struct problem *ret_problem);
bool setup_address_is_number(const char *host); /* and not a host name */
/* The same port at all addresses. A name may have addresses of both families, which [::] takes. */
struct url setup_address_any(const struct url *url);
