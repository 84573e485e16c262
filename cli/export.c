/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs export: writes a tree of the cluster to a local directory, as it was at one revision. */
#include <inttypes.h>
#include <sys/stat.h>

#include "base/proto.h"
#include "cli/client.h"
#include "cli/moment.h"
#include "cli/progress.h"
#include "cli/tree_client.h"
#include "cli/writer.h"

struct export
{
	const struct invocation *invocation;
	struct writer *writer; /* opened with the first file, so that a wrong path changes nothing */
	struct progress progress;
	int64_t revision;
	uint64_t files, bytes, too_old;
};

static enum cli_exit export_write(struct export *export, const Etcfs__Control__ExportResponse *page)
{
	const struct writer_options options = {.replaces = export->invocation->force};
	enum cli_exit status = EXIT_OK;
	if (export->writer == NULL && page->n_files != 0)
		status = writer_open(export->invocation->arguments[1], &options, &export->writer);
	for (size_t at = 0; at < page->n_files && status == EXIT_OK; at++) {
		status = writer_add(export->writer, page->files[at]);
		if (status != EXIT_OK)
			break;
		export->files += !S_ISDIR(page->files[at]->mode);
		export->bytes += S_ISREG(page->files[at]->mode) ? page->files[at]->value.len : 0;
		progress_show(&export->progress,
		              &(struct progress_step){.files = export->files, .bytes = export->bytes});
	}
	return status;
}

/* The first answer fixes the revision for all others. */
static enum cli_exit export_all(struct export *export, const char *when)
{
	AUTO_ARENA struct arena next, page_arena;
	arena_init(&next);
	arena_init(&page_arena);
	const Etcfs__Control__ExportResponse *page;
	Etcfs__Control__ExportRequest request = ETCFS__CONTROL__EXPORT_REQUEST__INIT;
	enum cli_exit status;
	request.path = proto_data(bytes_of_string(export->invocation->arguments[0]));
	request.when = (char *)when;
	request.skips_too_old = true;
	do {
		arena_reset(&page_arena);
		status = client_ask(export->invocation, "export", &request.base, &page_arena, &page);
		if (status == EXIT_OK)
			status = export_write(export, page);
		if (status != EXIT_OK)
			break;
		for (size_t at = 0; at < page->n_too_old; at++)
			tree_say_too_old(proto_bytes(page->too_old[at]), &page_arena);
		export->too_old += page->n_too_old;
		arena_reset(&next);
		export->revision = page->revision;
		request.when = arena_format(&next, "%" PRId64, page->revision);
		request.after = proto_data(arena_dup(&next, proto_bytes(page->last)));
	} while (page->more);
	return status;
}

static void export_print(const struct export *export, struct arena *arena)
{
	if (export->invocation->json)
		printf("{\"revision\":\"%" PRId64 "\",\"files\":\"%" PRIu64 "\",\"bytes\":\"%" PRIu64 "\"}\n",
		       export->revision, export->files, export->bytes);
	else
		printf("%s, as of revision %" PRId64 "\n", progress_files(export->files, export->bytes, arena),
		       export->revision);
}

enum cli_exit command_export(const struct invocation *invocation, struct arena *arena)
{
	struct export export = {.invocation = invocation};
	struct moment moment = {.when = ""};
	enum cli_exit status = invocation->at != NULL ? moment_read(invocation->at, arena, &moment) : EXIT_OK;
	progress_begin(&export.progress, "exporting");
	if (status == EXIT_OK)
		status = export_all(&export, moment.when);
	if (status == EXIT_OK && export.writer == NULL && export.too_old != 0)
		status = EXIT_FAILED;
	if (status == EXIT_OK && export.writer == NULL)
		status =
		    command_fail(EXIT_NOT_FOUND, "there is no %s%s%s", invocation->arguments[0],
		                 invocation->at != NULL ? " at " : "", invocation->at != NULL ? invocation->at : "");
	if (status != EXIT_OK && export.files != 0)
		command_fail(status, "%s has only a part of the files: repeat the command with --force",
		             invocation->arguments[1]);
	if (status == EXIT_OK)
		status = writer_finish(export.writer);
	progress_end();
	writer_free(export.writer);
	if (status == EXIT_OK)
		export_print(&export, arena);
	if (status == EXIT_OK && export.too_old != 0)
		status = command_fail(EXIT_FAILED,
		                      "%s lacks the files that are too old (%" PRIu64 "); a backup may have them",
		                      invocation->arguments[1], export.too_old);
	return status;
}
