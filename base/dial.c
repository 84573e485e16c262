/* SPDX-License-Identifier: Apache-2.0 */
#include "base/dial.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/url.h"

enum { DIAL_ADDRESSES_MAX = 16 };

struct dials {
	struct pollfd sockets[DIAL_ADDRESSES_MAX];
	size_t count;
};

static void dial_begin(struct dials *dials, const char *text, struct arena *arena)
{
	struct addrinfo *found;
	struct problem ignored;
	struct url url;
	if (url_parse(text, "", arena, &url, &ignored) != ERR_OK ||
	    getaddrinfo(url.host, url.port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0)
		return;
	for (const struct addrinfo *at = found; at != NULL && dials->count < DIAL_ADDRESSES_MAX; at = at->ai_next) {
		int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
		if (fd >= 0 && (connect(fd, at->ai_addr, at->ai_addrlen) == 0 || errno == EINPROGRESS))
			dials->sockets[dials->count++] = (struct pollfd){.fd = fd, .events = POLLOUT};
		else if (fd >= 0)
			close(fd);
	}
	freeaddrinfo(found);
}

bool dial_any(const char *urls, int timeout_ms)
{
	AUTO_ARENA struct arena arena = {0};
	struct dials dials = {0};
	bool connects = false;
	for (char *rest = arena_format(&arena, "%s", urls); rest != NULL;)
		dial_begin(&dials, strsep(&rest, ","), &arena);
	uint64_t until_ms = clock_steady_ms() + (uint64_t)timeout_ms;
	while (dials.count != 0) {
		uint64_t now_ms = clock_steady_ms();
		bool is_over = connects || now_ms >= until_ms;
		poll(dials.sockets, dials.count, is_over ? 0 : (int)(until_ms - now_ms));
		for (size_t at = dials.count; at-- > 0;) {
			if (dials.sockets[at].revents == 0 && !is_over)
				continue;
			connects |= dials.sockets[at].revents == POLLOUT;
			close(dials.sockets[at].fd);
			dials.sockets[at] = dials.sockets[--dials.count];
		}
	}
	return connects;
}
