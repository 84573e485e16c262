# The files of object/.
noinst_LIBRARIES += libobject.a
libobject_a_SOURCES = \
	object/access.c object/access.h \
	object/acl.c object/acl.h \
	object/attr.c object/attr.h \
	object/law.c object/law.h \
	object/lock_record.c object/lock_record.h \
	object/lock_set.c object/lock_set.h \
	object/note.c object/note.h \
	object/object.c object/object.h \
	object/plan.c object/plan.h \
	object/plan_change.c \
	object/plan_make.c \
	object/plan_remove.c \
	object/plan_rename.c \
	object/root.c object/root.h \
	object/top.c object/top.h \
	object/verdict.c object/verdict.h \
	object/xattr.c object/xattr.h
