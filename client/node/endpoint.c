/* SPDX-License-Identifier: Apache-2.0 */
#include "client/node/endpoint.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/owner.h"
#include "base/tcp_owner.h"
#include "base/tls/issue.h"

static const char *endpoint_option(const char *given, const char *variable)
{
	const char *text = given != NULL ? given : getenv(variable);
	return text != NULL && text[0] != '\0' ? text : NULL;
}

/* The directory that `etcfs cert user` has made, or `etcfs cert node`. */
static void endpoint_use_certificates(const char *directory, struct arena *arena, struct remote_files *files)
{
	struct stat status;
	const char *stem = "user";
	if (stat(arena_format(arena, "%s/user.crt", directory), &status) != 0 &&
	    stat(arena_format(arena, "%s/node.crt", directory), &status) == 0)
		stem = "node";
	files->crl = arena_format(arena, "%s/" TLS_CRL_NAME, directory);
	if (files->ca == NULL)
		files->ca = arena_format(arena, "%s/" ISSUE_CA_CERT, directory);
	if (files->cert != NULL || files->key != NULL)
		return;
	files->cert = arena_format(arena, "%s/%s.crt", directory, stem);
	files->key = arena_format(arena, "%s/%s.key", directory, stem);
}

static enum cli_exit endpoint_files(const struct invocation *invocation, struct arena *arena,
                                    struct remote_files *ret_files)
{
	const char *directory = endpoint_option(invocation->certificates, "ETCFS_CERTIFICATES");
	*ret_files = (struct remote_files){.ca = endpoint_option(invocation->cacert, "ETCFS_CACERT"),
	                                   .cert = endpoint_option(invocation->cert, "ETCFS_CERT"),
	                                   .key = endpoint_option(invocation->key, "ETCFS_KEY"),
	                                   .ca_option = "--cacert",
	                                   .cert_options = "--cert and --key"};
	if (directory != NULL)
		endpoint_use_certificates(directory, arena, ret_files);
	if ((ret_files->cert == NULL) != (ret_files->key == NULL))
		return command_fail_to(invocation->problem, EXIT_USAGE, "--cert and --key must be used together");
	return EXIT_OK;
}

/* A command can make thousands of requests, and loading the certificates takes many times longer than one of them. So
 * the last remote is used again while its files are unchanged. Connections may still borrow from an earlier one, so
 * their arenas are never freed. */
static struct {
	struct arena arenas;
	struct remote remote;
} loaded;

static bool texts_equal(const char *left, const char *right)
{
	return strcmp(left ?: "", right ?: "") == 0;
}

static bool endpoint_is_loaded(const char *endpoint, const struct remote_files *files)
{
	const struct remote *last = &loaded.remote;
	return texts_equal(last->endpoint, endpoint) && texts_equal(last->files.ca, files->ca) &&
	       texts_equal(last->files.cert, files->cert) && texts_equal(last->files.key, files->key) &&
	       texts_equal(last->files.crl, files->crl) &&
	       (last->context == NULL || tls_context_is_current(last->context));
}

static const char *endpoint_keep_text(const char *text, struct arena *arena)
{
	return text != NULL ? arena_dup_string(arena, bytes_of_string(text)) : NULL;
}

static enum cli_exit endpoint_load(const struct invocation *invocation, const char *endpoint, struct remote_files files)
{
	struct arena arena = {0};
	struct problem problem;
	struct remote remote;
	const char **texts[] = {&endpoint, &files.ca, &files.cert, &files.key, &files.crl};
	for (size_t at = 0; at < sizeof texts / sizeof *texts; at++)
		*texts[at] = endpoint_keep_text(*texts[at], &arena);
	if (remote_open(endpoint, &files, &arena, &remote, &problem) != ERR_OK) {
		arena_fini(&arena);
		return command_fail_to(invocation->problem, EXIT_USAGE, "%s", problem.text);
	}
	*(struct arena *)arena_take(&loaded.arenas, sizeof arena) = arena;
	remote_close(&loaded.remote);
	loaded.remote = remote;
	return EXIT_OK;
}

static void endpoint_warn_once(const struct invocation *invocation, const char *endpoint)
{
	static bool has_warned;
	if (has_warned || invocation->problem != NULL)
		return;
	has_warned = true;
	command_fail(EXIT_OK, "warning: others on the network can read and modify traffic to %s; use https", endpoint);
}

enum cli_exit endpoint_open(const struct invocation *invocation, const char *endpoint, struct arena *arena,
                            struct remote *ret_remote)
{
	struct problem problem;
	struct remote_files files = {0};
	struct url url;
	if (strchr(endpoint, ',') != NULL)
		return command_fail_to(invocation->problem, EXIT_USAGE,
		                       "%s: specify only one endpoint; any node can answer for the whole cluster",
		                       endpoint);
	if (url_parse(endpoint, "--endpoint", arena, &url, &problem) != ERR_OK)
		return command_fail_to(
		    invocation->problem, EXIT_USAGE,
		    "%s is not a valid endpoint; use https://HOST:PORT, http://HOST:PORT or unix:///DIR/control.sock",
		    endpoint);
	if (!url.tls && !url_is_loopback(&url))
		endpoint_warn_once(invocation, endpoint);
	enum cli_exit status = url.tls ? endpoint_files(invocation, arena, &files) : EXIT_OK;
	if (status == EXIT_OK && !endpoint_is_loaded(endpoint, &files))
		status = endpoint_load(invocation, endpoint, files);
	if (status != EXIT_OK)
		return status;
	*ret_remote = loaded.remote;
	if (ret_remote->context != NULL)
		tls_context_ref(ret_remote->context);
	return EXIT_OK;
}

/* While a node is stopped, any user can listen on its port. Root has the control socket for a node that another user
 * runs. Other callers have no such way, and cannot know which user that should be, so we cannot refuse for them. */
enum err endpoint_check_listener(const struct remote *remote, struct stream *stream, struct problem *ret_problem)
{
	struct tcp_owner owner;
	int questions;
	if (remote->url.tls || geteuid() != 0 || tcp_owner_open(&questions) != ERR_OK)
		return ERR_OK;
	bool is_foreign =
	    tcp_owner_find(questions, stream->fd, &owner) == ERR_OK && !owner_is_trusted_with_sudo(owner.uid);
	close(questions);
	if (!is_foreign)
		return ERR_OK;
	stream_close(stream);
	return problem_set(ret_problem,
	                   "%s is served by the local user with id %u, so root does not use it; if that user runs the "
	                   "node, name it with --data-dir DIR, or use https",
	                   remote->endpoint, owner.uid);
}
