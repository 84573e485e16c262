/* SPDX-License-Identifier: Apache-2.0 */
#include "base/http_client/remote.h"

#include <string.h>

static enum err remote_open_with(struct remote remote, const char *protocols, struct arena *arena,
                                 struct remote *ret_remote, struct problem *ret_problem)
{
	const struct remote_files *files = &remote.files;
	enum err err = url_parse(remote.endpoint, "the URL", arena, &remote.url, ret_problem);
	if (err == ERR_OK && remote.url.tls) {
		struct tls_options *tls = arena_take(arena, sizeof *tls);
		*tls = (struct tls_options){.ca_file = files->ca,
		                            .cert_file = files->cert,
		                            .key_file = files->key,
		                            .crl_file = files->crl,
		                            .crl_is_optional = true,
		                            .wants_certificate = true,
		                            .protocols = protocols,
		                            .only_dials = true};
		err = tls_context_new(tls, &remote.context, ret_problem);
	}
	if (err != ERR_OK)
		return err;
	remote.host = url_format(&remote.url, "tcp", arena) + strlen("tcp://");
	*ret_remote = remote;
	return ERR_OK;
}

enum err remote_open(const char *url, const struct remote_files *files, struct arena *arena, struct remote *ret_remote,
                     struct problem *ret_problem)
{
	return remote_open_with((struct remote){.endpoint = url, .files = *files}, NULL, arena, ret_remote,
	                        ret_problem);
}

/* A server with HTTP/1.1 alone would refuse the handshake for h2 alone. */
enum err remote_open_grpc(const char *url, const struct remote_files *files, struct arena *arena,
                          struct remote *ret_remote, struct problem *ret_problem)
{
	return remote_open_with((struct remote){.endpoint = url, .files = *files}, "\x02h2\x08http/1.1", arena,
	                        ret_remote, ret_problem);
}

void remote_close(struct remote *remote)
{
	tls_context_unref(remote->context);
	remote->context = NULL;
}
