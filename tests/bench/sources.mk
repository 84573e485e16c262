# Benchmarks with etcd and the local filesystem. They are not part of check, but a long test uses the load.
check_PROGRAMS += tests/bench/load tests/bench/rpcload
tests_bench_load_SOURCES = tests/bench/load.c tests/bench/putter.c tests/bench/putter.h
tests_bench_load_LDADD = $(CONTROL_LIBS)
# The messages are those of the daemon's API. The connections are rpcload's own code.
tests_bench_rpcload_SOURCES = \
	tests/bench/channel.c tests/bench/channel.h \
	tests/bench/rpcload.c tests/bench/rpcload.h \
	tests/bench/rpcload_kinds.c \
	tests/bench/rpcload_watch.c
tests_bench_rpcload_LDADD = $(API_PROTO_LIBS) libbase.a $(NGHTTP2_LIBS) $(PROTOBUF_C_LIBS)
EXTRA_PROGRAMS += tests/bench/floor
tests_bench_floor_CPPFLAGS = $(AM_CPPFLAGS) $(FUSE3_CFLAGS)
tests_bench_floor_LDADD = libbase.a $(FUSE3_LIBS)
EXTRA_DIST += \
	tests/bench/bench.py \
	tests/bench/bench_api.py \
	tests/bench/bench_backup.py \
	tests/bench/bench_breadth.py \
	tests/bench/bench_cold.py \
	tests/bench/bench_directories.py \
	tests/bench/bench_files.py \
	tests/bench/bench_gluster.py \
	tests/bench/bench_history.py \
	tests/bench/bench_limits.py \
	tests/bench/bench_memory.py \
	tests/bench/bench_observers.py \
	tests/bench/bench_past.py \
	tests/bench/bench_pauses.py \
	tests/bench/bench_quorum.py \
	tests/bench/bench_record.py \
	tests/bench/bench_short.py \
	tests/bench/bench_stages.py \
	tests/bench/bench_sync.py \
	tests/bench/bench_tls.py \
	tests/bench/etcd.py \
	tests/bench/events.py \
	tests/bench/figures.py \
	tests/bench/gluster.py \
	tests/bench/machine.py \
	tests/bench/sides.py

# BENCH: the arguments of bench.py.
.PHONY: bench
bench: all tests/bench/load$(EXEEXT) tests/bench/rpcload$(EXEEXT) tests/feed/crowd$(EXEEXT) \
		tests/bench/floor$(EXEEXT) tests/mount/faulty$(EXEEXT) tests/support/watch$(EXEEXT)
	$(AM_TESTS_ENVIRONMENT) $(PYTHON) $(srcdir)/tests/bench/bench.py $(BENCH)

# For use by hand: only the Raft log.
EXTRA_PROGRAMS += tests/bench/bench_raftlog
tests_bench_bench_raftlog_LDADD = $(STORE_RAFTLOG_LIBS) libbase.a
# For use by hand: only the store.
EXTRA_PROGRAMS += tests/bench/bench_apply
tests_bench_bench_apply_LDADD = libstore.a libbase.a $(ROCKSDB_LIBS) $(PROTOBUF_C_LIBS)
