/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tcp.h"

#include <errno.h>
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

bool tcp_is_everywhere(const char *host)
{
	struct in6_addr address;
	return inet_pton(AF_INET6, host, &address) == 1 && IN6_IS_ADDR_UNSPECIFIED(&address);
}

int tcp_resolve(const char *host, const char *port, struct addrinfo **ret_list)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
	int error = getaddrinfo(host, port, &hints, ret_list);
	if (error != 0 || !tcp_is_everywhere(host))
		return error;
	/* freeaddrinfo(3) frees each entry separately, so two lists can be joined. */
	error = getaddrinfo("0.0.0.0", port, &hints, &(*ret_list)->ai_next);
	if (error != 0)
		freeaddrinfo(*ret_list);
	return error;
}

/* SO_REUSEADDR ignores connections that have ended, but not a program that listens. */
int tcp_bind(const struct addrinfo *address, enum tcp_stack stack, int *ret_fd)
{
	int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	if (address->ai_family == AF_INET6 && stack == TCP_SINGLE_STACK)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){1}, sizeof(int));
	if (bind(fd, address->ai_addr, address->ai_addrlen) == 0) {
		*ret_fd = fd;
		return 0;
	}
	int error = errno;
	close(fd);
	return error;
}

int tcp_probe(const struct addrinfo *address, enum tcp_stack stack)
{
	int fd = -1, error = tcp_bind(address, stack, &fd);
	if (fd >= 0)
		close(fd);
	return error;
}
