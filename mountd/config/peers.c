/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/config/peers.h"

#include <string.h>

#include "base/host.h"
#include "base/setting.h"

const char *peers_url(const struct url *url, struct arena *arena)
{
	return url_format(url, url->tls ? "https" : "tcp", arena);
}

/* "OPTION: URL", with the option that has this URL. */
static const char *peers_describe(struct option_set *set, const struct url *url)
{
	static const enum option options[] = {OPTION_LISTEN_PEER_URLS, OPTION_ADVERTISE_PEER_URLS, OPTION_JOIN,
	                                      OPTION_INITIAL_CLUSTER};
	const char *text = peers_url(url, &set->arena), *address = strstr(text, "://");
	for (size_t at = 0; at < sizeof options / sizeof *options; at++)
		if (option_is_given(set, options[at]) && strcasestr(option_text(set, options[at]), address) != NULL)
			return arena_format(&set->arena, "%s: %s", option_origin(set, options[at]), text);
	return text;
}

enum err peers_check_url(struct option_set *set, const struct url *url, struct problem *problem)
{
	const char *text = peers_describe(set, url);
	if (url->tls && !option_is_given(set, OPTION_PEER_CERT_FILE) && !option_is_given(set, OPTION_CERTIFICATES))
		return problem_set(problem,
		                   "%s requires a certificate; set --certificates, or all of --peer-cert-file, "
		                   "--peer-key-file and --peer-trusted-ca-file",
		                   text);
	if (!url->tls && !url_is_loopback(url) && !option_is_true(set, OPTION_ALLOW_PLAIN_PEERS))
		return problem_set(
		    problem,
		    "%s is reachable from the network without TLS, so anyone on that network could read and change all "
		    "data; use https://, or add --allow-plain-peers if you trust the network",
		    text);
	return ERR_OK;
}

/* The names in the option, or NULL if it is not given. The list ends with NULL. */
static enum err peers_names(struct option_set *set, enum option option, const char *const **ret_names,
                            struct problem *problem)
{
	if (!option_is_given(set, option))
		return ERR_OK;
	struct setting_list names = setting_list(option_text(set, option), &set->arena);
	if (names.count == 0)
		return problem_set(
		    problem, "%s is empty, which would reject every node; list at least one name, or remove the option",
		    option_origin(set, option));
	for (size_t at = 0; option == OPTION_PEER_CERT_ALLOWED_HOSTNAME && at < names.count; at++) {
		struct host host;
		if (host_parse(names.words[at], &set->arena, &host) == ERR_OK)
			names.words[at] = host.name;
	}
	*ret_names = names.words;
	return ERR_OK;
}

enum err peers_check_files(struct option_set *set, const struct tls_options *tls, struct problem *problem)
{
	static const enum option others[] = {OPTION_PEER_TRUSTED_CA_FILE, OPTION_PEER_CRL_FILE,
	                                     OPTION_PEER_CERT_ALLOWED_CN, OPTION_PEER_CERT_ALLOWED_HOSTNAME};
	if ((tls->cert_file == NULL) != (tls->key_file == NULL))
		return problem_set(
		    problem, "%s requires %s",
		    option_origin(set, tls->cert_file != NULL ? OPTION_PEER_CERT_FILE : OPTION_PEER_KEY_FILE),
		    option_flag(tls->cert_file != NULL ? OPTION_PEER_KEY_FILE : OPTION_PEER_CERT_FILE));
	if (tls->cert_file != NULL && tls->ca_file == NULL)
		return problem_set(problem,
		                   "%s requires --peer-trusted-ca-file, which lists the CAs whose certificates allow a "
		                   "machine to join the cluster",
		                   option_origin(set, OPTION_PEER_CERT_FILE));
	for (size_t at = 0; at < sizeof others / sizeof *others; at++)
		if (tls->cert_file == NULL && option_is_given(set, others[at]))
			return problem_set(problem, "%s requires --peer-cert-file", option_origin(set, others[at]));
	if (option_is_given(set, OPTION_PEER_CERT_ALLOWED_CN) &&
	    option_is_given(set, OPTION_PEER_CERT_ALLOWED_HOSTNAME))
		return problem_set(problem, "%s and %s cannot be used together; remove one of them",
		                   option_origin(set, OPTION_PEER_CERT_ALLOWED_CN),
		                   option_origin(set, OPTION_PEER_CERT_ALLOWED_HOSTNAME));
	return ERR_OK;
}

/* The files of `etcfs cert node` take the place of options that are not given. */
static void peers_use_certificates(struct option_set *set, const char *directory, struct tls_options *tls)
{
	if (tls->ca_file == NULL)
		tls->ca_file = arena_format(&set->arena, "%s/ca.crt", directory);
	tls->crl_is_optional = tls->crl_file == NULL;
	if (tls->crl_is_optional)
		tls->crl_file = arena_format(&set->arena, "%s/" TLS_CRL_NAME, directory);
	if (tls->cert_file != NULL || tls->key_file != NULL)
		return;
	tls->cert_file = arena_format(&set->arena, "%s/node.crt", directory);
	tls->key_file = arena_format(&set->arena, "%s/node.key", directory);
}

struct tls_options peers_tls_options(struct option_set *set, const struct config *config, const char *directory)
{
	struct tls_options tls = {.cert_file = option_text(set, OPTION_PEER_CERT_FILE),
	                          .key_file = option_text(set, OPTION_PEER_KEY_FILE),
	                          .ca_file = option_text(set, OPTION_PEER_TRUSTED_CA_FILE),
	                          .crl_file = option_text(set, OPTION_PEER_CRL_FILE),
	                          .ciphers = config->tls.ciphers,
	                          .version_min = config->tls.version_min,
	                          .version_max = config->tls.version_max,
	                          .wants_certificate = true};
	if (directory != NULL)
		peers_use_certificates(set, directory, &tls);
	return tls;
}

enum err peers_make(struct option_set *set, struct config *config, struct problem *problem)
{
	struct tls_options *tls = &config->peer_tls;
	bool is_https = strncmp(config->listen_peer_url, "https:", 6) == 0;
	*tls = peers_tls_options(set, config, is_https ? option_text(set, OPTION_CERTIFICATES) : NULL);
	tls->for_peers = true;
	enum err err = peers_check_files(set, tls, problem);
	if (err == ERR_OK)
		err = peers_names(set, OPTION_PEER_CERT_ALLOWED_CN, &tls->allowed_common_names, problem);
	if (err == ERR_OK)
		err = peers_names(set, OPTION_PEER_CERT_ALLOWED_HOSTNAME, &tls->allowed_hosts, problem);
	return err;
}

/* While a cluster changes to TLS, a node may do without its certificate. It only warns then, as one that is alone. */
static const char *peers_hosts(const struct config *config, struct arena *arena)
{
	const char *hosts = "";
	bool has_others = config->initial_count > 1 || config->join_url != NULL;
	for (size_t at = 0; at < config->initial_count && !config->allows_plain_peers; at++)
		if (strcmp(config->initial_cluster[at].name, config->name) == 0)
			hosts = replica_dialled_hosts(config->data_directory, config->initial_cluster[at].url,
			                              has_others ? REPLICA_WITH_OTHERS : REPLICA_ALONE, arena);
	return hosts;
}

enum err peers_check_host(const struct config *config, const struct tls_context *context, struct problem *problem)
{
	AUTO_ARENA struct arena arena = {0};
	return tls_context_check_hosts(context, peers_hosts(config, &arena), problem);
}

enum err peers_open_certificate(const struct config *config, struct tls_files **ret_files)
{
	AUTO_ARENA struct arena arena = {0};
	enum err err = tls_files_open(&config->peer_tls, "the other nodes", ret_files);
	if (err == ERR_OK)
		tls_files_require(*ret_files, peers_hosts(config, &arena));
	return err;
}
