# The tests of api/. The tests of a layer link that layer and those below it.
API_FLOOR_QUICK_TESTS = \
	tests/unit/api/control/test_control \
	tests/unit/api/control/test_json \
	tests/unit/api/control/test_member \
	tests/unit/api/events/test_events \
	tests/unit/api/events/test_index \
	tests/unit/api/grpc/test_frames \
	tests/unit/api/http/test_websocket_frame \
	tests/unit/api/json/test_json \
	tests/unit/api/page/test_hour \
	tests/unit/api/page/test_page \
	tests/unit/api/page/test_sampler \
	tests/unit/api/proto/test_proto \
	tests/unit/api/rpc/test_call \
	tests/unit/api/auth/test_password \
	tests/unit/api/rpc/test_range_counts \
	tests/unit/api/auth/test_token \
	tests/unit/api/etcd/test_watch_turns \
	tests/unit/api/service/test_access \
	tests/unit/api/service/test_aside \
	tests/unit/api/service/test_connection \
	tests/unit/api/service/test_reactor
API_FLOOR_TESTS = \
	tests/unit/api/events/test_many \
	tests/unit/api/service/test_client
check_PROGRAMS += $(API_FLOOR_QUICK_TESTS) $(API_FLOOR_TESTS)
QUICK_TESTS += $(API_FLOOR_QUICK_TESTS)
EXHAUSTIVE_TESTS += $(API_FLOOR_TESTS)

tests_unit_api_proto_test_proto_LDADD = $(API_PROTO_LIBS) libbase.a $(PROTOBUF_C_LIBS) $(UNIT_LIBS)
tests_unit_api_service_test_access_LDADD = $(API_SERVICE_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_service_test_aside_LDADD = $(API_SERVICE_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_service_test_aside_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pthread_create
tests_unit_api_service_test_client_LDADD = $(API_SERVICE_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_service_test_client_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=send
tests_unit_api_service_test_connection_LDADD = $(API_SERVICE_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_service_test_connection_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=log_warn,--wrap=clock_steady_ns
tests_unit_api_service_test_reactor_LDADD = $(API_SERVICE_LIBS) libbase.a $(UNIT_LIBS)
EVENTS_WORLD = tests/unit/api/events/world.c tests/unit/api/events/world.h
EVENTS_TEST_LIBS = $(API_EVENTS_LIBS) libsolo.a libstore.a libbase.a $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS) $(UNIT_LIBS)
tests_unit_api_events_test_events_SOURCES = tests/unit/api/events/test_events.c $(EVENTS_WORLD)
tests_unit_api_events_test_events_LDADD = $(EVENTS_TEST_LIBS)
tests_unit_api_events_test_index_LDADD = $(API_EVENTS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_events_test_many_SOURCES = tests/unit/api/events/test_many.c $(EVENTS_WORLD)
tests_unit_api_events_test_many_LDADD = $(EVENTS_TEST_LIBS)
tests_unit_api_json_test_json_LDADD = $(API_JSON_LIBS) libbase.a $(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(UNIT_LIBS)
tests_unit_api_rpc_test_call_LDADD = $(API_RPC_LIBS) libsolo.a libstore.a libbase.a $(HTTP_PARSER_LIBS) \
	$(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS) $(UNIT_LIBS)
tests_unit_api_auth_test_password_LDADD = $(API_RPC_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_rpc_test_range_counts_LDADD = $(API_RPC_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_auth_test_token_LDADD = $(API_RPC_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_etcd_test_watch_turns_SOURCES = tests/unit/api/etcd/test_watch_turns.c $(EVENTS_WORLD)
tests_unit_api_etcd_test_watch_turns_LDADD = $(API_RPC_LIBS) libsolo.a libstore.a libbase.a $(HTTP_PARSER_LIBS) \
	$(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS) $(UNIT_LIBS)
tests_unit_api_http_test_websocket_frame_LDADD = $(API_HTTP_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_page_test_hour_LDADD = $(API_PAGE_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_page_test_page_LDADD = $(API_PAGE_LIBS) libsolo.a libbase.a $(PROTOBUF_C_LIBS) $(UNIT_LIBS)
tests_unit_api_page_test_sampler_LDADD = $(API_PAGE_LIBS) libsolo.a libbase.a $(PROTOBUF_C_LIBS) $(UNIT_LIBS)
tests_unit_api_page_test_sampler_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_steady_ns
tests_unit_api_grpc_test_frames_LDADD = $(API_GRPC_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_api_control_test_control_LDADD = $(CONTROL_LIBS) $(UNIT_LIBS)
tests_unit_api_control_test_json_LDADD = $(CONTROL_LIBS) $(UNIT_LIBS)
tests_unit_api_control_test_member_LDADD = $(API_TEST_LIBS)

# Tests of the whole api.
API_QUICK_TESTS = \
	tests/unit/api/test_api \
	tests/unit/api/test_delivery \
	tests/unit/api/test_http \
	tests/unit/api/test_logins \
	tests/unit/api/test_members \
	tests/unit/api/test_methods \
	tests/unit/api/test_remote \
	tests/unit/api/test_rows \
	tests/unit/api/test_stages \
	tests/unit/api/test_rpc_auth \
	tests/unit/api/test_rpc_callers \
	tests/unit/api/test_rpc_cluster \
	tests/unit/api/test_rpc_folders \
	tests/unit/api/test_rpc_lease \
	tests/unit/api/test_rpc_maintenance \
	tests/unit/api/test_rpc_queue \
	tests/unit/api/test_rpc_op \
	tests/unit/api/test_trees \
	tests/unit/api/test_users \
	tests/unit/api/test_users_moments \
	tests/unit/api/test_users_streams \
	tests/unit/api/test_watch \
	tests/unit/api/test_websocket
API_TESTS = \
	tests/unit/api/test_gateway \
	tests/unit/api/test_grpc \
	tests/unit/api/test_grpc_many \
	tests/unit/api/test_outside_loop \
	tests/unit/api/test_rpc_kv \
	tests/unit/api/test_rpc_watch \
	tests/unit/api/test_secured \
	tests/unit/api/test_transports
check_PROGRAMS += $(API_QUICK_TESTS) $(API_TESTS)
QUICK_TESTS += $(API_QUICK_TESTS)
EXHAUSTIVE_TESTS += $(API_TESTS)

API_FIXTURE = tests/unit/api/fixture.c tests/unit/api/fixture.h
API_TEST_LIBS = $(API_LIBS) $(TREE_LIBS) libsolo.a libstore.a libbase.a \
	$(HTTP_PARSER_LIBS) $(NGHTTP2_LIBS) $(OPENSSL_LIBS) $(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS) \
	$(UNIT_LIBS)
tests_unit_api_test_gateway_SOURCES = \
	tests/unit/api/test_gateway.c tests/unit/api/http_client.c tests/unit/api/http_client.h $(API_FIXTURE)
tests_unit_api_test_gateway_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_grpc_SOURCES = \
	tests/unit/api/test_grpc.c tests/unit/api/grpc_client.c tests/unit/api/grpc_client.h $(API_FIXTURE)
tests_unit_api_test_grpc_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=nghttp2_option_set_stream_reset_rate_limit
tests_unit_api_test_grpc_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_http_SOURCES = tests/unit/api/test_http.c $(API_FIXTURE)
tests_unit_api_test_http_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_transports_SOURCES = tests/unit/api/test_transports.c $(RPC_FIXTURE)
tests_unit_api_test_transports_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_transports_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_begin
tests_unit_api_test_trees_SOURCES = tests/unit/api/test_trees.c $(API_FIXTURE)
tests_unit_api_test_trees_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_members_SOURCES = tests/unit/api/test_members.c $(API_FIXTURE)
tests_unit_api_test_members_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_methods_SOURCES = tests/unit/api/test_methods.c $(API_FIXTURE)
tests_unit_api_test_methods_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_watch_SOURCES = tests/unit/api/test_watch.c $(API_FIXTURE)
tests_unit_api_test_watch_LDADD = $(API_TEST_LIBS)
RPC_FIXTURE = tests/unit/api/rpc_fixture.c tests/unit/api/rpc_fixture.h \
	tests/unit/api/grpc_client.c tests/unit/api/grpc_client.h $(API_FIXTURE)
tests_unit_api_test_api_SOURCES = tests/unit/api/test_api.c $(RPC_FIXTURE)
tests_unit_api_test_api_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_delivery_SOURCES = tests/unit/api/test_delivery.c $(RPC_FIXTURE)
tests_unit_api_test_delivery_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_delivery_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_begin,--wrap=clock_steady_ns
tests_unit_api_test_grpc_many_SOURCES = tests/unit/api/test_grpc_many.c $(RPC_FIXTURE)
tests_unit_api_test_grpc_many_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_grpc_many_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_steady_ns
tests_unit_api_test_outside_loop_SOURCES = tests/unit/api/test_outside_loop.c $(RPC_FIXTURE)
tests_unit_api_test_outside_loop_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rows_SOURCES = tests/unit/api/test_rows.c $(RPC_FIXTURE)
tests_unit_api_test_rows_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_auth_SOURCES = tests/unit/api/test_rpc_auth.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_auth_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_callers_SOURCES = tests/unit/api/test_rpc_callers.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_callers_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_callers_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_begin,--wrap=log_warn
tests_unit_api_test_rpc_cluster_SOURCES = tests/unit/api/test_rpc_cluster.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_cluster_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_folders_SOURCES = tests/unit/api/test_rpc_folders.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_folders_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_lease_SOURCES = tests/unit/api/test_rpc_lease.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_lease_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_kv_SOURCES = tests/unit/api/test_rpc_kv.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_kv_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_queue_SOURCES = tests/unit/api/test_rpc_queue.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_queue_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_maintenance_SOURCES = tests/unit/api/test_rpc_maintenance.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_maintenance_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_watch_SOURCES = tests/unit/api/test_rpc_watch.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_watch_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_rpc_op_SOURCES = tests/unit/api/test_rpc_op.c $(RPC_FIXTURE)
tests_unit_api_test_rpc_op_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_secured_SOURCES = tests/unit/api/test_secured.c tests/unit/api/secured.c \
	tests/unit/api/secured.h tests/unit/api/http_client.c tests/unit/api/http_client.h $(RPC_FIXTURE)
tests_unit_api_test_secured_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_secured_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_begin
USERS_WORLD = tests/unit/api/users_world.c tests/unit/api/users_world.h $(RPC_FIXTURE)
tests_unit_api_test_logins_SOURCES = tests/unit/api/test_logins.c $(USERS_WORLD)
tests_unit_api_test_logins_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_logins_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=rpc_begin,--wrap=clock_steady_ns,--wrap=clock_wall_ns
tests_unit_api_test_users_SOURCES = tests/unit/api/test_users.c $(USERS_WORLD)
tests_unit_api_test_users_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_users_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_begin
tests_unit_api_test_users_moments_SOURCES = tests/unit/api/test_users_moments.c $(USERS_WORLD)
tests_unit_api_test_users_moments_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_users_moments_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=rpc_begin,--wrap=kv_reading_step,--wrap=kv_users
tests_unit_api_test_users_streams_SOURCES = tests/unit/api/test_users_streams.c $(USERS_WORLD)
tests_unit_api_test_users_streams_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_users_streams_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_begin
tests_unit_api_test_remote_SOURCES = tests/unit/api/test_remote.c $(API_FIXTURE)
tests_unit_api_test_remote_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_remote_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_call_new
tests_unit_api_test_stages_LDADD = $(API_TEST_LIBS)
tests_unit_api_test_websocket_SOURCES = tests/unit/api/test_websocket.c $(API_FIXTURE)
tests_unit_api_test_websocket_LDADD = $(API_TEST_LIBS)
