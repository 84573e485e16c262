/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/setup_address.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/tcp.h"

/* A program can bind a socket only to an address of its machine. */
static enum setup_place address_try(const struct addrinfo *address)
{
	int error = tcp_probe(address, TCP_DUAL_STACK);
	if (error == EADDRINUSE)
		return SETUP_PLACE_IN_USE;
	return error == 0 || error == EACCES ? SETUP_PLACE_HERE : SETUP_PLACE_ELSEWHERE; /* EACCES: a port below 1024 */
}

enum err setup_address_find(const struct url *url, enum setup_place *ret_place, struct problem *ret_problem)
{
	struct addrinfo *found;
	int error = tcp_resolve(url->host, url->port, &found);
	if (error != 0)
		return problem_set(ret_problem, "cannot resolve %s: %s; correct the name, or use an IP address",
		                   url->host, gai_strerror(error));
	enum setup_place place = SETUP_PLACE_ELSEWHERE;
	for (const struct addrinfo *at = found; at != NULL && place == SETUP_PLACE_ELSEWHERE; at = at->ai_next)
		place = address_try(at);
	freeaddrinfo(found);
	*ret_place = place;
	return ERR_OK;
}

bool setup_address_is_number(const char *host)
{
	struct in6_addr address;
	return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

struct url setup_address_any(const struct url *url)
{
	bool is_ipv4 = setup_address_is_number(url->host) && strchr(url->host, ':') == NULL;
	return (struct url){.tls = true, .host = is_ipv4 ? "0.0.0.0" : "::", .port = url->port};
}
