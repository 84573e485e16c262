/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cluster/show_cas.h"

#include <string.h>

#include "base/visible.h"
#include "cli/common/observer_list.h"

enum { CAS_NAMES_MAX = 10 };

struct users {
	const char *names;
	size_t count;
};

static void users_add(struct users *users, const char *name, struct arena *arena)
{
	if (users->count++ < CAS_NAMES_MAX)
		users->names = arena_format(arena, "%s%s%s", users->names, users->count > 1 ? ", " : "",
		                            visible_string(name, arena));
}

/* NULL: nobody uses it. */
static const char *cas_users(const Etcfs__Control__StatusResponse *status,
                             const Etcfs__Control__ObserversResponse *list, const char *ca, struct arena *arena)
{
	struct users users = {.names = ""};
	for (size_t at = 0; at < status->n_members; at++)
		if (strcmp(status->members[at]->certificate_ca, ca) == 0)
			users_add(&users, status->members[at]->name, arena);
	for (size_t at = 0; at < list->n_observers; at++)
		if (strcmp(list->observers[at]->certificate_ca, ca) == 0)
			users_add(&users, control_observer_label(list->observers[at], arena), arena);
	if (users.count > CAS_NAMES_MAX)
		return arena_format(arena, "%s and %zu more", users.names, users.count - CAS_NAMES_MAX);
	return users.count != 0 ? users.names : NULL;
}

size_t cas_describe(const struct invocation *invocation, const Etcfs__Control__StatusResponse *status,
                    struct arena *arena, const char ***ret_lines)
{
	Etcfs__Control__ObserversResponse list = ETCFS__CONTROL__OBSERVERS_RESPONSE__INIT;
	const Etcfs__Control__ObserversRequest all = ETCFS__CONTROL__OBSERVERS_REQUEST__INIT;
	struct problem ignored;
	const struct invocation quiet = client_quiet(invocation, &ignored);
	if (status->n_trusted_cas < 2 || status->observing != NULL)
		return 0;
	bool is_complete = status->health->observers == NULL ||
	                   (observer_list_fetch(&quiet, all, arena, &list) == EXIT_OK && !list.partial);
	const char **lines = arena_zero(arena, status->n_trusted_cas + 1, sizeof *lines);
	const char *unknown = cas_users(status, &list, "", arena);
	size_t count = 0;
	for (; count + 1 < status->n_trusted_cas; count++) {
		if (strcmp(status->trusted_cas[count], status->trusted_cas[count + 1]) == 0) {
			lines[count] = arena_format(
			    arena, "several trusted CAs are named '%s', so it is not known which one each node uses",
			    visible_string(status->trusted_cas[count], arena));
			continue;
		}
		const char *users = cas_users(status, &list, status->trusted_cas[count], arena);
		const char *none = unknown == NULL && is_complete ? "is not used by any member, relay or observer"
		                                                  : "has no known users";
		lines[count] =
		    arena_format(arena, "old CA '%s' %s%s", visible_string(status->trusted_cas[count], arena),
		                 users != NULL ? "is still used by " : none, users ?: "");
	}
	if (unknown != NULL)
		lines[count++] = arena_format(arena, "it is not known which CA these nodes use: %s", unknown);
	if (!is_complete)
		lines[count++] = "the observers' CAs are not shown; to see them, run this command as root on a voter";
	*ret_lines = lines;
	return count;
}
