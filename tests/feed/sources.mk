# The tests of replica/feed/, from its pure parts to real daemons.
FEED_MODEL = tests/support/feed_model.c tests/support/feed_model.h

check_PROGRAMS += tests/unit/replica/feed/test_publisher tests/feed/test_sockets tests/sim/feed
QUICK_TESTS += tests/unit/replica/feed/test_publisher
EXHAUSTIVE_TESTS += tests/feed/test_sockets
tests_unit_replica_feed_test_publisher_SOURCES = tests/unit/replica/feed/test_publisher.c $(FEED_MODEL)
tests_unit_replica_feed_test_publisher_LDADD = $(REPLICA_FEED_LIBS) $(UNIT_LIBS)
tests_feed_test_sockets_SOURCES = tests/feed/test_sockets.c $(FEED_MODEL)
tests_feed_test_sockets_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=tls_is_past
tests_feed_test_sockets_LDADD = $(REPLICA_FEED_LIBS) $(UNIT_LIBS)

# The simulator has its own build of the pure parts, in which it can plant faults.
tests_sim_feed_SOURCES = tests/sim/feed.c $(FEED_MODEL) $(FEED_PURE_SOURCES) \
	tests/sim/events.c tests/sim/events.h \
	tests/sim/feed_checker.c tests/sim/feed_checker.h \
	tests/sim/feed_site.c tests/sim/feed_site.h
tests_sim_feed_CPPFLAGS = $(AM_CPPFLAGS) -DPLANT_BUGS
tests_sim_feed_LDADD = $(REPLICA_FEED_LIBS)
$(tests_sim_feed_OBJECTS): replica/feed/feed.pb-c.h

check_PROGRAMS += tests/feed/crowd
tests_feed_crowd_LDADD = libreplica-mirror.a $(REPLICA_FEED_LIBS)
$(tests_feed_crowd_OBJECTS): replica/mirror/piece.pb-c.h

# The crowd takes all processors, and its test needs the default election timeout.
TESTS += tests/mount/failures/test_observers.py
LONG_TESTS += tests/feed/test_crowd.py tests/mount/failures/test_observers_long.py tests/sim/feed-long.sh
EXTRA_DIST += tests/feed/test_crowd.py tests/lib/crowd.py tests/mount/failures/test_observers.py \
	tests/mount/failures/test_observers_long.py tests/sim/feed-long.sh
