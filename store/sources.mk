# The files of store/.
noinst_LIBRARIES += libstore.a libstore-raftlog.a

# The Raft log.
libstore_raftlog_a_SOURCES = \
	store/raftlog/raftlog.c store/raftlog/raftlog.h store/raftlog/private.h \
	store/raftlog/cache.c store/raftlog/cache.h \
	store/raftlog/commit.c \
	store/raftlog/deque.c store/raftlog/deque.h \
	store/raftlog/disk.c store/raftlog/disk.h \
	store/raftlog/format.c store/raftlog/format.h \
	store/raftlog/identity.c \
	store/raftlog/index.c store/raftlog/index.h \
	store/raftlog/io.c store/raftlog/io.h \
	store/raftlog/keeper.c \
	store/raftlog/read.c \
	store/raftlog/recover.c \
	store/raftlog/segment.c store/raftlog/segment.h \
	store/raftlog/write.c

# The applied state.
libstore_a_SOURCES = \
	store/accounts.c store/accounts.h \
	store/alarm.c store/alarm.h \
	store/apply.c \
	store/batch.c store/batch.h \
	store/claims.c store/claims.h \
	store/command.c \
	store/compare.c \
	store/content.c store/content.h \
	store/convert.c store/convert.h \
	store/core.h \
	store/database.c store/database.h \
	store/digest.c store/digest.h \
	store/dump.c store/dump_row.c store/dump.h \
	store/edit.c store/edit.h \
	store/erase.c store/erase.h \
	store/find.c \
	store/history.c \
	store/fill.c store/fill.h \
	store/forecast.c \
	store/founding.c store/founding.h \
	store/id.c \
	store/judge.c store/judge.h \
	store/keeper.c store/keeper.h \
	store/kv.h store/users.h \
	store/layout.c store/layout.h \
	store/lease.c store/lease.h \
	store/link.c store/link.h \
	store/list.c \
	store/load.c store/load.h \
	store/member.c store/member.h \
	store/move.c \
	store/place.c store/place.h \
	store/prefix.c \
	store/raise.c store/raise.h \
	store/proof.c store/proof.h \
	store/range.c store/range.h \
	store/row_cache.c store/row_cache.h \
	store/reserve.c store/reserve.h \
	store/roles.c store/roles.h \
	store/room.c store/room.h \
	store/row.c store/row.h \
	store/scan.c store/scan.h \
	store/spans.c store/spans.h \
	store/session.c store/session.h \
	store/snapshot.c \
	store/stats.c \
	store/store.c \
	store/store.h \
	store/sum.c \
	store/sweep.c store/sweep.h \
	store/table.c store/table.h \
	store/tally.c store/tally.h \
	store/thin.c store/thin.h \
	store/top.c \
	store/tree.c store/tree.h \
	store/txn.c store/txn.h \
	store/txn_read.c \
	store/version.c store/version.h \
	store/view.c store/view.h
nodist_libstore_a_SOURCES = store/command.pb-c.c store/command.pb-c.h
BUILT_SOURCES += store/command.pb-c.c store/command.pb-c.h
EXTRA_DIST += store/command.proto
store/command.pb-c.h: store/command.pb-c.c
store/command.$(OBJEXT): store/command.pb-c.h
STORE_RAFTLOG_LIBS = libstore-raftlog.a
STORE_LIBS = libstore.a $(STORE_RAFTLOG_LIBS)
