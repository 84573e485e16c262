/* SPDX-License-Identifier: Apache-2.0 */
#include "api/service/access.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

static bool access_lists(const char *const *list, const char *word)
{
	for (; *list != NULL; list++)
		if (strcasecmp(*list, word) == 0)
			return true;
	return false;
}

/* The host without its port, and an IPv6 address without its brackets. */
static void access_name(const char *host, char ret_name[ACCESS_HOST_BYTES_MAX + 1])
{
	bool bracketed = host[0] == '[';
	size_t size = bracketed ? strcspn(++host, "]") : strcspn(host, ":");
	size = size < ACCESS_HOST_BYTES_MAX ? size : ACCESS_HOST_BYTES_MAX;
	memcpy(ret_name, host, size);
	ret_name[size] = '\0';
}

/* The owner of a domain can point its names at this node, but not these. */
static bool access_is_fixed(const struct access *access, const char *name)
{
	struct in6_addr address;
	return strcasecmp(name, "localhost") == 0 || inet_pton(AF_INET, name, &address) == 1 ||
	       inet_pton(AF_INET6, name, &address) == 1 || access_lists(access->hosts, name);
}

static bool access_is_own_page(const struct access *access, const char *host, const char *name, const char *origin)
{
	const char *scheme_end = strstr(origin, "://");
	return scheme_end != NULL && strcasecmp(scheme_end + 3, host) == 0 && access_is_fixed(access, name);
}

int access_judge(const struct access *access, const char *host, const char *origin, const char **ret_why)
{
	char name[ACCESS_HOST_BYTES_MAX + 1];
	access_name(host, name);
	if (!access_lists(access->hosts, "*") && !access_lists(access->hosts, name)) {
		*ret_why = "this node does not serve that host name; see --host-whitelist\n";
		return 421;
	}
	if (origin[0] == '\0' || access_readers(access, origin) != NULL ||
	    access_is_own_page(access, host, name, origin))
		return 200;
	*ret_why = "cross-origin requests from this origin are not allowed; see --cors\n";
	return 403;
}

const char *access_readers(const struct access *access, const char *origin)
{
	if (access_lists(access->origins, "*"))
		return "*";
	return origin[0] != '\0' && access_lists(access->origins, origin) ? origin : NULL;
}
