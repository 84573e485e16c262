# The files of cli/.
noinst_LIBRARIES += libcli.a
libcli_a_SOURCES = \
	cli/command_help.c \
	cli/command_line.c \
	cli/command_options.c \
	cli/command_table.c cli/command_table.h cli/command_table_cluster.inc \
	cli/complete.c cli/complete.h \
	cli/remount.c cli/remount.h \
	cli/resolve.c \
	cli/cluster/cert.c cli/cluster/cert.h \
	cli/cluster/cert_issued.c \
	cli/cluster/cert_observer.c \
	cli/cluster/cert_publish.c \
	cli/cluster/change_members.c \
	cli/cluster/member_note.c cli/cluster/member_note.h \
	cli/cluster/profiles.c \
	cli/cluster/setup.c cli/cluster/setup.h \
	cli/cluster/setup_add.c \
	cli/cluster/setup_address.c cli/cluster/setup_address.h \
	cli/cluster/setup_begin.c \
	cli/cluster/setup_file.c cli/cluster/setup_file.h \
	cli/cluster/setup_issue.c \
	cli/cluster/setup_machine.c cli/cluster/setup_machine.h \
	cli/cluster/setup_members.c \
	cli/cluster/setup_observer.c \
	cli/cluster/setup_reader.c cli/cluster/setup_reader.h \
	cli/cluster/setup_repeat.c \
	cli/cluster/setup_sync.c \
	cli/cluster/setup_tell.c \
	cli/cluster/setup_use.c \
	cli/cluster/show_cas.c cli/cluster/show_cas.h \
	cli/cluster/show_health.c cli/cluster/show_health.h \
	cli/cluster/show_observers.c cli/cluster/show_observers.h \
	cli/cluster/show_status.c \
	cli/common/client.c cli/common/client.h \
	cli/common/command.c cli/common/command.h \
	cli/common/endpoint.c cli/common/endpoint.h \
	cli/common/login.c cli/common/login.h \
	cli/common/message.c cli/common/message.h \
	cli/common/moment.c cli/common/moment.h \
	cli/common/observer_list.c cli/common/observer_list.h \
	cli/common/progress.c cli/common/progress.h \
	cli/common/setup_node.c cli/common/setup_node.h \
	cli/common/signals.c cli/common/signals.h \
	cli/common/table.c cli/common/table.h \
	cli/common/terminal.c cli/common/terminal.h \
	cli/common/tree_client.c cli/common/tree_client.h \
	cli/files/account_keys.c cli/files/account_keys.h \
	cli/files/backup.c \
	cli/files/change_trees.c \
	cli/files/checked.c cli/files/checked.h \
	cli/files/compact.c \
	cli/files/difference.c cli/files/difference.h \
	cli/files/edit.c \
	cli/files/edit_preview.c cli/files/edit_preview.h \
	cli/files/export.c \
	cli/files/extraction.c cli/files/extraction.h \
	cli/files/foreign.c cli/files/foreign.h \
	cli/files/git_commit.c cli/files/git_commit.h \
	cli/files/git_directory.c cli/files/git_directory.h \
	cli/files/git_export.c cli/files/git_export.h \
	cli/files/git_repository.c cli/files/git_repository.h \
	cli/files/import.c \
	cli/files/lines.c cli/files/lines.h \
	cli/files/log.c cli/files/log.h \
	cli/files/patch.c cli/files/patch.h \
	cli/files/restore_accounts.c \
	cli/files/restore_backup.c \
	cli/files/show_backup.c \
	cli/files/together.c \
	cli/files/together_kept.c cli/files/together_kept.h \
	cli/files/together_owner.c cli/files/together_owner.h \
	cli/files/together_room.c cli/files/together_room.h \
	cli/files/together_ssh.c cli/files/together_ssh.h \
	cli/files/together_work.c cli/files/together_work.h \
	cli/files/trees.h \
	cli/keys/followed.c cli/keys/followed.h \
	cli/keys/leases.c cli/keys/leases.h \
	cli/keys/listing.c cli/keys/listing.h \
	cli/keys/lock.c \
	cli/keys/reload.c cli/keys/reload.h \
	cli/keys/reload_report.c cli/keys/reload_report.h \
	cli/keys/show_changes.c cli/keys/show_changes.h \
	cli/keys/show_keys.c \
	cli/keys/show_locks.c \
	cli/keys/tee.c cli/keys/tee.h \
	cli/local/capture.c cli/local/capture.h \
	cli/local/checks.c cli/local/checks.h \
	cli/local/etckeeper.c cli/local/etckeeper.h \
	cli/local/except.c cli/local/except.h \
	cli/local/links.c cli/local/links.h \
	cli/local/local.c cli/local/local.h \
	cli/local/local_archive.c \
	cli/local/namespace.c cli/local/namespace.h \
	cli/local/preview.c cli/local/preview.h \
	cli/local/reload.c cli/local/reload.h \
	cli/local/saved.c cli/local/saved.h \
	cli/local/secrets.c cli/local/secrets.h \
	cli/local/shell.c cli/local/shell.h \
	cli/local/sudoers.c cli/local/sudoers.h \
	cli/local/suspect.c cli/local/suspect.h \
	cli/local/synced.c cli/local/synced.h \
	cli/local/template.c cli/local/template.h \
	cli/local/template_facts.c cli/local/template_facts.h \
	cli/local/template_merge.c \
	cli/local/template_mistake.c \
	cli/local/template_private.h \
	cli/local/walk.c cli/local/walk.h \
	cli/local/writer.c cli/local/writer.h \
	cli/local/writer_file.c cli/local/writer_file.h \
	cli/rollout/accept.c \
	cli/rollout/history.c cli/rollout/history.h \
	cli/rollout/plan.c \
	cli/rollout/rollout.c \
	cli/rollout/staged.c cli/rollout/staged.h \
	cli/rollout/tally.c cli/rollout/tally.h \
	cli/rollout/verdict.c cli/rollout/verdict.h \
	cli/sync/accept.c cli/sync/accept.h \
	cli/sync/access.c cli/sync/access.h \
	cli/sync/accident.c cli/sync/accident.h \
	cli/sync/accounts.c cli/sync/accounts.h \
	cli/sync/accounts_access.c \
	cli/sync/accounts_admin.c \
	cli/sync/accounts_directory.c \
	cli/sync/accounts_edit.c \
	cli/sync/accounts_file.c \
	cli/sync/accounts_guard.c \
	cli/sync/accounts_home.c \
	cli/sync/accounts_list.c \
	cli/sync/accounts_origin.c \
	cli/sync/accounts_private.h \
	cli/sync/accounts_revoke.c \
	cli/sync/accounts_subid.c \
	cli/sync/accounts_table.c cli/sync/accounts_table.h \
	cli/sync/accounts_tombstone.c \
	cli/sync/accounts_write.c \
	cli/sync/add.c \
	cli/sync/apply.c cli/sync/apply.h \
	cli/sync/authors.c cli/sync/authors.h \
	cli/sync/change.c cli/sync/change.h \
	cli/sync/changes.c cli/sync/changes.h \
	cli/sync/channel.c cli/sync/channel.h \
	cli/sync/child.c cli/sync/child.h \
	cli/sync/cluster.c cli/sync/cluster.h \
	cli/sync/cluster_call.h \
	cli/sync/cluster_list.c \
	cli/sync/decide.c cli/sync/decide.h \
	cli/sync/diff.c cli/sync/diff.h \
	cli/sync/disk.c cli/sync/disk.h \
	cli/sync/earlier.c cli/sync/earlier.h \
	cli/sync/entry.c cli/sync/entry.h \
	cli/sync/excluded.c cli/sync/excluded.h \
	cli/sync/generated.c cli/sync/generated.h \
	cli/sync/hosts.c cli/sync/hosts.h \
	cli/sync/import.c cli/sync/import.h \
	cli/sync/install.c cli/sync/install.h \
	cli/sync/join.c cli/sync/join.h \
	cli/sync/journal.c cli/sync/journal.h \
	cli/sync/list.c cli/sync/list.h \
	cli/sync/listing.c cli/sync/listing.h \
	cli/sync/location.c cli/sync/location.h \
	cli/sync/lost.c cli/sync/lost.h \
	cli/sync/machine.c cli/sync/machine.h \
	cli/sync/names.c cli/sync/names.h \
	cli/sync/own_names.c cli/sync/own_names.h \
	cli/sync/ownership.c cli/sync/ownership.h \
	cli/sync/packages.c cli/sync/packages.h \
	cli/sync/probe.c cli/sync/probe.h \
	cli/sync/publish.c cli/sync/publish.h \
	cli/sync/reason.h \
	cli/sync/renames.c cli/sync/renames.h \
	cli/sync/report.c cli/sync/report.h \
	cli/sync/restore.c \
	cli/sync/revert.c cli/sync/revert.h \
	cli/sync/round.c cli/sync/round.h \
	cli/sync/rule.c cli/sync/rule.h \
	cli/sync/serve.c cli/sync/serve.h \
	cli/sync/session.c cli/sync/session.h \
	cli/sync/show.c cli/sync/show.h \
	cli/sync/state.c cli/sync/state.h \
	cli/sync/status.c \
	cli/sync/steps.c cli/sync/steps.h \
	cli/sync/template_command.c \
	cli/sync/template_steps.c cli/sync/template_steps.h \
	cli/sync/unit.c cli/sync/unit.h \
	cli/sync/verify.c cli/sync/verify.h \
	cli/sync/vet.c cli/sync/vet.h \
	cli/sync/wait.c \
	cli/sync/warnings.c cli/sync/warnings.h \
	cli/sync/watches.c cli/sync/watches.h \
	cli/sync/worker.c cli/sync/worker.h \
	cli/sync/writers.c cli/sync/writers.h
nodist_libcli_a_SOURCES = cli/sync/state.pb-c.c cli/sync/state.pb-c.h
BUILT_SOURCES += cli/sync/state.pb-c.c cli/sync/state.pb-c.h
EXTRA_DIST += cli/sync/state.proto
cli/sync/state.pb-c.h: cli/sync/state.pb-c.c
$(libcli_a_OBJECTS): cli/sync/state.pb-c.h
nodist_libcli_a_SOURCES += cli/cluster/setup.pb-c.c cli/cluster/setup.pb-c.h
BUILT_SOURCES += cli/cluster/setup.pb-c.c cli/cluster/setup.pb-c.h
EXTRA_DIST += cli/cluster/setup.proto
cli/cluster/setup.pb-c.h: cli/cluster/setup.pb-c.c
cli/cluster/setup_tell.$(OBJEXT): cli/cluster/setup.pb-c.h
nodist_libcli_a_SOURCES += cli/sync/own_names.pb-c.c cli/sync/own_names.pb-c.h
BUILT_SOURCES += cli/sync/own_names.pb-c.c cli/sync/own_names.pb-c.h
EXTRA_DIST += cli/sync/own_names.proto
cli/sync/own_names.pb-c.h: cli/sync/own_names.pb-c.c
cli/sync/own_names.$(OBJEXT): cli/sync/own_names.pb-c.h
nodist_libcli_a_SOURCES += cli/sync/service.pb-c.c cli/sync/service.pb-c.h
BUILT_SOURCES += cli/sync/service.pb-c.c cli/sync/service.pb-c.h
EXTRA_DIST += cli/sync/service.proto
cli/sync/service.pb-c.h: cli/sync/service.pb-c.c
cli/sync/child.$(OBJEXT) cli/sync/serve.$(OBJEXT) cli/sync/worker.$(OBJEXT): cli/sync/service.pb-c.h

bin_PROGRAMS += etcfs
etcfs_SOURCES = cli/main.c
CLI_LIBS = libcli.a $(BACKUP_LIBS) libobject.a $(TLS_LIBS) $(CONTROL_LIBS) $(HTTP_PARSER_LIBS)
etcfs_LDADD = $(CLI_LIBS)

# For shells. configure --datadir and these variables say where.
bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
dist_bashcompletion_DATA = cli/completion/etcfs cli/completion/etcfsd
dist_zshcompletion_DATA = cli/completion/_etcfs
dist_fishcompletion_DATA = cli/completion/etcfs.fish cli/completion/etcfsd.fish
