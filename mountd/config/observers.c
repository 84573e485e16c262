/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/observers.h"

#include <strings.h>

#include "base/clock.h"
#include "base/name.h"
#include "base/quantity.h"
#include "base/setting.h"
#include "base/tcp.h"
#include "mountd/config/peers.h"

#define OBSERVERS_NO_MEMBER "an observer is not a member and has no peer port"
#define OBSERVERS_BY_URL "an observer verifies its upstreams against the host names in their URLs"

static const struct observers_conflict {
	enum option option;
	const char *reason;
} observers_conflicts[] = {
    {OPTION_JOIN, OBSERVERS_NO_MEMBER},
    {OPTION_REPLACE, OBSERVERS_NO_MEMBER},
    {OPTION_VOTERS, OBSERVERS_NO_MEMBER},
    {OPTION_INITIAL_CLUSTER, OBSERVERS_NO_MEMBER},
    {OPTION_INITIAL_CLUSTER_STATE, OBSERVERS_NO_MEMBER},
    {OPTION_INITIAL_CLUSTER_TOKEN, OBSERVERS_NO_MEMBER},
    {OPTION_INITIAL_OWNERS, OBSERVERS_NO_MEMBER},
    {OPTION_LISTEN_PEER_URLS, OBSERVERS_NO_MEMBER},
    {OPTION_ADVERTISE_PEER_URLS, OBSERVERS_NO_MEMBER},
    {OPTION_ALLOW_PLAIN_PEERS, OBSERVERS_NO_MEMBER},
    {OPTION_PEER_CERT_ALLOWED_CN, OBSERVERS_BY_URL},
    {OPTION_PEER_CERT_ALLOWED_HOSTNAME, OBSERVERS_BY_URL},
    {OPTION_RESTORE, "an observer gets its files from its upstream"},
    {OPTION_BACKUP_DIR, "an observer has only part of the cluster's data"},
};

enum err observers_prepare(struct option_set *set, struct problem *ret_problem)
{
	if (!option_is_given(set, OPTION_OBSERVE))
		return ERR_OK;
	for (size_t at = 0; at < sizeof observers_conflicts / sizeof *observers_conflicts; at++) {
		const struct observers_conflict *conflict = &observers_conflicts[at];
		if (option_is_given(set, conflict->option))
			return problem_set(ret_problem, "%s and %s cannot be used together: %s; use %s only on members",
			                   option_origin(set, OPTION_OBSERVE), option_origin(set, conflict->option),
			                   conflict->reason, option_flag(conflict->option));
	}
	if (!option_is_given(set, OPTION_MEMORY))
		set->values[OPTION_MEMORY].text = "8MiB";
	if (!option_is_given(set, OPTION_READS))
		set->values[OPTION_READS].text = FS_READS_NAMES[FS_READS_LOCAL];
	const char *reads = option_text(set, OPTION_READS);
	if (strcasecmp(reads, FS_READS_NAMES[FS_READS_LINEARIZABLE]) != 0 &&
	    strcasecmp(reads, FS_READS_NAMES[FS_READS_AVAILABLE]) != 0)
		return ERR_OK;
	return problem_set(ret_problem,
	                   "%s: observers do not support %s reads; remove the option, or make this machine a "
	                   "member with --join",
	                   option_origin(set, OPTION_READS), reads);
}

static enum err observers_url(struct option_set *set, enum option option, const char *text, struct url *ret_url,
                              struct problem *problem)
{
	const char *origin = option_origin(set, option);
	if (url_parse(text, origin, &set->arena, ret_url, problem) != ERR_OK)
		return problem_set(problem,
		                   "%s: invalid URL '%.80s': a host and a port are required; use https://HOST:2382",
		                   origin, text);
	if (!ret_url->tls)
		return problem_set(problem, "%s: %.80s does not use TLS, which observers require; use %s", origin, text,
		                   url_format(ret_url, "https", &set->arena));
	if (option == OPTION_OBSERVE && url_is_any(ret_url))
		return problem_set(
		    problem, "%s: cannot connect to the wildcard address %.80s; use the address of a member or a relay",
		    origin, text);
	return ERR_OK;
}

static enum err observers_urls(struct option_set *set, enum option option, const struct url **ret_urls,
                               size_t *ret_count, struct problem *problem)
{
	struct setting_list words = setting_list(option_text(set, option) ?: "", &set->arena);
	size_t count_max = option == OPTION_OBSERVE ? CONFIG_UPSTREAMS_MAX : CONFIG_OBSERVER_URLS_MAX;
	if (words.count > count_max)
		return problem_set(problem, "%s: too many URLs; the maximum is %zu", option_origin(set, option),
		                   count_max);
	struct url *urls = arena_zero(&set->arena, words.count + 1, sizeof *urls);
	for (size_t at = 0; at < words.count; at++) {
		TRY(observers_url(set, option, words.words[at], &urls[at], problem));
		for (size_t other = 0; other < at; other++)
			if (url_equal(&urls[other], &urls[at]))
				return problem_set(problem, "%s lists %.80s twice; remove one of them",
				                   option_origin(set, option), words.words[at]);
	}
	*ret_urls = urls;
	*ret_count = words.count;
	return ERR_OK;
}

/* [::] includes every other address of its port, and the kernel would refuse to open that address a second time. */
static void observers_drop_included(struct replica_feed *feed, struct arena *arena)
{
	struct url *kept = arena_zero(arena, feed->listen_count + 1, sizeof *kept);
	const struct url *end = feed->listen + feed->listen_count;
	size_t count = 0;
	for (const struct url *url = feed->listen; url < end; url++) {
		bool is_included = false;
		for (const struct url *other = feed->listen; other < end; other++)
			is_included |= tcp_is_everywhere(other->host) && strcmp(other->port, url->port) == 0;
		if (!is_included || tcp_is_everywhere(url->host))
			kept[count++] = *url;
	}
	feed->listen = kept;
	feed->listen_count = count;
}

static enum err observers_feed(struct option_set *set, struct replica_feed *feed, struct problem *problem)
{
	const char *ttl = option_text(set, OPTION_OBSERVER_TTL);
	uint64_t ttl_ms;
	TRY(observers_urls(set, OPTION_OBSERVE, &feed->upstreams, &feed->upstream_count, problem));
	TRY(observers_urls(set, OPTION_LISTEN_OBSERVER_URLS, &feed->listen, &feed->listen_count, problem));
	observers_drop_included(feed, &set->arena);
	if (option_is_given(set, OPTION_OBSERVE) && feed->upstream_count == 0)
		return problem_set(
		    problem,
		    "%s must not be empty; set it to the --listen-observer-urls of one or more members or relays",
		    option_origin(set, OPTION_OBSERVE));
	feed->zone = option_text(set, OPTION_ZONE);
	if (feed->zone != NULL && !name_is_plain(feed->zone))
		return problem_set(problem, "%s: '%.80s' is not a valid zone: " NAME_PLAIN_RULE,
		                   option_origin(set, OPTION_ZONE), feed->zone);
	if (quantity_duration_ms(ttl, &ttl_ms) != ERR_OK || ttl_ms < CLOCK_MS_PER_S)
		return problem_set(
		    problem, "%s: invalid duration '%.80s'; must be at least one second (for example, 10m or 24h)",
		    option_origin(set, OPTION_OBSERVER_TTL), ttl);
	feed->forget_s = option_is_given(set, OPTION_OBSERVER_TTL) ? ttl_ms / CLOCK_MS_PER_S : 0;
	feed->is_ephemeral = option_is_true(set, OPTION_EPHEMERAL);
	if (feed->is_ephemeral && feed->upstream_count == 0)
		return problem_set(problem,
		                   "%s requires --observe, because only an observer can sign off; to retire a member, "
		                   "run 'etcfs member remove'",
		                   option_origin(set, OPTION_EPHEMERAL));
	return ERR_OK;
}

enum err observers_make(struct option_set *set, struct config *config, struct problem *ret_problem)
{
	TRY(observers_feed(set, &config->feed, ret_problem));
	config->feed_tls = peers_tls_options(set, config, option_text(set, OPTION_CERTIFICATES));
	config->feed_tls.for_feed = true;
	config->has_feed = config->feed.upstream_count != 0 || config->feed.listen_count != 0;
	if (!config->has_feed)
		return ERR_OK;
	TRY(peers_check_files(set, &config->feed_tls, ret_problem));
	if (config->feed_tls.cert_file != NULL)
		return ERR_OK;
	return problem_set(ret_problem,
	                   "%s requires a certificate; set --certificates to a directory created by 'etcfs cert %s'",
	                   option_origin(set, config->is_observer ? OPTION_OBSERVE : OPTION_LISTEN_OBSERVER_URLS),
	                   !config->is_observer             ? "node"
	                   : config->feed.listen_count != 0 ? "relay"
	                                                    : "observer");
}

/* NULL: it fits the options. */
static const char *observers_mismatch(const struct config *config, const struct tls_context *context)
{
	struct tls_observer observer;
	bool listens = config->feed.listen_count != 0;
	if (!tls_context_observer(context, &observer))
		return config->is_observer ? "is not for an observer; --observe requires a certificate from 'etcfs "
		                             "cert observer' or 'etcfs cert relay'"
		                           : NULL;
	if (!config->is_observer)
		return "is for an observer or a relay; add --observe, or use a certificate from 'etcfs cert node' for "
		       "a member";
	if (listens && !observer.is_relay)
		return "is for an observer, which cannot serve other observers; remove --listen-observer-urls, or use "
		       "a certificate from 'etcfs cert relay'";
	if (!listens && observer.is_relay)
		return "is for a relay; add --listen-observer-urls, or use a certificate from 'etcfs cert observer'";
	return NULL;
}

/* Also without a feed: an observer that has lost its --observe would begin a cluster, and show an empty tree. */
enum err observers_check_certificate(const struct config *config, struct problem *ret_problem)
{
	struct tls_options options = config->feed_tls;
	struct tls_context *context;
	if (options.cert_file == NULL)
		return ERR_OK;
	if (!config->has_feed) { /* the certificate is only read, so no other TLS setting may get in the way */
		options.ciphers = options.crl_file = NULL;
		options.only_dials = true;
	}
	if (tls_context_new(&options, &context, ret_problem) != ERR_OK)
		return config->has_feed ? ERR_INVALID : ERR_OK;
	const char *mismatch = observers_mismatch(config, context);
	tls_context_unref(context);
	return mismatch == NULL ? ERR_OK
	                        : problem_set(ret_problem, "the certificate %s %s", options.cert_file, mismatch);
}
