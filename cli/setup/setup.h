/* SPDX-License-Identifier: Apache-2.0 */
/* One run of `etcfs setup`. All errors are ERR_INVALID, with setup->problem. */
#pragma once

#include "cli/setup/setup_address.h"
#include "cli/setup/setup_machine.h"
#include "cli/common/command.h"
#include "client/local/synced.h"

#define SETUP_PORT "2380"

struct setup_member {
	const char *name;
	struct url url; /* has no host if this stands for all observers of a profile */
	enum setup_place place;
	const char *file;        /* for its machine, unless it is this one */
	bool has_joined;         /* according to the local daemon */
	const char *lost_serial; /* of the certificate on the unreachable machine that it replaces, or NULL */
};

#define SETUP_NEEDS_OBSERVER " requires --observer PROFILE, --relay PROFILE, or a setup file for an observer or relay"

struct setup {
	const struct invocation *invocation;
	struct arena *arena;
	struct problem problem;
	enum cli_exit status; /* of a problem */
	struct setup_machine machine;
	const char *owners; /* The value of initial-owners, or NULL for the daemon's default. */
	bool creates_cluster;
	bool has_preset;
	const char *ca_directory;
	const char *ended;  /* A text with the serial numbers of removed members, or NULL if no member was asked. */
	const char *origin; /* for messages: where the setup file is read from */
	struct setup_member members[COMMAND_ARGUMENTS_MAX];
	size_t count;
	struct setup_member *self;    /* NULL: no member is this machine */
	const char *profile;          /* of --observer or --relay; NULL: the machines are members */
	const char *upstreams;        /* for etcfsd --observe; NULL: none is known */
	struct synced_list sync_list; /* of --sync-list, or else of the setup file */
	bool changed;                 /* or would have, without --dry-run */
};

/* ---- setup.c ---- */

/* The command line is wrong, not this machine. Returns `err`. */
enum err setup_misused(struct setup *setup, enum err err);
enum err setup_check_root(struct setup *setup);
/* The options of this machine. */
enum err setup_read_own(struct setup *setup, const char *remedy, struct setup_node *ret_own);
const char *setup_data_directory(const struct setup *setup, const struct setup_node *own);

/* ---- setup_members.c ---- */

/* `port` is the default. `origin` names the address in errors. */
enum err setup_read_address(struct setup *setup, const char *address, const char *port, const char *origin,
                            struct url *ret_url);
/* These set the members and `self`: from the arguments, or from this machine's host name and address. */
enum err setup_members_read(struct setup *setup);
enum err setup_members_guess(struct setup *setup);
const char *setup_member_url(const struct setup_member *member, struct arena *arena);
/* The value of initial-cluster. */
const char *setup_members_list(const struct setup *setup);
/* The member's options, except for those that say how it finds its cluster. */
struct setup_node setup_node_of(const struct setup *setup, const struct setup_member *member);
void setup_listen_everywhere(struct setup_node *node, const struct url *url, struct arena *arena);

/* ---- setup_issue.c ---- */

/* Creates the CA unless it exists. */
enum err setup_make_ca(struct setup *setup);
enum err setup_check_ca(struct setup *setup);
/* "etcfs-NAME.setup" */
const char *setup_file_name(const char *name, struct arena *arena);
/* Issues a new certificate and key. Only for --observer, a suitable certificate is reused. */
enum err setup_make_file(struct setup *setup, const struct setup_member *member, const struct setup_node *node,
                         struct setup_file *ret_file);
/* Fails if setup_write_file() would need the CA, and the CA is missing. */
enum err setup_check_file(struct setup *setup, const struct setup_member *member, const struct setup_node *node);
/* Writes the member's file unless it is up to date, and sets member->file. With --dry-run, only shows the options. */
enum err setup_write_file(struct setup *setup, struct setup_member *member, const struct setup_node *node);

/* ---- setup_begin.c, setup_add.c, setup_use.c ---- */

enum err setup_begin(struct setup *setup);
/* Checks that this machine can become the member `self`. */
enum err setup_check_self(struct setup *setup, const struct setup_node *node);
enum err setup_add(struct setup *setup);
enum err setup_use(struct setup *setup);

/* ---- setup_preset.c ---- */

/* These set setup->has_preset: from --preset, and, without that option, from this machine's configuration or the CA. */
enum err setup_preset_read(struct setup *setup);
void setup_preset_inherit(struct setup *setup);
/* Records a new cluster's preset in the CA directory. */
enum err setup_preset_record(struct setup *setup);
void setup_preset_apply(const struct setup *setup, struct setup_node *node);
bool setup_preset_is_in_node(const struct setup_node *node);
bool setup_preset_is_on_machine(struct setup *setup);

/* ---- setup_repeat.c ---- */

/* For a machine that is already set up: succeeds and says so if it was set up as this node, and otherwise names the
 * difference. `certificate` is that of a setup file, or empty. */
enum err setup_check_repeated(struct setup *setup, const struct setup_node *node, struct bytes certificate);

/* ---- setup_sync.c ---- */

/* These set setup->sync_list: from --sync-list, and from the part of a setup file unless there is that option. */
enum err setup_sync_read(struct setup *setup);
enum err setup_sync_read_part(struct setup *setup, struct bytes part);
/* The list as a part of a setup file. It is empty if the list is. */
struct bytes setup_sync_part(const struct setup *setup);
bool setup_sync_has_part(const struct setup *setup, struct bytes part);
/* Shows the list, and imports it on this machine or image. Prints its errors. */
[[nodiscard]] enum cli_exit setup_sync_import(struct setup *setup);

/* ---- setup_tell.c ---- */

/* With --json, setup_print() prints nothing, and setup_warn() prints to standard error. */
void setup_print(const struct setup *setup, const char *format, ...) __attribute__((format(printf, 2, 3)));
void setup_warn(const struct setup *setup, const char *format, ...) __attribute__((format(printf, 2, 3)));
void setup_tell_json(const struct setup *setup);
void setup_tell_file(const struct setup *setup, const char *path, const char *purpose);
void setup_tell_machine(const struct setup *setup, const struct setup_node *node);
void setup_tell_unchanged(const struct setup *setup);
void setup_tell_dry_machine(const struct setup *setup, const struct setup_node *node);
void setup_tell_dry_file(const struct setup *setup, const struct setup_member *member, const struct setup_node *node);
void setup_tell_copies(const struct setup *setup);
void setup_tell_start(const struct setup *setup, const char *where, bool waits);
void setup_tell_busy_port(const struct setup *setup, const struct setup_node *node);

/* ---- setup_observer.c ---- */

/* Sets the profile and the upstreams, as far as they are given. */
enum err setup_read_observer_options(struct setup *setup);
/* Writes the file of --observer, or those of --relay. */
enum err setup_add_observers(struct setup *setup);
/* Fits the options in such a file to this machine and to the command line. */
enum err setup_adapt_observer(struct setup *setup, struct setup_node *node);
