# The tests of tests/unit/fs. Each is linked with its floor and those below.
FS_TEST_GROUND = libsolo.a libstore.a libbase.a $(UNIT_LIBS) $(FUSE3_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
FS_TEST_CPPFLAGS = $(AM_CPPFLAGS) $(FUSE3_CFLAGS)
FS_QUICK_TESTS = \
	tests/unit/fs/cache/test_read_policy \
	tests/unit/fs/cache/test_cached_names \
	tests/unit/fs/node/test_listing \
	tests/unit/fs/node/test_node \
	tests/unit/fs/node/test_node_replaced \
	tests/unit/fs/replay/test_file_event \
	tests/unit/fs/helper/test_helper \
	tests/unit/fs/replay/test_replay \
	tests/unit/fs/replay/test_step_queue \
	tests/unit/fs/watchers/test_scan \
	tests/unit/fs/cache/test_unlinking \
	tests/unit/fs/state/test_outage_timer \
	tests/unit/fs/state/test_last_lookups \
	tests/unit/fs/mount/test_mountpoint \
	tests/unit/fs/call/test_errno \
	tests/unit/fs/state/test_inbox \
	tests/unit/fs/state/test_last_nodes \
	tests/unit/fs/mount/test_message \
	tests/unit/fs/mount/test_solo \
	tests/unit/fs/state/test_writing \
	tests/unit/fs/stage/test_commit_failure \
	tests/unit/fs/stage/test_working_copy \
	tests/unit/fs/stage/test_page_copies \
	tests/unit/fs/stage/test_mode \
	tests/unit/fs/cache/test_reader \
	tests/unit/fs/virtual/test_content \
	tests/unit/fs/virtual/test_history \
	tests/unit/fs/virtual/test_past \
	tests/unit/fs/op/test_lock_graph \
	tests/unit/fs/ledger/test_ledger \
	tests/unit/fs/test_handle \
	tests/unit/fs/test_space \
	tests/unit/fs/test_stage \
	tests/unit/fs/test_stage_many \
	tests/unit/fs/test_timed_reply \
	tests/unit/fs/test_takeover
FS_TESTS = tests/unit/fs/test_pages
check_PROGRAMS += $(FS_QUICK_TESTS) $(FS_TESTS)
QUICK_TESTS += $(FS_QUICK_TESTS)
EXHAUSTIVE_TESTS += $(FS_TESTS)

tests_unit_fs_cache_test_cached_names_LDADD = $(FS_CACHE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_node_test_listing_LDADD = $(FS_NODE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_node_test_node_LDADD = $(FS_NODE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_node_test_node_replaced_LDADD = tests/unit/store/libfixture.a $(FS_NODE_LIBS) $(FS_TEST_GROUND)

tests_unit_fs_replay_test_file_event_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_replay_test_file_event_LDADD = $(FS_REPLAY_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_helper_test_helper_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_helper_test_helper_LDADD = $(FS_HELPER_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_replay_test_replay_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_replay_test_replay_LDADD = $(FS_REPLAY_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_replay_test_step_queue_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_replay_test_step_queue_LDADD = $(FS_REPLAY_LIBS) $(FS_TEST_GROUND)

tests_unit_fs_cache_test_unlinking_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_cache_test_unlinking_LDADD = $(FS_CACHE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_state_test_last_lookups_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_state_test_last_lookups_LDADD = $(FS_STATE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_mount_test_mountpoint_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_mount_test_mountpoint_LDADD = $(FS_MOUNT_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_call_test_errno_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_call_test_errno_LDADD = $(FS_CALL_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_state_test_inbox_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_state_test_inbox_LDADD = $(FS_STATE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_state_test_last_nodes_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_state_test_last_nodes_LDADD = $(FS_STATE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_mount_test_message_LDADD = $(FS_MOUNT_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_mount_test_solo_LDADD = $(FS_MOUNT_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_test_timed_reply_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_timed_reply_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fuse_reply_attr,--wrap=syscall
tests_unit_fs_test_timed_reply_LDADD = $(FS_MOUNT_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_state_test_writing_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_state_test_writing_LDADD = $(FS_STATE_LIBS) $(FS_TEST_GROUND)

tests_unit_fs_stage_test_working_copy_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_stage_test_working_copy_LDADD = $(FS_STAGE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_stage_test_page_copies_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_stage_test_page_copies_LDADD = $(FS_STAGE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_stage_test_mode_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_stage_test_mode_LDADD = $(FS_STAGE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_cache_test_reader_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_cache_test_reader_LDADD = $(FS_CACHE_LIBS) $(FS_TEST_GROUND)

tests_unit_fs_virtual_test_content_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_virtual_test_content_LDADD = $(FS_VIRTUAL_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_virtual_test_history_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_virtual_test_history_LDADD = $(FS_VIRTUAL_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_virtual_test_past_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_virtual_test_past_LDADD = $(FS_VIRTUAL_LIBS) $(FS_TEST_GROUND)

tests_unit_fs_op_test_lock_graph_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_op_test_lock_graph_LDADD = $(FS_OP_LIBS) $(FS_TEST_GROUND)

tests_unit_fs_test_handle_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_handle_LDADD = $(FS_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_test_pages_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_pages_LDADD = $(FS_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_test_space_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_space_LDADD = $(FS_LIBS) $(FS_TEST_GROUND)
FS_STAGE_FIXTURE = tests/unit/fs/stage_fixture.c tests/unit/fs/stage_fixture.h
tests_unit_fs_test_stage_SOURCES = tests/unit/fs/test_stage.c $(FS_STAGE_FIXTURE)
tests_unit_fs_test_stage_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_stage_LDADD = $(FS_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_test_stage_many_SOURCES = tests/unit/fs/test_stage_many.c $(FS_STAGE_FIXTURE)
tests_unit_fs_test_stage_many_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_stage_many_LDADD = $(FS_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_test_takeover_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_test_takeover_LDADD = $(FS_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_watchers_test_scan_LDADD = $(FS_WATCHERS_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_cache_test_read_policy_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_cache_test_read_policy_LDADD = $(FS_CACHE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_stage_test_commit_failure_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_stage_test_commit_failure_LDADD = $(FS_STAGE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_state_test_outage_timer_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_state_test_outage_timer_LDADD = $(FS_STATE_LIBS) $(FS_TEST_GROUND)
tests_unit_fs_ledger_test_ledger_CPPFLAGS = $(FS_TEST_CPPFLAGS)
tests_unit_fs_ledger_test_ledger_LDADD = $(FS_LEDGER_LIBS) $(FS_TEST_GROUND)
