/* SPDX-License-Identifier: Apache-2.0 */
/* etcd's Range on a view, together with the changes of the current transaction. */
#pragma once

#include "store/auth/judge.h"
#include "store/mvcc/scan.h"

struct range_options {
	struct kv_view *view;
	const struct scan_patch *patches; /* ascending; see scan.h */
	size_t patch_count;
	bool as_etcd;
	struct judge *judge;
};

enum err range_run(const struct range_options *options, const struct kv_range_request *request, struct arena *arena,
                   struct kv_response *ret_response);

/* The same for any range, also a single key. ERR_INVALID; ERR_PERMISSION: the response has only `refused`. */
enum err range_read(const struct range_options *options, const struct kv_range_request *request, struct arena *arena,
                    struct kv_response *ret_response);

/* Like kv_reading_new(), but the view, the judge and the request are lent until kv_reading_free(). */
enum err reading_new_lent(const struct range_options *options, const struct kv_range_request *request,
                          struct kv_reading **ret_reading);
/* Like kv_reading_step(), and subtracts the cost from *bytes. */
enum err reading_step(struct kv_reading *reading, size_t *bytes, struct arena *arena, struct kv_response *response,
                      bool *ret_done);
