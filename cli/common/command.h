/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of the table of commands, and the functions that run them. */
#pragma once

#include "client/terminal/invocation.h"

enum { COMMANDS_MAX = 96 /* rows of each table */ };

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
command_run command_leader, command_leader_move, command_recover;
command_run command_get, command_put, command_del, command_ls;
command_run command_lease_grant, command_lease_keep, command_lease_revoke, command_lease_list;
command_run command_watch, command_log, command_diff, command_compact;
command_run command_notify;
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
