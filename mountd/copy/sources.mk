# The files of mountd/copy/.
noinst_LIBRARIES += libcopy.a
libcopy_a_SOURCES = \
	mountd/copy/attributes.c mountd/copy/attributes.h \
	mountd/copy/copy.c mountd/copy/copy.h \
	mountd/copy/flush.c mountd/copy/flush.h \
	mountd/copy/follower.c mountd/copy/follower.h \
	mountd/copy/inode.c mountd/copy/inode.h \
	mountd/copy/keys.c mountd/copy/keys.h \
	mountd/copy/reserve.c mountd/copy/reserve.h \
	mountd/copy/selection.c mountd/copy/selection.h \
	mountd/copy/show.c \
	mountd/copy/target.c mountd/copy/target.h \
	mountd/copy/trouble.c mountd/copy/trouble.h \
	mountd/copy/update.c mountd/copy/update.h
