/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves and binds the addresses at which a program listens. Logs nothing: each caller has its own messages. */
#pragma once

#include <netdb.h>
#include <stdbool.h>

/* Whether a socket that is bound to :: also takes the port's IPv4 addresses. */
enum tcp_stack { TCP_SINGLE_STACK, TCP_DUAL_STACK };

/* Whether the host is ::, which stands for all addresses of both families. */
bool tcp_is_everywhere(const char *host);
/* For ::, the list has :: and then 0.0.0.0. Returns an error of getaddrinfo(3). The list is freed with
 * freeaddrinfo(3). */
int tcp_resolve(const char *host, const char *port, struct addrinfo **ret_list);
/* Binds a new non-blocking socket. Returns 0 or an errno. */
int tcp_bind(const struct addrinfo *address, enum tcp_stack stack, int *ret_fd);
/* Tests whether a program could listen there, without keeping one from doing so. Returns 0 or an errno. */
int tcp_probe(const struct addrinfo *address, enum tcp_stack stack);
