/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/common/observer_list.h"

#include <stdlib.h>
#include <string.h>

static int observer_compare(const void *left, const void *right)
{
	const Etcfs__Control__Observer *one = *(Etcfs__Control__Observer *const *)left,
	                               *other = *(Etcfs__Control__Observer *const *)right;
	int order = strverscmp(one->profile, other->profile);
	order = order != 0 ? order : strverscmp(one->zone, other->zone);
	order = order != 0 ? order : strverscmp(one->name, other->name);
	return order != 0 ? order : strverscmp(one->address, other->address);
}

static void observer_list_add(Etcfs__Control__ObserversResponse *list, const Etcfs__Control__ObserversResponse *page,
                              struct arena *arena)
{
	list->partial |= page->partial;
	for (size_t at = 0; at < page->n_observers; at++) {
		list->observers = arena_more(arena, list->observers, list->n_observers, sizeof(void *));
		list->observers[list->n_observers++] = page->observers[at];
	}
	for (size_t at = 0; at < page->n_uncounted; at++) {
		list->uncounted = arena_more(arena, list->uncounted, list->n_uncounted, sizeof(void *));
		list->uncounted[list->n_uncounted++] = page->uncounted[at];
	}
}

enum cli_exit observer_list_fetch(const struct invocation *invocation, Etcfs__Control__ObserversRequest request,
                                  struct arena *arena, Etcfs__Control__ObserversResponse *ret_list)
{
	Etcfs__Control__ObserversResponse list = ETCFS__CONTROL__OBSERVERS_RESPONSE__INIT;
	do {
		const Etcfs__Control__ObserversResponse *page;
		enum cli_exit status = client_ask(invocation, "observers", &request.base, arena, &page);
		if (status != EXIT_OK)
			return status;
		observer_list_add(&list, page, arena);
		request.after = page->next;
	} while (request.after != 0);
	control_mark_namesakes(list.observers, list.n_observers);
	if (list.n_observers > 1)
		qsort(list.observers, list.n_observers, sizeof(void *), observer_compare);
	*ret_list = list;
	return EXIT_OK;
}
