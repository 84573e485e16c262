/* SPDX-License-Identifier: Apache-2.0 */
/* Counts and durations of calls, per method, under the names that go-grpc-prometheus uses in etcd. On the api role. */
#pragma once

#include "api/rpc/call.h"
#include "base/buffer.h"

struct rpc_counts;
struct rpc_counts *rpc_counts_new(void);
void rpc_counts_free(struct rpc_counts *counts);

/* The counts of one method; valid as long as `counts`. */
struct rpc_count;
/* Counts the beginning of a call. */
struct rpc_count *rpc_counts_begun(struct rpc_counts *counts, const struct rpc_method *method);
void rpc_count_ended(struct rpc_count *count, enum rpc_code code, uint64_t took_ns);

/* In the text format of Prometheus, of the methods that were called; for replica_add_metrics(). ON_ANY_THREAD */
enum err rpc_counts_write(void *counts, struct buffer *buffer);

/* "PermissionDenied": as grpc-go prints it. */
const char *rpc_code_name(enum rpc_code code);
