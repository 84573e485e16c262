/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of the client port outside etcd's API. The metrics port has only these, and the page. */
#pragma once

#include <jansson.h>

#include "api/http/http.h"

/* Answers with the object, and frees it. */
void endpoint_json(struct exchange *exchange, int status, json_t *object);

/* ---- health.c ---- */

/* True for /livez, /readyz and the paths below them. */
bool health_serves(const char *path);
void health_run(struct exchange *exchange);
/* Answers /health. */
void health_run_etcd(struct exchange *exchange);
