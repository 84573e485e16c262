/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/common/owner_list.h"

#include <stdlib.h>

#include "base/proto.h"
#include "base/visible.h"
#include "client/node/ids.h"
#include "client/terminal/terminal.h"

enum {
	OWNER_WARNINGS_MAX = 20, /* A tree of home directories can have thousands of owners. */
	OWNER_NOBODY_16_BITS = 65535,
};

static int owner_compare(const void *left, const void *right)
{
	const Etcfs__Control__Owner *one = *(Etcfs__Control__Owner *const *)left,
	                            *other = *(Etcfs__Control__Owner *const *)right;
	if (one->group != other->group)
		return one->group - other->group;
	return (one->stored_id > other->stored_id) - (one->stored_id < other->stored_id);
}

static void owner_list_merge(Etcfs__Control__OwnersResponse *list)
{
	size_t count = 0;
	if (list->n_owners > 1)
		qsort(list->owners, list->n_owners, sizeof(void *), owner_compare);
	for (size_t at = 0; at < list->n_owners; at++) {
		if (count != 0 && owner_compare(&list->owners[count - 1], &list->owners[at]) == 0)
			list->owners[count - 1]->uses += list->owners[at]->uses;
		else
			list->owners[count++] = list->owners[at];
	}
	list->n_owners = count;
}

enum cli_exit owner_list_fetch(const struct invocation *invocation, Etcfs__Control__OwnersRequest request,
                               struct arena *arena, Etcfs__Control__OwnersResponse *ret_list)
{
	Etcfs__Control__OwnersResponse list = ETCFS__CONTROL__OWNERS_RESPONSE__INIT;
	do {
		const Etcfs__Control__OwnersResponse *page;
		enum cli_exit status = client_ask(invocation, "owners", &request.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		for (size_t at = 0; at < page->n_owners; at++) {
			list.owners = arena_more(arena, list.owners, list.n_owners, sizeof(void *));
			list.owners[list.n_owners++] = page->owners[at];
		}
		list.ranges = page->ranges;
		list.too_many |= page->too_many;
		request.after = page->next;
	} while (request.after.len != 0);
	owner_list_merge(&list);
	*ret_list = list;
	return EXIT_OK;
}

/* Says how an owner that is stored as a number can be made to mean the same account on all machines. */
static const char *owner_advise(uint32_t id, bool has_name, struct arena *arena)
{
	const struct idmap_ranges ranges = idmap_ranges(&idmap_of_cluster);
	if (has_name && ranges.count == 0 && id <= IDMAP_ID_MAX)
		return "give it the same id everywhere, or run 'etcfs owners names' here";
	if (has_name)
		return "give it the same id everywhere, or include its ids in the ranges of 'etcfs owners names'";
	if (idmap_includes(&ranges, id))
		return arena_format(
		    arena,
		    "a machine with such an account locks this id out, so if a container uses it, leave "
		    "it out of the ranges (%s) with 'etcfs owners names'",
		    ranges.text);
	return "make sure that no machine uses this id for something else";
}

static uint32_t owner_warn_once(void *accounts, enum idmap_kind kind, uint32_t id)
{
	static struct map seen[IDMAP_KINDS];
	static size_t warnings;
	AUTO_ARENA struct arena arena = {0};
	bool is_same_everywhere =
	    id == 0 || id == CALLER_NOBODY || id == OWNER_NOBODY_16_BITS || id == IDMAP_NUMBER_FIRST;
	if (is_same_everywhere || warnings > OWNER_WARNINGS_MAX || map_find(&seen[kind], id) != NULL ||
	    idmap_is_hash(idmap_stored(&idmap_of_cluster, kind, id)))
		return id;
	map_set(&seen[kind], id, seen);
	terminal_spin_end();
	if (warnings++ == OWNER_WARNINGS_MAX) {
		command_fail(EXIT_OK, "warning: more owners are stored as numbers; 'etcfs owners' lists them");
		return id;
	}
	const char *name = idmap_name(accounts, kind, id, &arena), *noun = kind == IDMAP_USER ? "user" : "group";
	command_fail(
	    EXIT_OK, "warning: %s is stored as the id %u, which can belong to another service on other machines; %s",
	    name != NULL ? arena_format(&arena, "the %s %s", noun, name) : arena_format(&arena, "an unnamed %s", noun),
	    id, owner_advise(id, name != NULL, &arena));
	return id;
}

void owner_warn_numeric(const ProtobufCMessage *request)
{
	static struct idmap accounts = IDMAP_INIT;
	AUTO_ARENA struct arena arena = {0};
	idmap_configure(&accounts, IDMAP_ALL_IDS);
	ids_translate((ProtobufCMessage *)request, owner_warn_once, &accounts, &arena);
}
