/* SPDX-License-Identifier: Apache-2.0 */
#include "replica/moved.h"

#include <string.h>

#include "base/log.h"
#include "replica/loop/loop.h"
#include "replica/peer/peer.h"

const char *moved_first_url(const struct identity *identity, uint64_t member)
{
	const struct kv_member *first = members_find(identity->members, identity->member_count, member);
	if (first == NULL)
		first = members_find(identity->contacts, identity->contact_count, member);
	return first != NULL ? first->peer_urls : NULL;
}

const char *moved_configured_url(const struct replica_options *options, const char *name)
{
	for (size_t i = 0; i < options->initial_count; i++)
		if (strcmp(options->initial_cluster[i].name, name) == 0)
			return options->initial_cluster[i].url;
	return NULL;
}

/* Returns the member's new address from the options, or NULL. Its original address does not count as new, because
 * the options may still list it after `etcfs member update`. */
static const char *moved_new_url(const struct replica_options *options, const struct identity *identity,
                                 const struct kv_member *member)
{
	const char *url = moved_configured_url(options, member->name ?: ""),
	           *first = moved_first_url(identity, member->id);
	if (url == NULL || address_lists_meet(url, member->peer_urls) ||
	    (first != NULL && address_lists_meet(url, first)))
		return NULL;
	return url;
}

void moved_init(struct moved *moved, const struct replica_options *options, const struct identity *identity,
                const struct kv_member_list *list)
{
	*moved = (struct moved){0};
	const struct kv_member *self = members_find(list->members, list->count, identity->member);
	if (self == NULL || list->count == 1 || moved_new_url(options, identity, self) == NULL)
		return;
	if (!options->cluster_exists) {
		log_warn("address_changed", "old=%s remedy=\"%s\"", self->peer_urls, IDENTITY_MOVED_REMEDY);
		return;
	}
	moved->members = arena_zero(&moved->arena, list->count, sizeof *moved->members);
	for (const struct kv_member *it = list->members; it < list->members + list->count; it++) {
		const char *url = moved_new_url(options, identity, it);
		if (url == NULL)
			continue;
		log_info("member_moved", "name=%s old=%s new=%s", it->name, it->peer_urls, url);
		moved->members[moved->count++] =
		    (struct moved_member){it->id, arena_format(&moved->arena, "%s", it->peer_urls), url};
	}
}

void moved_fini(struct moved *moved)
{
	arena_fini(&moved->arena);
}

const char *moved_urls(struct moved *moved, const struct kv_member *member)
{
	for (size_t at = 0; at < moved->count; at++) {
		if (moved->members[at].id != member->id)
			continue;
		if (address_lists_meet(moved->members[at].old_urls, member->peer_urls))
			return moved->members[at].url;
		moved->members[at] = moved->members[--moved->count];
		break;
	}
	return member->peer_urls;
}
