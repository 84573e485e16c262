/* SPDX-License-Identifier: Apache-2.0 */
#include "api/rpc/counts.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/histogram.h"
#include "base/memory.h"

enum { RPC_COUNTS_MAX = 64 /* more than the number of methods */ };

/* The names that grpc-go uses. */
static const char *const rpc_code_names[] = {
    [RPC_OK] = "OK",
    [RPC_CANCELED] = "Canceled",
    [RPC_UNKNOWN] = "Unknown",
    [RPC_INVALID_ARGUMENT] = "InvalidArgument",
    [RPC_DEADLINE_EXCEEDED] = "DeadlineExceeded",
    [RPC_NOT_FOUND] = "NotFound",
    [RPC_ALREADY_EXISTS] = "AlreadyExists",
    [RPC_PERMISSION_DENIED] = "PermissionDenied",
    [RPC_RESOURCE_EXHAUSTED] = "ResourceExhausted",
    [RPC_FAILED_PRECONDITION] = "FailedPrecondition",
    [RPC_ABORTED] = "Aborted",
    [RPC_OUT_OF_RANGE] = "OutOfRange",
    [RPC_UNIMPLEMENTED] = "Unimplemented",
    [RPC_INTERNAL] = "Internal",
    [RPC_UNAVAILABLE] = "Unavailable",
    [RPC_DATA_LOSS] = "DataLoss",
    [RPC_UNAUTHENTICATED] = "Unauthenticated",
};
enum { RPC_CODES = sizeof rpc_code_names / sizeof *rpc_code_names };

const char *rpc_code_name(enum rpc_code code)
{
	return rpc_code_names[code];
}

static const char *const rpc_kind_names[] = {
    [RPC_UNARY] = "unary", [RPC_SERVER_STREAM] = "server_stream", [RPC_BIDI] = "bidi_stream"};

/* Written on the api role only; other threads may read it. */
struct rpc_count {
	const struct rpc_method *method;
	_Atomic uint64_t begun, ended[RPC_CODES];
	struct histogram took;
};

/* The methods that were called, in the order of their first calls. An element is complete before `count` includes
 * it. */
struct rpc_counts {
	struct rpc_count methods[RPC_COUNTS_MAX];
	atomic_size_t count;
};

struct rpc_counts *rpc_counts_new(void)
{
	return memory_new(sizeof(struct rpc_counts));
}

void rpc_counts_free(struct rpc_counts *counts)
{
	free(counts);
}

/* Only the api role writes the counters. */
static void rpc_count_one(_Atomic uint64_t *number)
{
	atomic_store_explicit(number, atomic_load_explicit(number, memory_order_relaxed) + 1, memory_order_relaxed);
}

struct rpc_count *rpc_counts_begun(struct rpc_counts *counts, const struct rpc_method *method)
{
	size_t count = atomic_load_explicit(&counts->count, memory_order_relaxed), at = 0;
	while (at < count && counts->methods[at].method != method)
		at++;
	if (at == count) {
		check(count < RPC_COUNTS_MAX);
		counts->methods[at].method = method;
		atomic_store_explicit(&counts->count, count + 1, memory_order_release);
	}
	rpc_count_one(&counts->methods[at].begun);
	return &counts->methods[at];
}

void rpc_count_ended(struct rpc_count *count, enum rpc_code code, uint64_t took_ns)
{
	rpc_count_one(&count->ended[code]);
	histogram_add(&count->took, took_ns);
}

/* ---- output ---- */

#define RPC_METHOD_LABELS(method)                                                                                      \
	{"grpc_method", (method)->name}, {"grpc_service", (method)->service->name},                                    \
	{                                                                                                              \
		"grpc_type", rpc_kind_names[(method)->kind]                                                            \
	}

/* Also the codes that have not occurred: etcd's dashboard subtracts the ended streams from the begun ones, and shows
 * nothing if a counter is absent. */
static void rpc_count_write_ended(const struct rpc_count *count, struct metric_writer *writer)
{
	for (size_t code = 0; code < RPC_CODES; code++)
		metric_sample(writer,
		              METRIC_LABELS({"grpc_code", rpc_code_names[code]}, RPC_METHOD_LABELS(count->method)),
		              count->ended[code]);
}

enum err rpc_counts_write(void *argument, struct buffer *buffer)
{
	const struct rpc_counts *counts = argument;
	const struct rpc_count *end = counts->methods + atomic_load_explicit(&counts->count, memory_order_acquire);
	struct metric_writer writer = {.buffer = buffer};
	metric_begin(&writer, "grpc_server_started_total", "counter", "Calls that began.");
	for (const struct rpc_count *count = counts->methods; count < end; count++)
		metric_sample(&writer, METRIC_LABELS(RPC_METHOD_LABELS(count->method)), count->begun);
	metric_begin(&writer, "grpc_server_handled_total", "counter", "Calls that ended, by code.");
	for (const struct rpc_count *count = counts->methods; count < end; count++)
		rpc_count_write_ended(count, &writer);
	metric_begin(&writer, "grpc_server_handling_seconds", "histogram",
	             "Time from the request to the end of a call.");
	for (const struct rpc_count *count = counts->methods; count < end; count++)
		histogram_sample(&writer, METRIC_LABELS(RPC_METHOD_LABELS(count->method)), &count->took,
		                 HISTOGRAM_FROM_125_US);
	return writer.err;
}
