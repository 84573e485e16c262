/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects keys that are exposed to other users, for the finding keys_exposed. It never changes permissions.
 *
 * A thread scans the store at startup, and then checks the changes that can expose a key. Status requests only read its
 * latest result. An idle store costs nothing, and after that scan the thread is limited to a small share of one core.
 */
#pragma once

#include "replica/replica.h"

/* The strings are lent until exposed_free(). */
struct exposed_options {
	const char *data_directory;
	const char *mount_point; /* NULL if the node has no mount */
	const char *root_key;
	const char *const *allowed; /* --allow-exposed-keys, without trailing slashes; ends with NULL */
	bool serves_users;          /* clients other than root can connect to the etcd API */
};

/* Call it before replica_start(), and only for a member. Freed with exposed_free(), after replica_stop(). */
struct exposed *exposed_new(const struct exposed_options *options, struct replica *replica);
enum err exposed_start(struct exposed *exposed) MUST_USE;
/* Both accept NULL. */
void exposed_stop(struct exposed *exposed);
void exposed_free(struct exposed *exposed);
