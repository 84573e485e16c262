/* SPDX-License-Identifier: Apache-2.0 */
/* One run of `etcfs setup`. All errors are ERR_INVALID, with setup->problem. */
#pragma once

#include "cli/cluster/setup_address.h"
#include "cli/cluster/setup_machine.h"
#include "cli/common/command.h"

struct setup_member {
	const char *name;
	struct url url; /* has no host if this stands for all observers of a profile */
	enum setup_place place;
	const char *file; /* for its machine, unless it is this one */
};

struct setup {
	const struct invocation *invocation;
	struct arena *arena;
	struct problem problem;
	enum cli_exit status; /* of a problem */
	struct setup_machine machine;
	const char *ca_directory;
	struct setup_member members[COMMAND_ARGUMENTS_MAX];
	size_t count;
	struct setup_member *self; /* NULL: no member is this machine */
	const char *profile;       /* of --observer or --relay; NULL: the machines are members */
	const char *upstreams;     /* for etcfsd --observe; NULL: none is known */
};

/* ---- setup.c ---- */

/* `port` is the default. `origin` names the address in errors. */
enum err setup_read_address(struct setup *setup, const char *address, const char *port, const char *origin,
                            struct url *ret_url) MUST_USE;
/* The options of this machine. */
enum err setup_read_own(struct setup *setup, const char *remedy, struct setup_node *ret_own) MUST_USE;
const char *setup_data_directory(const struct setup *setup, const struct setup_node *own);
enum err setup_check_ca(struct setup *setup) MUST_USE;
/* Makes a certificate, and sets member->file. */
enum err setup_write_file(struct setup *setup, struct setup_member *member, const struct setup_node *node) MUST_USE;
void setup_tell_dry_file(const struct setup_member *member, const struct setup_node *node, struct arena *arena);
void setup_tell_copies(const struct setup *setup);

/* ---- setup_observer.c ---- */

/* Sets the profile and the upstreams, as far as they are given. */
enum err setup_read_observer_options(struct setup *setup) MUST_USE;
/* Writes the file of --observer, or those of --relay. */
enum err setup_add_observers(struct setup *setup) MUST_USE;
/* Fits the options in such a file to this machine and to the command line. */
enum err setup_adapt_observer(struct setup *setup, struct setup_node *node) MUST_USE;
