# The files of mountd/exposed/.
noinst_LIBRARIES += libexposed.a
libexposed_a_SOURCES = \
	mountd/exposed/advice.c mountd/exposed/advice.h \
	mountd/exposed/exposed.c mountd/exposed/exposed.h \
	mountd/exposed/rules.c mountd/exposed/rules.h \
	mountd/exposed/saves.c mountd/exposed/saves.h \
	mountd/exposed/search.c mountd/exposed/search.h
nodist_libexposed_a_SOURCES = mountd/exposed/saves.pb-c.c mountd/exposed/saves.pb-c.h
BUILT_SOURCES += mountd/exposed/saves.pb-c.c mountd/exposed/saves.pb-c.h
EXTRA_DIST += mountd/exposed/saves.proto
mountd/exposed/saves.pb-c.h: mountd/exposed/saves.pb-c.c
mountd/exposed/saves.$(OBJEXT): mountd/exposed/saves.pb-c.h
