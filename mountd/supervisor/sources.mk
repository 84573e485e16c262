# The files of mountd/supervisor/.
noinst_LIBRARIES += libsupervisor.a
libsupervisor_a_SOURCES = \
	mountd/supervisor/inbox.c mountd/supervisor/inbox.h \
	mountd/supervisor/inherited.c mountd/supervisor/inherited.h \
	mountd/supervisor/liveness.c mountd/supervisor/liveness.h \
	mountd/supervisor/oom.c mountd/supervisor/oom.h \
	mountd/supervisor/record.c mountd/supervisor/record.h \
	mountd/supervisor/supervised.c mountd/supervisor/supervised.h \
	mountd/supervisor/supervision.c mountd/supervisor/supervision.h \
	mountd/supervisor/supervisor.c mountd/supervisor/supervisor.h \
	mountd/supervisor/unit.c mountd/supervisor/unit.h
nodist_libsupervisor_a_SOURCES = mountd/supervisor/record.pb-c.c mountd/supervisor/record.pb-c.h
BUILT_SOURCES += $(nodist_libsupervisor_a_SOURCES)
EXTRA_DIST += mountd/supervisor/record.proto
mountd/supervisor/record.pb-c.h: mountd/supervisor/record.pb-c.c
mountd/supervisor/record.$(OBJEXT) mountd/supervisor/supervised.$(OBJEXT) mountd/supervisor/supervisor.$(OBJEXT): \
	mountd/supervisor/record.pb-c.h
