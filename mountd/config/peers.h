/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the configuration for TLS between nodes. */
#pragma once

#include "mountd/config/config.h"

/* A URL of this node or of another one: https needs a certificate, and tcp beyond loopback needs --allow-plain-peers.
 * ERR_INVALID with the problem. */
enum err peers_check_url(struct option_set *set, const struct url *url, struct problem *ret_problem);
/* In the form that nodes use: tcp://HOST:PORT or https://HOST:PORT. */
const char *peers_url(const struct url *url, struct arena *arena);
/* ERR_INVALID with the problem: the other members would refuse this certificate, because it lacks this node's host. */
enum err peers_check_host(const struct config *config, const struct tls_context *context, struct problem *ret_problem);
/* tls_files_open(). The host of peers_check_host() is required at once: the replica names its own only later. */
enum err peers_open_certificate(const struct config *config, struct tls_files **ret_files);
/* The --peer-*-file options, with defaults from the directory unless it is NULL. Call it when config->tls is set. */
struct tls_options peers_tls_options(struct option_set *set, const struct config *config, const char *directory);
/* ERR_INVALID with the problem: one of these options lacks another. */
enum err peers_check_files(struct option_set *set, const struct tls_options *tls, struct problem *problem);
/* Sets config->peer_tls. Call it when config->tls is set. ERR_INVALID with the problem. */
enum err peers_make(struct option_set *set, struct config *config, struct problem *ret_problem);
