/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/endpoint.h"

#include <stdlib.h>
#include <string.h>

#include "api/gateway/gateway.h"
#include "api/page/page.h"
#include "api/rpc/rpc.h"
#include "base/check.h"

enum {
	ENDPOINT_METRICS_BYTES_MAX = 2 << 20,
	ENDPOINT_BODY_BYTES_MAX = 64 << 10, /* the body is ignored */
};

void endpoint_json(struct exchange *exchange, int status, json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT);
	exchange->response.content_type = "application/json";
	exchange_text(exchange, status, text);
	free(text);
	json_decref(object);
}

static void endpoint_version(struct exchange *exchange)
{
	endpoint_json(exchange, 200,
	              json_pack("{ssssssss}", "etcdserver", RPC_ETCD_VERSION, "etcdcluster", RPC_ETCD_CLUSTER_VERSION,
	                        "storage", RPC_ETCD_STORAGE_VERSION, "etcfs", exchange->service->version));
}

static void endpoint_metrics(struct exchange *exchange)
{
	struct buffer text;
	buffer_init(&text, ENDPOINT_METRICS_BYTES_MAX);
	enum err err = replica_metrics(exchange->service->replica, &text);
	exchange->response = (struct http_response){.status = err == ERR_OK ? 200 : 503,
	                                            .content_type = "text/plain; version=0.0.4; charset=utf-8",
	                                            .body = arena_dup(&exchange->arena, buffer_bytes(&text))};
	buffer_fini(&text);
	exchange_answer(exchange);
}

/* Its status is 200 whatever the verdict: the health checks are for programs. */
static void endpoint_page(struct exchange *exchange)
{
	AUTO_BUFFER struct buffer page;
	buffer_init(&page, PAGE_BYTES_MAX);
	enum err err = sampler_write_page(exchange->service->sampler, &page);
	if (err != ERR_OK) {
		exchange_text(exchange, 503,
		              arena_format(&exchange->arena,
		                           "cannot generate the status page: %s; run 'etcfs health'\n", err_text(err)));
		return;
	}
	exchange->response = (struct http_response){.status = 200,
	                                            .content_type = "text/html; charset=utf-8",
	                                            .headers = page_headers(&exchange->arena),
	                                            .body = arena_dup(&exchange->arena, buffer_bytes(&page))};
	exchange_answer(exchange);
}

/* ---- the table ---- */

static const struct {
	const char *path;
	void (*run)(struct exchange *exchange);
} endpoints[] = {
    {"/health", health_run_etcd},
    {"/version", endpoint_version},
    {"/metrics", endpoint_metrics},
};

/* NULL: there is no such path. */
static void (*endpoint_find(const struct service *service, const char *path))(struct exchange *exchange)
{
	if (service->sampler != NULL && strcmp(path, "/") == 0)
		return endpoint_page;
	for (size_t at = 0; at < sizeof endpoints / sizeof *endpoints; at++)
		if (strcmp(endpoints[at].path, path) == 0)
			return endpoints[at].run;
	return health_serves(path) ? health_run : NULL;
}

static const char *endpoint_absent(const struct exchange *exchange)
{
	if (exchange->service->routes == &gateway_metrics_routes)
		return "no such path: this port serves only /, /health, /livez, /readyz, /version and /metrics\n";
	return "no such path: this port serves /health, /livez, /readyz, /version, /metrics, and etcd's API below "
	       "/v3/\n";
}

static void endpoint_whole(struct exchange *exchange)
{
	void (*run)(struct exchange * exchange) = endpoint_find(exchange->service, exchange->request.path);
	if (strcmp(exchange->request.method, "OPTIONS") == 0) {
		exchange_text(exchange, 200, "");
	} else if (run == NULL) {
		exchange_text(exchange, 404, endpoint_absent(exchange));
	} else if (strcmp(exchange->request.method, "GET") != 0) {
		exchange->response.allow = "GET";
		exchange_text(exchange, 405, "Method Not Allowed\n");
	} else {
		run(exchange);
	}
}

static const struct exchange_handler endpoint_handler = {
    .body = EXCHANGE_BODY_PASSED_OVER, .body_bytes_max = ENDPOINT_BODY_BYTES_MAX, .whole = endpoint_whole};

/* ---- refused requests ---- */

static int endpoint_judge(const struct exchange *exchange, const char **ret_why)
{
	const struct http_request *request = &exchange->request;
	return access_judge(&exchange->service->access, request->host, request->origin, ret_why);
}

static void endpoint_refuse(struct exchange *exchange)
{
	const char *why;
	int status = endpoint_judge(exchange, &why);
	exchange_text(exchange, status, why);
}

static const struct exchange_handler endpoint_refusal = {
    .body = EXCHANGE_BODY_PASSED_OVER, .body_bytes_max = GATEWAY_BODY_BYTES_MAX, .whole = endpoint_refuse};

static void endpoint_choose_own(struct exchange *exchange)
{
	const char *why;
	if (endpoint_judge(exchange, &why) != 200) {
		exchange->handler = &endpoint_refusal;
		return;
	}
	exchange->readers = access_readers(&exchange->service->access, exchange->request.origin);
	exchange->handler = &endpoint_handler;
}

static void endpoint_choose(struct exchange *exchange)
{
	endpoint_choose_own(exchange);
	const struct exchange_handler *call =
	    exchange->handler == &endpoint_handler ? gateway_handler_of(exchange) : NULL;
	if (call != NULL)
		exchange->handler = call;
}

const struct exchange_routes gateway_routes = {.choose = endpoint_choose, .takes_websocket = gateway_has};
const struct exchange_routes gateway_metrics_routes = {.choose = endpoint_choose_own};
