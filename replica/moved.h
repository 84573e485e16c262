/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the other members after several have changed their addresses together, for example behind a new router.
 *
 * Each member publishes its own address, but that needs a quorum, and the state has only the old addresses. So a member
 * that starts at a new address, with the initial cluster state "existing", dials the addresses in its initial cluster.
 * Such a list becomes outdated over the years, so an entry applies only until the state has news about that member.
 */
#pragma once

#include "replica/member/member.h"
#include "replica/replica.h"

struct moved {
	struct arena arena;
	struct moved_member {
		uint64_t id;
		const char *old_urls, *url;
	} * members;
	size_t count;
};

/* The URL with which a member began, or which it had when this one joined. NULL: it is unknown. */
const char *moved_first_url(const struct identity *identity, uint64_t member);
/* The URL in the initial cluster. NULL: the name is not listed there. */
const char *moved_configured_url(const struct replica_options *options, const char *name);

/* `list` has the members at the start. The options are lent until moved_fini(). */
void moved_init(struct moved *moved, const struct replica_options *options, const struct identity *identity,
                const struct kv_member_list *list);
void moved_fini(struct moved *moved);
/* Where to dial the member. */
const char *moved_urls(struct moved *moved, const struct kv_member *member);
