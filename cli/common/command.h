/* SPDX-License-Identifier: Apache-2.0 */
/* The common ground of all commands: the parsed command line, the exit status, and the report of errors. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/problem.h"

/* The exit status: documented in etcfs(1). */
enum cli_exit { EXIT_OK, EXIT_FAILED, EXIT_USAGE, EXIT_NOT_FOUND, EXIT_NO_CONNECTION };
/* etcfs health has those of monitoring plug-ins instead. */
#define EXIT_HEALTH_WARN EXIT_FAILED
#define EXIT_HEALTH_ERROR EXIT_USAGE
#define EXIT_HEALTH_UNKNOWN EXIT_NOT_FOUND

enum {
	COMMAND_ARGUMENTS_MAX = 20, /* a node and its hosts */
	COMMAND_FILES_MAX = 4096,   /* for commands that take files, which often come from a shell pattern */
	COMMANDS_MAX = 96,          /* rows of each table */
};

struct invocation {
	struct problem *problem; /* receives the errors of calls to the daemon; NULL: they are printed */
	const char *arguments[COMMAND_FILES_MAX];
	size_t argument_count;
	char *const *program;                  /* CMD and its arguments, up to a NULL: see command_takes_program() */
	const char *data_directory, *endpoint; /* NULL: not given */
	const char *certificates, *cacert, *cert, *key, *user;
	const char *revision, *limit, *timeout, *at, *to, *ttl, *lease, *directory, *exec, *spread, *once;
	const char *name, *mount, *join, *replace, *root, *sync_list;
	const char *profile, *observer, *relay, *observe, *zone;
	bool ephemeral;
	const char *passphrase_file, *from, *with;
	const char *as, *on_conflict;
	const char *only;
	const char *message, *git;
	const char *stages, *bake, *stage_timeout, *approval_timeout;
	const char *account; /* the NAME after --users of log, diff and restore; NULL: all accounts */
	/* These options can be repeated. Each array ends with a NULL. */
	const char *except[COMMAND_ARGUMENTS_MAX + 1], *checks[COMMAND_ARGUMENTS_MAX + 1];
	const char *reloads[COMMAND_ARGUMENTS_MAX + 1], *groups[COMMAND_ARGUMENTS_MAX + 1];
	const char *tests[COMMAND_ARGUMENTS_MAX + 1];
	bool receive_only, staged, all, allow_system_file;
	bool with_secrets, users, wait, forget, observers, trust_observers;
	bool publish, former;
	bool history, etcd, bare, patch;
	bool takes_local; /* the command has --local */
	bool dry_run, yes, archive, force, remove, json, local, recursive, long_form, read_only, admin, help, version;
};

/* Runs a command that was parsed. Prints its errors. */
typedef enum cli_exit command_run(const struct invocation *invocation, struct arena *arena);

struct command {
	const char *group;     /* its title in the help; NULL: neither the help nor a shell offers the command */
	const char *name;      /* of one or more words: "member add" is found below "member" */
	const char *arguments; /* as the help shows them */
	size_t arguments_min, arguments_max;
	const char *options; /* the letters of its options: see cli/command_options.c */
	const char *summary; /* one line */
	const char *help;    /* a description, and examples; etcfs(1) has it, too */
	/* NULL: this command only has subcommands. If it has both, an argument that could be a subcommand needs a path:
	 * ./check */
	command_run *run;
};

command_run command_health, command_status, command_members;
command_run command_member_add, command_member_remove, command_member_promote, command_member_demote,
    command_member_update, command_member_read_only, command_member_read_write;
command_run command_leader, command_leader_move;
command_run command_get, command_put, command_del, command_ls;
command_run command_lease_grant, command_lease_keep, command_lease_revoke, command_lease_list;
command_run command_watch, command_log, command_diff, command_compact;
command_run command_lock, command_locks;
command_run command_setup;
command_run command_together, command_edit, command_restore, command_apply, command_import, command_export;
command_run command_backup, command_backup_check, command_backup_ls, command_backup_cat, command_backup_diff,
    command_backup_extract;
command_run command_sync, command_sync_add, command_sync_remove, command_sync_diff, command_sync_push,
    command_sync_pull, command_sync_ack, command_sync_serve, command_rollout;
command_run command_sync_list, command_sync_pause, command_sync_resume, command_sync_export, command_sync_import,
    command_sync_wait, command_sync_template;
command_run command_sync_accept;
command_run command_rollout_plan, command_rollout_promote, command_rollout_abort, command_rollout_ack;
command_run command_cert_init, command_cert_node, command_cert_user, command_cert_list, command_cert_renew,
    command_cert_revoke, command_cert_observer, command_cert_relay;
command_run command_profile_add, command_profile_remove, command_profile_list;
command_run command_help, command_version;

/* Prints "etcfs: …" on standard error. Returns the status. */
enum cli_exit command_fail(enum cli_exit status, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same, but stores the message in the problem instead, unless that is NULL. */
enum cli_exit command_fail_to(struct problem *problem, enum cli_exit status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Flushes standard output. Prints an error if something could not be written. */
enum cli_exit command_flush(void);
/* Whether the word is a path of a file, and not a key: it begins with a dot or with the mount point. */
bool command_is_path(const char *word);
/* Parses a whole number above zero. On EXIT_USAGE, the printed reason names the option. */
enum cli_exit command_number(const char *option, const char *text, int64_t *ret_number) MUST_USE;
