/* SPDX-License-Identifier: Apache-2.0 */
/* The service grpc.health.v1.Health, for the whole server only: the service name "". */
#include "api/etcd/rows.h"
#include "api/proto/health.pb-c.h"

static bool health_is_of_all(const struct rpc_call *call)
{
	return ((const Grpc__Health__V1__HealthCheckRequest *)call->request)->service[0] == '\0';
}

static Grpc__Health__V1__HealthCheckResponse health_of(const struct rpc_call *call)
{
	Grpc__Health__V1__HealthCheckResponse response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
	response.status = health_is_of_all(call)
	                      ? GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING
	                      : GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVICE_UNKNOWN;
	return response;
}

static void health_check_begin(struct rpc_call *call)
{
	const Grpc__Health__V1__HealthCheckResponse response = health_of(call);
	if (health_is_of_all(call))
		rpc_reply(call, &response.base);
	else
		rpc_finish(call, RPC_NOT_FOUND, "unknown service");
}

static void health_list_begin(struct rpc_call *call)
{
	Grpc__Health__V1__HealthCheckResponse health = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
	Grpc__Health__V1__HealthListResponse__Entry all = GRPC__HEALTH__V1__HEALTH_LIST_RESPONSE__ENTRY__INIT;
	Grpc__Health__V1__HealthListResponse__Entry *statuses[] = {&all};
	Grpc__Health__V1__HealthListResponse response = GRPC__HEALTH__V1__HEALTH_LIST_RESPONSE__INIT;
	health.status = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING;
	all.value = &health;
	response.statuses = statuses;
	response.n_statuses = 1;
	rpc_reply(call, &response.base);
}

/* The server is healthy as long as it can answer, so one message is enough, and the stream stays open. For an unknown
 * service it stays open, too, because the service could appear. */
static void health_watch_begin(struct rpc_call *call)
{
	const Grpc__Health__V1__HealthCheckResponse response = health_of(call);
	enum err err = rpc_send_anyway(call, &response.base); /* a single small message */
	if (err != ERR_OK)
		rpc_fail(call, err);
}

const struct rpc_method rpc_health_methods[] = {
    {.service = &grpc__health__v1__health__descriptor,
     .name = "Check",
     .on_observer = true,
     .needs = RPC_NEEDS_NOTHING,
     .kind = RPC_UNARY,
     .begin = health_check_begin},
    {.service = &grpc__health__v1__health__descriptor,
     .name = "List",
     .on_observer = true,
     .needs = RPC_NEEDS_NOTHING,
     .kind = RPC_UNARY,
     .begin = health_list_begin},
    {.service = &grpc__health__v1__health__descriptor,
     .name = "Watch",
     .kind = RPC_SERVER_STREAM,
     .endless = true,
     .on_observer = true,
     .needs = RPC_NEEDS_NOTHING,
     .begin = health_watch_begin},
};
const size_t rpc_health_count = sizeof rpc_health_methods / sizeof *rpc_health_methods;
