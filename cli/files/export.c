/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs export: writes a tree of the cluster to a local directory, as it was at one revision. */
#include <inttypes.h>
#include <string.h>

#include "base/proto.h"
#include "cli/common/moment.h"
#include "cli/common/tree_client.h"
#include "cli/local/extraction.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

static void export_say_denied(struct extraction *export, struct bytes name, struct arena *arena)
{
	const char *path = export->invocation->arguments[0];
	bool is_top = name.size == 0 || bytes_equal(name, BYTES_LITERAL("/"));
	command_fail(EXIT_FAILED, "%s%s%s: permission denied; run the command as root", path,
	             is_top || path[strlen(path) - 1] == '/' ? "" : "/", is_top ? "" : table_escape(name, 0, arena));
	export->unread++;
}

static enum cli_exit export_write(struct extraction *export, const Etcfs__Control__ExportResponse *page,
                                  struct arena *arena)
{
	enum cli_exit status = EXIT_OK;
	for (size_t at = 0; at < page->n_files && status == EXIT_OK; at++)
		if (page->files[at]->leave)
			export_say_denied(export, proto_bytes(page->files[at]->name), arena);
		else
			status = extraction_add(export, page->files[at]);
	for (size_t at = 0; at < page->n_too_old; at++)
		tree_say_too_old(proto_bytes(page->too_old[at]), arena);
	export->unread += page->n_too_old;
	return status;
}

/* The first answer fixes the revision for all others. */
static enum cli_exit export_all(struct extraction *export, const char *when)
{
	AUTO_ARENA struct arena next, page_arena;
	arena_init(&next);
	arena_init(&page_arena);
	const Etcfs__Control__ExportResponse *page;
	Etcfs__Control__ExportRequest request = ETCFS__CONTROL__EXPORT_REQUEST__INIT;
	enum cli_exit status;
	request.path = proto_data(bytes_of_string(export->invocation->arguments[0]));
	request.when = (char *)when;
	request.skips_too_old = request.conceals = true;
	do {
		arena_reset(&page_arena);
		status = client_ask(export->invocation, "export", &request.base, &page_arena, &page);
		if (status == EXIT_OK)
			status = export_write(export, page, &page_arena);
		if (status != EXIT_OK)
			break;
		arena_reset(&next);
		export->revision = page->revision;
		request.when = arena_format(&next, "%" PRId64, page->revision);
		request.after = proto_data(arena_dup(&next, proto_bytes(page->last)));
	} while (page->more);
	return status;
}

static enum cli_exit command_export(const struct invocation *invocation, struct arena *arena)
{
	struct extraction export = {.invocation = invocation, .target = invocation->arguments[1]};
	struct moment moment = {.when = ""};
	enum cli_exit status = moment_read_at(invocation, arena, &moment);
	progress_begin(&export.progress, "exporting");
	if (status == EXIT_OK)
		status = export_all(&export, moment.when);
	if (status == EXIT_OK && extraction_is_empty(&export))
		status =
		    command_fail(EXIT_NOT_FOUND, "%s: no such file or directory%s%s", invocation->arguments[0],
		                 invocation->at != NULL ? " at " : "", invocation->at != NULL ? invocation->at : "");
	return extraction_end(&export, status, arena_format(arena, ", as of revision %" PRId64, export.revision));
}

const struct command cmd_export = {
    .name = "export",
    .group = "Many files",
    .summary = "copy files from the cluster to a local directory",
    .usage = "PATH DIR",
    .arguments = {{.type = ARG_PATH_TO_READ}, {.type = ARG_LOCAL_DIRECTORY}},
    .options = {OPT_TIMEOUT, OPT_LOCAL, OPT_AT, OPT_FORCE_REPLACE},
    .run = command_export,
    .help = "Copies a file or directory out of the cluster, preserving everything that cp -a does. The copy\n"
            "is consistent: all files come from the latest revision, or from the one chosen with --at. DIR\n"
            "must be new or empty unless you pass --force, which replaces each existing file atomically and\n"
            "leaves unrelated files alone. See COPYING TREES in etcfs(1).\n"
            "\n"
            "Examples\n"
            "  etcfs export /nginx /tmp/nginx\n"
            "  etcfs export --at yesterday /nginx /tmp/nginx-of-yesterday\n",
};
