# Tests with real daemons and real mounts. Each script is independent, and skips itself without root or /dev/fuse.
MOUNT_TESTS = \
	tests/mount/commands/test_audit_log.py \
	tests/mount/commands/test_backup_commands.py \
	tests/mount/commands/test_backups.py \
	tests/mount/commands/test_bad_input.py \
	tests/mount/commands/test_client_socket.py \
	tests/mount/commands/test_command_line.py \
	tests/mount/commands/test_compare.py \
	tests/mount/commands/test_control_characters.py \
	tests/mount/commands/test_copy.py \
	tests/mount/commands/test_default_copy.py \
	tests/mount/commands/test_edit.py \
	tests/mount/commands/test_follow.py \
	tests/mount/commands/test_get_and_ls.py \
	tests/mount/commands/test_import.py \
	tests/mount/commands/test_linked_paths.py \
	tests/mount/commands/test_lock_job.py \
	tests/mount/commands/test_log.py \
	tests/mount/commands/test_log_edits.py \
	tests/mount/commands/test_log_git.py \
	tests/mount/commands/test_long_output.py \
	tests/mount/commands/test_mount_etc.py \
	tests/mount/commands/test_profile.py \
	tests/mount/commands/test_restore.py \
	tests/mount/commands/test_takeover.py \
	tests/mount/commands/test_together.py \
	tests/mount/commands/test_undo.py \
	tests/mount/events/test_events.py \
	tests/mount/events/test_reload.py \
	tests/mount/events/test_watched.py \
	tests/mount/failures/test_available.py \
	tests/mount/failures/test_behind.py \
	tests/mount/failures/test_crash.py \
	tests/mount/failures/test_partition.py \
	tests/mount/failures/test_supervisor.py \
	tests/mount/files/test_compaction.py \
	tests/mount/files/test_ephemeral.py \
	tests/mount/files/test_hidden_names.py \
	tests/mount/files/test_history.py \
	tests/mount/files/test_kubernetes.py \
	tests/mount/files/test_large_files.py \
	tests/mount/files/test_links.py \
	tests/mount/files/test_lists.py \
	tests/mount/files/test_local_reads.py \
	tests/mount/files/test_locks.py \
	tests/mount/files/test_one_world.py \
	tests/mount/files/test_other_keys.py \
	tests/mount/files/test_owners.py \
	tests/mount/files/test_granted.py \
	tests/mount/files/test_permissions.py \
	tests/mount/files/test_purge.py \
	tests/mount/files/test_quota.py \
	tests/mount/files/test_read_leases.py \
	tests/mount/files/test_root_key.py \
	tests/mount/files/test_semantics.py \
	tests/mount/files/test_tools.py \
	tests/mount/files/test_walks.py \
	tests/mount/health/test_cluster_findings.py \
	tests/mount/health/test_health_command.py \
	tests/mount/members/test_join.py \
	tests/mount/members/test_member_calls.py \
	tests/mount/members/test_members.py \
	tests/mount/members/test_peer_tls.py \
	tests/mount/members/test_readers.py \
	tests/mount/members/test_recover.py \
	tests/mount/members/test_restore_cluster.py \
	tests/mount/members/test_removal.py \
	tests/mount/members/test_revocation.py \
	tests/mount/observers/test_border.py \
	tests/mount/observers/test_census.py \
	tests/mount/observers/test_daemon.py \
	tests/mount/observers/test_events.py \
	tests/mount/observers/test_published_crl.py
# Tests that measure a documented timeout.
MOUNT_TESTS_ALONE = \
	tests/mount/failures/test_no_quorum.py \
	tests/mount/files/test_request_limit.py \
	tests/mount/health/test_reloaded.py
# Edge cases, rare failures, whole matrices and soak tests.
MOUNT_TESTS_EXHAUSTIVE = \
	tests/mount/commands/test_bind_mounts.py \
	tests/mount/commands/test_local_failures.py \
	tests/mount/commands/test_many_files.py \
	tests/mount/commands/test_new_options.py \
	tests/mount/commands/test_own_mount.py \
	tests/mount/commands/test_path_spellings.py \
	tests/mount/commands/test_prompts.py \
	tests/mount/commands/test_copies_random.py \
	tests/mount/commands/test_undo_histories.py \
	tests/mount/commands/test_sandbox.py \
	tests/mount/commands/test_service.py \
	tests/mount/commands/test_waiting_commands.py \
	tests/mount/events/test_events_kept.py \
	tests/mount/events/test_events_masks.py \
	tests/mount/events/test_events_names.py \
	tests/mount/events/test_events_snapshot.py \
	tests/mount/events/test_promise.py \
	tests/mount/failures/test_clocks.py \
	tests/mount/failures/test_full_disk.py \
	tests/mount/failures/test_no_leader.py \
	tests/mount/failures/test_pause.py \
	tests/mount/failures/test_recovery.py \
	tests/mount/failures/test_reloads.py \
	tests/mount/failures/test_deep_keys.py \
	tests/mount/failures/test_failed_starts.py \
	tests/mount/failures/test_kept_names.py \
	tests/mount/failures/test_late_addresses.py \
	tests/mount/failures/test_lost_data.py \
	tests/mount/failures/test_lost_locks.py \
	tests/mount/members/test_local_peers.py \
	tests/mount/failures/test_stall.py \
	tests/mount/failures/test_stopped_clock.py \
	tests/mount/failures/test_stops.py \
	tests/mount/failures/test_stops_random.py \
	tests/mount/failures/test_stops_together.py \
	tests/mount/failures/test_survival.py \
	tests/mount/files/test_burst.py \
	tests/mount/files/test_current_reads.py \
	tests/mount/files/test_emptied.py \
	tests/mount/files/test_failed_saves.py \
	tests/mount/files/test_far_reads.py \
	tests/mount/files/test_listings.py \
	tests/mount/files/test_local_certificate.py \
	tests/mount/files/test_long_history.py \
	tests/mount/files/test_many_names.py \
	tests/mount/files/test_mount_forms.py \
	tests/mount/files/test_mount_point.py \
	tests/mount/files/test_open_files.py \
	tests/mount/files/test_own_changes.py \
	tests/mount/files/test_paged_reads.py \
	tests/mount/files/test_owners_convert.py \
	tests/mount/files/test_permissions_matrix.py \
	tests/mount/files/test_permissions_random.py \
	tests/mount/files/test_read_leases_soak.py \
	tests/mount/files/test_removed.py \
	tests/mount/files/test_removed_modes.py \
	tests/mount/files/test_talk.py \
	tests/mount/files/test_whole_files.py \
	tests/mount/health/test_environment.py \
	tests/mount/health/test_old_mount.py \
	tests/mount/health/test_machine_findings.py \
	tests/mount/health/test_outdated.py \
	tests/mount/members/test_learners.py \
	tests/mount/members/test_renewal.py \
	tests/mount/members/test_returning.py \
	tests/mount/failures/test_slow_links.py \
	tests/mount/observers/test_census_limits.py \
	tests/mount/observers/test_census_refused.py \
	tests/mount/observers/test_clients.py \
	tests/mount/observers/test_voters.py
# Tests that take minutes, search at random, or build a former release.
MOUNT_TESTS_LONG = \
	tests/mount/commands/test_log_edits_long.py tests/mount/commands/test_undo_histories_long.sh \
	tests/mount/failures/test_heavy_writers_long.py tests/mount/failures/test_full_history_long.py \
	tests/mount/commands/test_undo_gaps_long.py tests/mount/commands/test_copies_random_long.sh \
	tests/mount/events/test_events_kept_long.py \
	tests/mount/events/test_events_many.py \
	tests/mount/events/test_events_stress.py \
	tests/mount/events/test_promise_long.py \
	tests/mount/events/test_viper_long.py \
	tests/mount/events/test_watched_long.py \
	tests/mount/events/test_watchers.py \
	tests/mount/failures/test_behind_long.py \
	tests/mount/failures/test_far_reads_long.py \
	tests/mount/failures/test_linearizable.py \
	tests/mount/files/test_idle_long.py \
	tests/mount/files/test_many_names_long.py \
	tests/mount/files/test_many_records_long.py \
	tests/mount/files/test_memory_long.py \
	tests/mount/files/test_owners_long.py \
	tests/mount/failures/test_netns.py \
	tests/mount/failures/test_netns_long.py \
	tests/mount/failures/test_pause_long.py \
	tests/mount/failures/test_reads_long.py \
	tests/mount/failures/test_snapshot_faults.py \
	tests/mount/failures/test_stops_long.py \
	tests/mount/failures/test_survival_long.py \
	tests/mount/files/test_cache_faults.py \
	tests/mount/files/test_model.py \
	tests/mount/members/test_recover_long.py \
	tests/mount/members/test_returning_long.py \
	tests/mount/observers/test_census_long.py \
	tests/mount/observers/test_growth.py \
	tests/mount/observers/test_life_cycle.py \
	tests/mount/files/test_patroni.py \
	tests/mount/files/test_software.py \
	tests/mount/files/test_tree.py \
	tests/mount/members/test_members_load.py

# The daemon of a member that only reads, without its own refusals. Only test_readers.py runs it.
check_PROGRAMS += tests/mount/rebel
tests_mount_rebel_SOURCES = $(etcfsd_SOURCES) $(RAFT_SOURCES) tests/mount/rebel.c
tests_mount_rebel_CPPFLAGS = $(AM_CPPFLAGS) -DRAFT_PLANT_BUGS
tests_mount_rebel_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=replica_reads_only,--wrap=kv_command_encode
tests_mount_rebel_LDADD = $(etcfsd_LDADD)

# These files replace those of the libraries.
check_PROGRAMS += tests/mount/faulty
tests_mount_faulty_SOURCES = $(etcfsd_SOURCES) tests/mount/faulty.c \
	fs/cache/attributes.c fs/cache/cached_names.c fs/cache/dentries.c fs/cache/expirer.c \
	fs/cache/invalidate.c fs/cache/lease.c fs/cache/paged.c fs/call/held.c fs/call/reply.c fs/op/op_lookup.c \
	fs/op/pages.c fs/replay/replay_run.c fs/restart/leftovers.c fs/restart/recovery.c \
	fs/restart/recovery_events.c fs/restart/recovery_files.c fs/restart/recovery_inodes.c \
	replica/reads/holding.c replica/replica_read_leases.c
tests_mount_faulty_CPPFLAGS = $(AM_CPPFLAGS) $(FUSE3_CFLAGS) -DPLANT_BUGS
tests_mount_faulty_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=init_asked,--wrap=object_stat,--wrap=store_apply,--wrap=clock_wall_ns,--wrap=fuse_reply_statfs \
	-Wl,--wrap=replay_lookup,--wrap=replay_changed,--wrap=inflight_remove,--wrap=fuse_reply_buf,--wrap=helper_do \
	-Wl,--wrap=clock_gettime,--wrap=concealed_checksum \
	-Wl,--wrap=backlog_ask_again,--wrap=replica_open,--wrap=replica_start,--wrap=recovery_load,--wrap=cache_start \
	-Wl,--wrap=op_lock_release,--wrap=open_tree,--wrap=outer_answer,--wrap=swap_put_on_top,--wrap=cached_names_new
tests_mount_faulty_LDADD = $(etcfsd_LDADD)

TESTS += $(MOUNT_TESTS)
ALONE_TESTS += $(MOUNT_TESTS_ALONE)
# The readers of this test keep the processors busy, so it is much slower beside other tests.
EXHAUSTIVE_ALONE_TESTS += tests/mount/events/test_promise.py
EXTRA_DIST += $(MOUNT_TESTS) $(MOUNT_TESTS_ALONE) $(MOUNT_TESTS_LONG)
EXTRA_DIST += \
	tests/mount/commands/edits.py tests/mount/commands/undo_histories.py \
	tests/mount/commands/sandbox.py \
	tests/mount/commands/terminal.py \
	tests/mount/events/promise/__init__.py \
	tests/mount/events/promise/edits.py \
	tests/mount/events/promise/entrances.py \
	tests/mount/events/promise/faults.py \
	tests/mount/events/promise/files.py \
	tests/mount/events/promise/inotify.py \
	tests/mount/events/promise/programs.py \
	tests/mount/events/promise/site.py \
	tests/mount/events/promise/trial.py \
	tests/mount/events/promise/watchers.py \
	tests/mount/events/watchers/Watch.java \
	tests/mount/events/watchers/chokidar_watch.js \
	tests/mount/events/watchers/viper_watch.go \
	tests/mount/events/watchers/watchdog_watch.py \
	tests/mount/failures/networked.py \
	tests/mount/members/histories.py \
	tests/mount/failures/pause.py \
	tests/mount/failures/register.py \
	tests/mount/files/owned.py \
	tests/mount/failures/stops.py
LONG_TESTS += $(MOUNT_TESTS_LONG)
EXHAUSTIVE_TESTS += $(MOUNT_TESTS_EXHAUSTIVE)
EXTRA_DIST += $(MOUNT_TESTS_EXHAUSTIVE)
