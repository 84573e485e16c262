/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The certificate of the client port and the metrics port. Its files are looked at every few seconds. If one of them
 * has changed, another thread makes a new TLS context, which new connections use. If the files do not fit together, the
 * old one stays. Connections whose certificate was revoked meanwhile are closed.
 */
#pragma once

#include "api/api.h"
#include "api/service/service.h"
#include "base/tls/tls.h"

struct certificate;

struct certificate_ports {
	struct connection_set *clients, *metrics;
};

/* options->tls must outlive the certificate. Logged: ERR_INVALID, ERR_LIMIT. */
enum err certificate_open(struct service *service, const struct certificate_ports *ports,
                          const struct api_options *options, struct certificate **ret_certificate);
/* The present one, for connections that begin now. On the api role. */
const struct tls_context *certificate_context(const struct certificate *certificate);
/* Ends the looks. Call it after the loop has ended, and certificate_free() after reactor_free(). */
void certificate_close(struct certificate *certificate);
void certificate_free(struct certificate *certificate); /* may be NULL */
/* For replica_add_status(). ON_ANY_THREAD */
void certificate_add_status(void *certificate, struct arena *arena, struct replica_status *status);
/* For replica_add_metrics(). ON_ANY_THREAD */
enum err certificate_metrics(void *certificate, struct buffer *buffer);
