# The files of tree/.
noinst_LIBRARIES += libtree.a
libtree_a_SOURCES = \
	tree/amend.c \
	tree/apply.c \
	tree/match.c tree/match.h \
	tree/permit.c tree/permit.h \
	tree/plan.c \
	tree/read.c \
	tree/restore.c \
	tree/sight.c \
	tree/single.c \
	tree/tree.h
TREE_LIBS = libtree.a libobject.a
