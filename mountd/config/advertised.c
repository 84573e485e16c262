/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client URLs that the list of members shows.
 *
 * A node that listens at all addresses, 0.0.0.0 or [::], has no URL that others can use. It then advertises the host by
 * which the other nodes reach it, or else the usual address of its machine, as etcd does.
 */
#include <arpa/inet.h>
#include <string.h>
#include <sys/socket.h>

#include "base/interface.h"
#include "base/log.h"
#include "base/setting.h"
#include "mountd/config/config.h"

static bool advertised_fits(const char *host, int family)
{
	struct in6_addr address;
	int other = family == AF_INET ? AF_INET6 : AF_INET;
	return inet_pton(other, host, &address) != 1;
}

/* The host for a URL that names none. NULL: others cannot reach this machine. */
static const char *advertised_host(const struct config *config, int family, struct arena *arena)
{
	for (size_t at = 0; at < config->initial_count; at++) {
		const struct replica_peer *peer = &config->initial_cluster[at];
		struct url url;
		struct problem problem;
		if (strcmp(peer->name, config->name) == 0 &&
		    url_parse(peer->url, "the peer URL", arena, &url, &problem) == ERR_OK && !url_is_loopback(&url) &&
		    advertised_fits(url.host, family))
			return url.host;
	}
	return interface_address(family, arena);
}

enum advertised {
	ADVERTISED_AS_GIVEN,
	ADVERTISED_FOUND,
	ADVERTISED_LOCAL, /* only programs on this machine can use it */
};

/* Gives the URL a host if it names none. */
static enum advertised advertised_complete(const struct config *config, const char **text, struct arena *arena)
{
	struct url url;
	struct problem problem;
	if (url_parse(*text, "the client URL", arena, &url, &problem) != ERR_OK || !url_is_any(&url))
		return ADVERTISED_AS_GIVEN;
	bool is_ipv6 = strchr(url.host, ':') != NULL;
	const char *host = is_ipv6 ? advertised_host(config, AF_INET6, arena) : NULL, *listen = *text;
	host = host ?: advertised_host(config, AF_INET, arena);
	url.host = host != NULL ? host : is_ipv6 ? "::1" : "127.0.0.1";
	*text = url_format(&url, url.tls ? "https" : "http", arena);
	if (host == NULL)
		return ADVERTISED_LOCAL;
	log_info("client_url_found", "listen=%s advertise=%s", listen, *text);
	return ADVERTISED_FOUND;
}

static const char *advertised_append(const char *list, const char *url, struct arena *arena)
{
	return arena_format(arena, "%s%s%s", list, list[0] != '\0' ? "," : "", url);
}

static void advertised_warn(struct config *config, const char *url, struct arena *arena)
{
	static const char remedy[] = "set --advertise-client-urls to the URL that clients on other machines use";
	log_warn("client_url_unknown",
	         "advertise=%s reason=\"this machine has no other suitable address\" remedy=\"%s\"", url, remedy);
	config_add_warning(
	    config,
	    arena_format(arena, "the member list shows %s, which other machines cannot connect to; %s", url, remedy),
	    arena);
}

void config_find_advertised(struct config *config, struct arena *arena)
{
	struct setting_list given = setting_list(config->advertise_client_urls, arena);
	const char *list = "", *local = NULL;
	bool is_found = false;
	for (size_t at = 0; at < given.count; at++) {
		const char *url = given.words[at];
		enum advertised kind = advertised_complete(config, &url, arena);
		is_found = is_found || kind == ADVERTISED_FOUND;
		if (kind == ADVERTISED_LOCAL)
			local = url;
		else
			list = advertised_append(list, url, arena);
	}
	if (local != NULL && !is_found) { /* one address is enough for 0.0.0.0 and [::] together */
		list = advertised_append(list, local, arena);
		advertised_warn(config, local, arena);
	}
	config->advertise_client_urls = list;
}
