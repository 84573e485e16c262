/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/cluster.h"

#include <string.h>

#include "base/limits.h"
#include "base/name.h"
#include "base/quantity.h"
#include "base/setting.h"
#include "mountd/config/peers.h"

#define CLUSTER_PEER_URL_DEFAULT "tcp://127.0.0.1:2380"

enum { CLUSTER_VOTERS_MAX = 9 }; /* every write waits for a majority of them */

/* ---- --initial-cluster ---- */

/* One member of the list while it is being checked. */
struct cluster_entry {
	const char *name;
	struct url url;
};

struct cluster {
	struct cluster_entry *entries;
	size_t count;
	struct cluster_entry *self; /* NULL: this node is not in the list */
};

static enum err cluster_parse_entry(struct option_set *set, const char *word, struct cluster_entry *ret_entry,
                                    struct problem *problem)
{
	const char *origin = option_origin(set, OPTION_INITIAL_CLUSTER), *equals = strchr(word, '=');
	if (equals == NULL)
		return problem_set(problem, "%s: invalid entry '%s'; must be NAME=URL", origin, word);
	ret_entry->name = arena_dup_string(&set->arena, bytes_of(word, (size_t)(equals - word)));
	if (!name_is_valid(ret_entry->name))
		return problem_set(problem, "%s: invalid name '%s'; " NAME_RULE, origin, ret_entry->name);
	return url_parse(equals + 1, origin, &set->arena, &ret_entry->url, problem);
}

static enum err cluster_check_distinct(struct option_set *set, const struct cluster *cluster, struct problem *problem)
{
	const char *origin = option_origin(set, OPTION_INITIAL_CLUSTER);
	for (size_t at = 0; at < cluster->count; at++) {
		for (size_t other = 0; other < at; other++) {
			const struct cluster_entry *left = &cluster->entries[other], *right = &cluster->entries[at];
			if (strcmp(left->name, right->name) == 0)
				return problem_set(problem, "%s lists %s twice; each member must have exactly one URL",
				                   origin, left->name);
			if (url_equal(&left->url, &right->url))
				return problem_set(
				    problem,
				    "%s assigns %s and %s the same URL (%s); each member must have a unique URL",
				    origin, left->name, right->name, peers_url(&left->url, &set->arena));
		}
	}
	return ERR_OK;
}

/* For a running cluster, `etcdctl member add` also lists members that have not started, without a name, and a member
 * once for each of its URLs. */
static bool cluster_needs_word(const struct cluster *cluster, const struct config *config, const char *word)
{
	size_t size = strcspn(word, "=");
	if (!config->must_exist || word[size] != '=')
		return true;
	for (const struct cluster_entry *entry = cluster->entries; entry < cluster->entries + cluster->count; entry++)
		if (entry != cluster->self && bytes_equal(bytes_of_string(entry->name), bytes_of(word, size)))
			return false;
	return size != 0;
}

static enum err cluster_parse(struct option_set *set, const struct config *config, struct cluster *cluster,
                              struct problem *problem)
{
	struct setting_list words = setting_list(option_text(set, OPTION_INITIAL_CLUSTER), &set->arena);
	if (words.count == 0 || words.count > LIMIT_MEMBERS)
		return problem_set(problem, "%s lists %zu members; a cluster must have between 1 and %d",
		                   option_origin(set, OPTION_INITIAL_CLUSTER), words.count, LIMIT_MEMBERS);
	cluster->entries = arena_zero(&set->arena, words.count, sizeof *cluster->entries);
	for (size_t at = 0; at < words.count; at++) {
		if (!cluster_needs_word(cluster, config, words.words[at]))
			continue;
		struct cluster_entry *entry = &cluster->entries[cluster->count++];
		enum err err = cluster_parse_entry(set, words.words[at], entry, problem);
		if (err != ERR_OK)
			return err;
		if (strcmp(entry->name, config->name) == 0)
			cluster->self = entry;
	}
	enum err err = cluster_check_distinct(set, cluster, problem);
	if (err != ERR_OK || cluster->self != NULL)
		return err;
	return problem_set(problem, "%s does not include this node's name (%s); set %s to one of the listed names",
	                   option_origin(set, OPTION_INITIAL_CLUSTER), config->name, option_origin(set, OPTION_NAME));
}

/* ---- this node's URLs ---- */

/* etcd's flag has a list of URLs. For now, it must have one entry. */
static enum err cluster_own_url(struct option_set *set, enum option option, struct url *ret_url,
                                struct problem *problem)
{
	struct setting_list words = setting_list(option_text(set, option), &set->arena);
	if (words.count != 1)
		return problem_set(problem, "%s takes exactly one URL, not %zu", option_origin(set, option),
		                   words.count);
	return url_parse(words.words[0], option_origin(set, option), &set->arena, ret_url, problem);
}

static enum err cluster_listen(struct option_set *set, const struct cluster *cluster, struct url *ret_url,
                               struct problem *problem)
{
	if (option_is_given(set, OPTION_LISTEN_PEER_URLS))
		return cluster_own_url(set, OPTION_LISTEN_PEER_URLS, ret_url, problem);
	if (cluster->self != NULL) {
		*ret_url = cluster->self->url;
		return ERR_OK;
	}
	return url_parse(CLUSTER_PEER_URL_DEFAULT, option_flag(OPTION_LISTEN_PEER_URLS), &set->arena, ret_url, problem);
}

/* The URL that the other nodes use. If there is a list of members, it must be the one in the list. */
static enum err cluster_advertise(struct option_set *set, const struct cluster *cluster, const struct url *listen,
                                  struct url *ret_url, struct problem *problem)
{
	struct url url = cluster->self != NULL ? cluster->self->url : *listen;
	if (option_is_given(set, OPTION_ADVERTISE_PEER_URLS)) {
		enum err err = cluster_own_url(set, OPTION_ADVERTISE_PEER_URLS, &url, problem);
		if (err != ERR_OK)
			return err;
	}
	if (cluster->self != NULL && !url_equal(&url, &cluster->self->url))
		return problem_set(problem, "%s (%s) differs from the URL of %s in %s (%s); use the same URL in both",
		                   option_origin(set, OPTION_ADVERTISE_PEER_URLS), peers_url(&url, &set->arena),
		                   cluster->self->name, option_origin(set, OPTION_INITIAL_CLUSTER),
		                   peers_url(&cluster->self->url, &set->arena));
	if (url.tls != listen->tls)
		return problem_set(problem,
		                   "this node listens on %s but advertises %s; use https for both or for neither",
		                   peers_url(listen, &set->arena), peers_url(&url, &set->arena));
	if (url_is_any(&url))
		return problem_set(problem,
		                   "cannot advertise the wildcard address %s to other nodes; set "
		                   "--initial-advertise-peer-urls to an address of this machine",
		                   peers_url(&url, &set->arena));
	*ret_url = url;
	return ERR_OK;
}

/* ---- together ---- */

static enum err cluster_check_state(struct option_set *set, struct config *config, struct problem *problem)
{
	const char *state = option_text(set, OPTION_INITIAL_CLUSTER_STATE);
	config->must_exist = strcasecmp(state, "existing") == 0;
	if (config->must_exist || strcasecmp(state, "new") == 0)
		return ERR_OK;
	return problem_set(problem, "%s: invalid value '%s'; must be 'new' or 'existing'",
	                   option_origin(set, OPTION_INITIAL_CLUSTER_STATE), state);
}

/* Odd, because an even number tolerates no more failures: a majority of four is three, as of five. */
static enum err cluster_voters(struct option_set *set, struct config *config, struct problem *problem)
{
	uint64_t voters;
	if (quantity_count(option_text(set, OPTION_VOTERS), &voters) != ERR_OK || voters % 2 == 0 ||
	    voters > CLUSTER_VOTERS_MAX)
		return problem_set(problem, "%s: invalid value '%s'; must be an odd number from 1 to %d",
		                   option_origin(set, OPTION_VOTERS), option_text(set, OPTION_VOTERS),
		                   CLUSTER_VOTERS_MAX);
	config->voters_max = (uint32_t)voters;
	return ERR_OK;
}

/* ---- --join ---- */

/* The options for the beginning of a new cluster contradict --join. */
static enum err cluster_check_joiner(struct option_set *set, struct problem *problem)
{
	static const enum option beginnings[] = {OPTION_INITIAL_CLUSTER, OPTION_INITIAL_CLUSTER_STATE,
	                                         OPTION_INITIAL_CLUSTER_TOKEN};
	for (size_t at = 0; at < sizeof beginnings / sizeof *beginnings; at++) {
		if (option_is_given(set, beginnings[at]) && option_is_given(set, OPTION_JOIN))
			return problem_set(problem,
			                   "%s and %s cannot be used together, because a joining node gets the member "
			                   "list from the cluster; remove %s",
			                   option_origin(set, OPTION_JOIN), option_origin(set, beginnings[at]),
			                   option_origin(set, beginnings[at]));
	}
	if (!option_is_given(set, OPTION_REPLACE))
		return ERR_OK;
	if (!option_is_given(set, OPTION_JOIN))
		return problem_set(problem, "%s requires --join, because only a joining node can replace a member",
		                   option_origin(set, OPTION_REPLACE));
	if (!name_is_valid(option_text(set, OPTION_REPLACE)))
		return problem_set(problem, "%s: invalid value '%.80s'; must be a member name or ID",
		                   option_origin(set, OPTION_REPLACE), option_text(set, OPTION_REPLACE));
	return ERR_OK;
}

static enum err cluster_join(struct option_set *set, const struct url *advertise, struct config *config,
                             struct problem *problem)
{
	struct url url;
	if (!option_is_given(set, OPTION_JOIN))
		return ERR_OK;
	enum err err =
	    url_parse(option_text(set, OPTION_JOIN), option_origin(set, OPTION_JOIN), &set->arena, &url, problem);
	if (err == ERR_OK)
		err = peers_check_url(set, &url, problem);
	if (err != ERR_OK)
		return err;
	const char *text = peers_url(&url, &set->arena), *own = peers_url(advertise, &set->arena);
	if (url_equal(&url, advertise))
		return problem_set(problem,
		                   "%s: %s is this node itself; use the URL of another member, and set this node's "
		                   "own address with --listen-peer-urls",
		                   option_origin(set, OPTION_JOIN), text);
	if (url_is_loopback(advertise) && !url_is_loopback(&url))
		return problem_set(problem,
		                   "%s %s: the cluster cannot reach this node at the loopback address %s; set "
		                   "--listen-peer-urls to an address of this machine",
		                   option_origin(set, OPTION_JOIN), text, own);
	config->join_url = text;
	config->replace = option_text(set, OPTION_REPLACE);
	config->join_is_in_file = set->values[OPTION_JOIN].source == OPTION_FROM_FILE;
	config->replace_is_in_file = set->values[OPTION_REPLACE].source == OPTION_FROM_FILE;
	return ERR_OK;
}

/* ---- all of it ---- */

enum err cluster_make(struct option_set *set, struct config *config, struct problem *ret_problem)
{
	struct cluster cluster = {0};
	struct url listen, advertise;
	enum err err = cluster_check_state(set, config, ret_problem);
	if (err == ERR_OK)
		err = cluster_voters(set, config, ret_problem);
	if (err == ERR_OK)
		err = cluster_check_joiner(set, ret_problem);
	if (err == ERR_OK && option_is_given(set, OPTION_INITIAL_CLUSTER))
		err = cluster_parse(set, config, &cluster, ret_problem);
	if (err == ERR_OK)
		err = cluster_listen(set, &cluster, &listen, ret_problem);
	if (err == ERR_OK)
		err = peers_check_url(set, &listen, ret_problem);
	if (err == ERR_OK)
		err = cluster_advertise(set, &cluster, &listen, &advertise, ret_problem);
	if (err == ERR_OK)
		err = cluster_join(set, &advertise, config, ret_problem);
	if (err != ERR_OK)
		return err;
	struct cluster_entry alone = {.name = config->name, .url = advertise};
	if (cluster.count == 0)
		cluster = (struct cluster){.entries = &alone, .count = 1, .self = &alone};
	config->cluster_exists = config->must_exist && cluster.count > 1;
	config->names_no_cluster = !option_is_given(set, OPTION_INITIAL_CLUSTER);
	config->names_no_url = config->names_no_cluster && !option_is_given(set, OPTION_LISTEN_PEER_URLS) &&
	                       !option_is_given(set, OPTION_ADVERTISE_PEER_URLS);
	config->has_initial_owners = option_is_given(set, OPTION_INITIAL_OWNERS);
	if (idmap_parse_option(option_text(set, OPTION_INITIAL_OWNERS) ?: "names", &config->initial_owners) != ERR_OK)
		return problem_set(ret_problem, "%s: " IDMAP_RANGES_RULE ", or 'names' or 'numbers'",
		                   option_origin(set, OPTION_INITIAL_OWNERS));
	config->cluster_token = option_text(set, OPTION_INITIAL_CLUSTER_TOKEN);
	config->allows_plain_peers = !listen.tls || option_is_true(set, OPTION_ALLOW_PLAIN_PEERS);
	config->listen_peer_url = peers_url(&listen, &set->arena);
	config->initial_cluster = arena_zero(&set->arena, cluster.count, sizeof *config->initial_cluster);
	config->initial_count = cluster.count;
	for (size_t at = 0; at < cluster.count; at++) {
		const struct cluster_entry *entry = &cluster.entries[at];
		err = peers_check_url(set, &entry->url, ret_problem);
		if (err != ERR_OK)
			return err;
		config->initial_cluster[at] =
		    (struct replica_peer){.name = entry->name, .url = peers_url(&entry->url, &set->arena)};
	}
	return ERR_OK;
}
