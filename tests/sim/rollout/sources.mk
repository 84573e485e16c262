# The simulator of rollouts: the real coordinator, in a build that can have planted bugs, and the real etcfs sync.
check_PROGRAMS += tests/sim/rollout/sim
tests_sim_rollout_sim_SOURCES = $(SYNC_SIM_SOURCES) api/rollout/stages.c \
	tests/sim/rollout/coordinator.c tests/sim/rollout/coordinator.h \
	tests/sim/rollout/promises.c tests/sim/rollout/promises.h \
	tests/sim/rollout/story.c \
	tests/sim/rollout/troubles.c tests/sim/rollout/troubles.h
tests_sim_rollout_sim_CPPFLAGS = $(AM_CPPFLAGS) -DPLANT_BUGS
tests_sim_rollout_sim_LDFLAGS = $(SYNC_SIM_LINK)
tests_sim_rollout_sim_LDADD = $(CLI_LIBS)
EXTRA_DIST += tests/sim/rollout/fleet.sh
LONG_TESTS += tests/sim/rollout/fleet.sh
