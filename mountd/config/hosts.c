/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/hosts.h"

#include <string.h>
#include <strings.h>

#include "base/host.h"
#include "base/log.h"
#include "base/setting.h"

/* The origin without the default port of its scheme, because browsers leave it out. NULL: it is not an origin. */
static const char *hosts_origin(const char *text, struct arena *arena)
{
	static const struct {
		const char *scheme, *port;
	} schemes[] = {{"http://", ":80"}, {"https://", ":443"}};
	for (size_t at = 0; at < sizeof schemes / sizeof *schemes; at++) {
		size_t begin = strlen(schemes[at].scheme), size = strlen(text), port = strlen(schemes[at].port);
		if (strncasecmp(text, schemes[at].scheme, begin) != 0)
			continue;
		if (size > begin && text[size - 1] == '/')
			size--;
		if (size > begin + port && strncmp(text + size - port, schemes[at].port, port) == 0)
			size -= port;
		bool is_bare = size > begin && strcspn(text + begin, "/?#@ ") >= size - begin;
		return is_bare ? arena_dup_string(arena, bytes_of(text, size)) : NULL;
	}
	return strcmp(text, "*") == 0 ? text : NULL;
}

/* Requests are compared by the name alone. NULL: it is none. */
static const char *hosts_name(const char *text, struct arena *arena)
{
	struct host host;
	if (host_parse(text, arena, &host) == ERR_OK)
		return host.name;
	return strpbrk(text, "/ ") == NULL ? text : NULL; /* config_find_useless() warns of the rest */
}

enum err hosts_make(struct option_set *set, struct config *config, struct problem *ret_problem)
{
	const char *cors = option_text(set, OPTION_CORS);
	struct setting_list origins = setting_list(cors != NULL ? cors : "", &set->arena),
	                    hosts = setting_list(option_text(set, OPTION_HOST_WHITELIST), &set->arena);
	for (size_t at = 0; at < origins.count; at++) {
		const char *origin = hosts_origin(origins.words[at], &set->arena);
		if (origin == NULL)
			return problem_set(
			    ret_problem,
			    "%s: invalid origin '%.80s'; must be https://HOST[:PORT], or '*' to allow all origins",
			    option_origin(set, OPTION_CORS), origins.words[at]);
		origins.words[at] = origin;
	}
	for (size_t at = 0; at < hosts.count; at++) {
		const char *name = hosts_name(hosts.words[at], &set->arena);
		if (name == NULL)
			return problem_set(
			    ret_problem,
			    "%s: invalid host '%.80s'; must be a host name, an IP address, or '*' to allow all hosts",
			    option_origin(set, OPTION_HOST_WHITELIST), hosts.words[at]);
		hosts.words[at] = name;
	}
	if (hosts.count == 0)
		return problem_set(
		    ret_problem,
		    "%s: an empty list would block all requests; list at least one host, or use '*' to allow all hosts",
		    option_origin(set, OPTION_HOST_WHITELIST));
	config->origins = origins.words;
	config->hosts = hosts.words;
	return ERR_OK;
}

/* Warns of an entry that equals nothing that a client sends: it has a pattern, or letters that no host name has. */
static void hosts_check_use(struct config *config, const char *option, const char *entry, struct arena *arena)
{
	struct host host;
	bool is_name = host_parse(entry, arena, &host) == ERR_OK;
	if (strcmp(entry, "*") == 0 || (is_name && strcmp(host.name, "*") != 0))
		return;
	const char *remedy = "write each name in full, use Punycode (xn--...) for non-ASCII names, or allow all with *";
	log_warn("entry_useless", "option=%s value=\"%s\" reason=\"no request can match this name\" remedy=\"%s\"",
	         option, entry, remedy);
	config_add_warning(config, arena_format(arena, "%s: no request can match '%s'; %s", option, entry, remedy),
	                   arena);
}

void config_find_useless(struct config *config, struct arena *arena)
{
	for (const char *const *host = config->hosts; *host != NULL; host++)
		hosts_check_use(config, "--host-whitelist", *host, arena);
	for (const char *const *origin = config->origins; *origin != NULL; origin++)
		hosts_check_use(config, "--cors", *origin, arena);
}
