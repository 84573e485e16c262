/* SPDX-License-Identifier: Apache-2.0 */
/* Passes applied changes of leases from the apply role to the raft role. The list is limited by the entries that are
 * applied before the raft role runs. */
#include <stdlib.h>

#include "base/memory.h"
#include "replica/private.h"

void replica_leases_init(struct replica *replica)
{
	pthread_mutex_init(&replica->driver->leased_mutex, NULL);
}

void replica_leases_fini(struct replica *replica)
{
	free(replica->driver->leased);
	pthread_mutex_destroy(&replica->driver->leased_mutex);
}

static void replica_leases_changed(void *argument, const struct kv_change *change)
{
}

/* A member that installs a snapshot does not lead. */
static void replica_leases_replaced(void *argument, struct kv_view *before)
{
}

static void replica_lease_applied(void *argument, const struct kv_lease_event *event)
{
	struct replica *replica = argument;
	pthread_mutex_lock(&replica->driver->leased_mutex);
	if (replica->driver->leased_count == replica->driver->leased_capacity) {
		replica->driver->leased_capacity =
		    replica->driver->leased_capacity != 0 ? replica->driver->leased_capacity * 2 : 64;
		replica->driver->leased = memory_resize(replica->driver->leased, replica->driver->leased_capacity,
		                                        sizeof *replica->driver->leased);
	}
	replica->driver->leased[replica->driver->leased_count++] = *event;
	pthread_mutex_unlock(&replica->driver->leased_mutex);
}

struct kv_observer replica_lease_observer(struct replica *replica)
{
	return (struct kv_observer){.changed = replica_leases_changed,
	                            .replaced = replica_leases_replaced,
	                            .argument = replica,
	                            .leased = replica_lease_applied};
}

void replica_leases_told(struct replica *replica)
{
	pthread_mutex_lock(&replica->driver->leased_mutex);
	struct kv_lease_event *events = replica->driver->leased;
	size_t count = replica->driver->leased_count;
	replica->driver->leased = NULL;
	replica->driver->leased_count = replica->driver->leased_capacity = 0;
	pthread_mutex_unlock(&replica->driver->leased_mutex);
	for (size_t i = 0; i < count; i++)
		loop_leased(replica->loop, &events[i]);
	free(events);
}

enum err replica_world_leases(void *argument, int64_t after, size_t max, struct arena *arena,
                              struct kv_lease_list *ret_list)
{
	struct replica *replica = argument;
	struct kv_view *view = kv_view_open(store_kv(replica->store));
	enum err err = kv_leases(view, after, max, arena, ret_list);
	kv_view_close(view);
	return err;
}
