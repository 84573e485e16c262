# The files of client/.
noinst_LIBRARIES += libclient.a
libclient_a_SOURCES = \
	client/local/except.c client/local/except.h \
	client/local/known.c client/local/known.h \
	client/local/mounts.c client/local/mounts.h \
	client/local/namespace.c client/local/namespace.h \
	client/local/parts.c client/local/parts.h \
	client/local/preview.c client/local/preview.h \
	client/local/secrets.c client/local/secrets.h \
	client/local/sudoers.c client/local/sudoers.h \
	client/local/suspect.c client/local/suspect.h \
	client/local/synced.c client/local/synced.h \
	client/local/synced_export.c \
	client/local/template.c client/local/template.h \
	client/local/template_facts.c client/local/template_facts.h \
	client/local/template_merge.c \
	client/local/template_mistake.c \
	client/local/template_private.h \
	client/local/unit_name.h \
	client/local/walk.c client/local/walk.h \
	client/local/writer_file.c client/local/writer_file.h \
	client/node/client.c client/node/client.h \
	client/node/endpoint.c client/node/endpoint.h \
	client/node/ids.c client/node/ids.h \
	client/node/kept.c client/node/kept.h \
	client/node/locate.c client/node/locate.h \
	client/node/login.c client/node/login.h \
	client/node/setup_node.c client/node/setup_node.h \
	client/reload/capture.c client/reload/capture.h \
	client/reload/checks.c client/reload/checks.h \
	client/reload/job.c client/reload/job.h \
	client/reload/passed.c client/reload/passed.h \
	client/reload/policy.c client/reload/policy.h \
	client/reload/reload.c client/reload/reload.h \
	client/reload/run.c client/reload/run.h \
	client/reload/sent.c client/reload/sent.h \
	client/reload/services.c client/reload/services.h \
	client/reload/ssh_socket.c client/reload/ssh_socket.h \
	client/reload/unit.c client/reload/unit.h \
	client/reload/workers.c client/reload/workers.h \
	client/terminal/invocation.c client/terminal/invocation.h \
	client/terminal/question.c client/terminal/question.h \
	client/terminal/signals.c client/terminal/signals.h \
	client/terminal/table.c client/terminal/table.h \
	client/terminal/terminal.c client/terminal/terminal.h
CLIENT_LIBS = libclient.a $(BACKUP_LIBS) libobject.a $(TLS_LIBS) $(CONTROL_LIBS) $(HTTP_PARSER_LIBS)

CLIENT_GENERATED = client/reload/passed.pb-c.c client/reload/passed.pb-c.h
nodist_libclient_a_SOURCES = $(CLIENT_GENERATED)
BUILT_SOURCES += $(CLIENT_GENERATED)
EXTRA_DIST += client/reload/passed.proto
client/reload/passed.$(OBJEXT) client/reload/sent.$(OBJEXT): client/reload/passed.pb-c.h
