# Fuzz targets for all code that reads foreign data. `make check-exhaustive` runs a few thousand inputs of each.
# `make fuzz` runs longer, with libFuzzer and sanitizers.
FUZZ_TARGETS = \
	tests/fuzz/fuzz_accounts \
	tests/fuzz/fuzz_backup \
	tests/fuzz/fuzz_census \
	tests/fuzz/fuzz_certificate \
	tests/fuzz/fuzz_disk \
	tests/fuzz/fuzz_feed \
	tests/fuzz/fuzz_json \
	tests/fuzz/fuzz_ledger \
	tests/fuzz/fuzz_mirror \
	tests/fuzz/fuzz_node \
	tests/fuzz/fuzz_port \
	tests/fuzz/fuzz_rpc \
	tests/fuzz/fuzz_snapshot \
	tests/fuzz/fuzz_template \
	tests/fuzz/fuzz_text \
	tests/fuzz/fuzz_token \
	tests/fuzz/fuzz_wire
check_PROGRAMS += $(FUZZ_TARGETS)
EXHAUSTIVE_TESTS += $(FUZZ_TARGETS)

# libFuzzer has its own main program, so `make fuzz` leaves this one out.
FUZZ_MAIN = libfuzzmain.a
FUZZ_ENGINE =
check_LIBRARIES += libfuzzmain.a
libfuzzmain_a_SOURCES = tests/fuzz/driver.c tests/fuzz/fuzz.h
FUZZ_LINK = $(AM_LDFLAGS) $(FUZZ_ENGINE)

FUZZ_ROWS = tests/fuzz/fuzz.h tests/fuzz/rows.c tests/fuzz/rows.h
FUZZ_SERVED = tests/fuzz/fuzz.h tests/fuzz/served.c tests/fuzz/served.h
tests_fuzz_fuzz_accounts_SOURCES = tests/fuzz/fuzz_accounts.c $(FUZZ_ROWS)
tests_fuzz_fuzz_accounts_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_accounts_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_backup_SOURCES = tests/fuzz/fuzz_backup.c $(FUZZ_ROWS)
tests_fuzz_fuzz_backup_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_backup_LDADD = $(FUZZ_MAIN) $(BACKUP_ARCHIVE_LIBS)
tests_fuzz_fuzz_census_SOURCES = tests/fuzz/fuzz_census.c $(FUZZ_ROWS)
tests_fuzz_fuzz_census_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_census_LDADD = $(FUZZ_MAIN) libreplica-census.a libbase.a $(PROTOBUF_C_LIBS)
tests_fuzz_fuzz_certificate_SOURCES = tests/fuzz/fuzz_certificate.c tests/fuzz/fuzz.h
tests_fuzz_fuzz_certificate_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_certificate_LDADD = $(FUZZ_MAIN) libtls.a libbase.a $(OPENSSL_LIBS)
tests_fuzz_fuzz_disk_SOURCES = tests/fuzz/fuzz_disk.c $(FUZZ_ROWS)
tests_fuzz_fuzz_disk_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_disk_LDADD = $(FUZZ_MAIN) $(FS_LIBS) $(STORE_LIBS) libbase.a $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
tests_fuzz_fuzz_feed_SOURCES = tests/fuzz/fuzz_feed.c tests/fuzz/fuzz.h $(FEED_MODEL)
tests_fuzz_fuzz_feed_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_feed_LDADD = $(FUZZ_MAIN) $(REPLICA_FEED_LIBS)
tests_fuzz_fuzz_json_SOURCES = tests/fuzz/fuzz_json.c tests/fuzz/fuzz.h
tests_fuzz_fuzz_json_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_json_LDADD = $(FUZZ_MAIN) $(API_JSON_LIBS) libbase.a $(JANSSON_LIBS) $(OPENSSL_LIBS) $(PROTOBUF_C_LIBS)
tests_fuzz_fuzz_ledger_SOURCES = tests/fuzz/fuzz_ledger.c $(FUZZ_ROWS)
tests_fuzz_fuzz_ledger_CPPFLAGS = $(AM_CPPFLAGS) $(FUSE3_CFLAGS)
tests_fuzz_fuzz_ledger_LDFLAGS = $(FUZZ_LINK) \
	-Wl,--wrap=follow_subscribe,--wrap=replica_add_status,--wrap=replica_add_metrics,--wrap=replica_set_cache
tests_fuzz_fuzz_ledger_LDADD = $(FUZZ_MAIN) $(FS_LIBS) $(FS_TEST_GROUND)
tests_fuzz_fuzz_mirror_SOURCES = tests/fuzz/fuzz_mirror.c $(FUZZ_ROWS)
tests_fuzz_fuzz_mirror_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_mirror_LDADD = $(FUZZ_MAIN) libreplica.a $(REPLICA_MIRROR_LIBS)
tests_fuzz_fuzz_node_SOURCES = tests/fuzz/fuzz_node.c $(FUZZ_ROWS)
tests_fuzz_fuzz_node_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_node_LDADD = $(FUZZ_MAIN) $(REPLICA_ALL) libraft.a $(STORE_LIBS) libtls.a libbase.a \
	$(NNG_LIBS) $(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
tests_fuzz_fuzz_port_SOURCES = tests/fuzz/fuzz_port.c $(FUZZ_SERVED)
tests_fuzz_fuzz_port_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_port_LDADD = $(FUZZ_MAIN) $(API_TEST_LIBS)
tests_fuzz_fuzz_rpc_SOURCES = tests/fuzz/fuzz_rpc.c $(FUZZ_SERVED)
tests_fuzz_fuzz_rpc_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_rpc_LDADD = $(FUZZ_MAIN) $(API_TEST_LIBS)
tests_fuzz_fuzz_snapshot_SOURCES = tests/fuzz/fuzz_snapshot.c tests/fuzz/fuzz.h \
	tests/unit/store/backup/etcd/small.c tests/unit/store/backup/etcd/small.h
tests_fuzz_fuzz_snapshot_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_snapshot_LDADD = $(FUZZ_MAIN) $(BACKUP_ETCD_LIBS)
tests_fuzz_fuzz_template_SOURCES = tests/fuzz/fuzz_template.c $(FUZZ_ROWS)
tests_fuzz_fuzz_template_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_template_LDADD = $(FUZZ_MAIN) $(CLIENT_LIBS)
tests_fuzz_fuzz_text_SOURCES = tests/fuzz/fuzz_text.c $(FUZZ_ROWS)
tests_fuzz_fuzz_text_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_text_LDADD = $(FUZZ_MAIN) $(CLI_LIBS)
tests_fuzz_fuzz_token_SOURCES = tests/fuzz/fuzz_token.c $(FUZZ_ROWS)
tests_fuzz_fuzz_token_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_token_LDADD = $(FUZZ_MAIN) $(API_RPC_LIBS) libbase.a $(JANSSON_LIBS) $(PROTOBUF_C_LIBS)
tests_fuzz_fuzz_wire_SOURCES = tests/fuzz/fuzz_wire.c $(FUZZ_ROWS)
tests_fuzz_fuzz_wire_LDFLAGS = $(FUZZ_LINK)
tests_fuzz_fuzz_wire_LDADD = $(FUZZ_MAIN) $(FS_LIBS) $(REPLICA_ALL) libraft.a $(STORE_LIBS) libbase.a \
	$(NNG_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)

# Hostile requests of an ordinary user, with the real permissions. It has its own main program.
check_PROGRAMS += tests/fuzz/test_amend
EXHAUSTIVE_TESTS += tests/fuzz/test_amend
tests_fuzz_test_amend_SOURCES = tests/fuzz/test_amend.c $(API_FIXTURE)
tests_fuzz_test_amend_LDADD = $(API_TEST_LIBS)
tests_fuzz_test_amend_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rpc_call_new

# Runs each target for FUZZ_SECONDS, with clang's libFuzzer and sanitizers (clang-22, libclang-rt-22-dev). Findings
# are in fuzz/findings, and the corpus is in fuzz/corpus.
FUZZ_SECONDS = 600
.PHONY: fuzz
fuzz: $(FUZZ_TARGETS)
	$(SHELL) $(srcdir)/tests/fuzz/fuzz.sh '$(abs_top_srcdir)' '$(FUZZ_SECONDS)' $(FUZZ_TARGETS)
EXTRA_DIST += tests/fuzz/fuzz.sh
