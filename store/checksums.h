/* SPDX-License-Identifier: Apache-2.0 */
/* Checksums of the whole store. Callers compute them in small steps, and get this header by including store/kv.h. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct kv_view;

/* A checksum of what etcd's clients can see at the revisions from their compacted one to `revision`. Members with the
 * same compacted revision get the same value, however much each has already deleted. Takes the view unless it fails:
 * ERR_COMPACTED, ERR_FUTURE. Free it with kv_digest_free() after any step. */
struct kv_digest;
enum err kv_digest_new(struct kv_view *view, int64_t revision, struct kv_digest **ret_digest);
void kv_digest_free(struct kv_digest *digest);
/* Adds roughly the next `bytes` bytes to the checksum. Sets *ret_done once all data is read and the value is final. */
enum err kv_digest_step(struct kv_digest *digest, size_t bytes, bool *ret_done);
uint32_t kv_digest_value(const struct kv_digest *digest);

/* A checksum of everything that readers can see in a view: records, directories and changes. Members whose views have
 * the same index get the same value. Takes the view. Free it with kv_sum_free() after any step; NULL is allowed. */
struct kv_sum;
struct kv_sum *kv_sum_new(struct kv_view *view);
void kv_sum_free(struct kv_sum *sum);
/* Like kv_digest_step(). */
enum err kv_sum_step(struct kv_sum *sum, size_t bytes, bool *ret_done);
uint64_t kv_sum_value(const struct kv_sum *sum);
