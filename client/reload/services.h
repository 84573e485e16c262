/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The services that `etcfs service add` has set up on this machine. Each one is described by a drop-in of its
 * etcfs-reload@ unit, in a section that systemd ignores. The unit's command line stays as it is, so the unit also works
 * after a downgrade.
 */
#pragma once

#include "base/problem.h"
#include "client/reload/run.h"

#define SERVICES_UNITS "/etc/systemd/system"
#define SERVICES_STARTS "/run/etcfs-services"
/* The drop-in sets this variable to the service's name, so that `etcfs watch` reads it. */
#define SERVICES_VARIABLE "ETCFS_SERVICE"

enum { SERVICES_CHECKS_MAX = 20, SERVICES_FILE_BYTES_MAX = 64 << 10 };

struct local_service {
	const char *name; /* without ".service" */
	const char *key;
	const char *checks[SERVICES_CHECKS_MAX + 1]; /* ends with NULL */
	bool restarts;
	bool was_enabled; /* Its reload unit had been enabled by hand, so a removal leaves it enabled. */
};

struct local_services {
	struct local_service *all;
	size_t count;
};

/* The path and the content of the drop-in. */
const char *services_path(const char *name, struct arena *arena);
const char *services_format(const struct local_service *service, struct arena *arena);
/* ERR_NOT_FOUND: it is not set up. ERR_INVALID: its file is damaged, or another user than root can write it. */
enum err services_read(const char *name, struct arena *arena, struct local_service *ret_service,
                       struct problem *ret_problem);
/* Prints a warning for each one that cannot be read. */
struct local_services services_list(struct arena *arena);

/* Runs all of these commands, up to a NULL, with the changes of `preview`, or without any if that is NULL. */
struct shell_result services_check(const char *const *checks, const struct preview *preview, struct arena *arena);

/* Records the digest of the files with which the service starts. */
enum err services_note_start(const char *name, uint32_t digest);
void services_forget_start(const char *name);
/* False if the running service has started with other files, or if that is unknown. */
bool services_started_with(const char *name, uint32_t digest);
