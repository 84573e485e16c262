/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcfs together: runs a command on a private copy of a directory, and saves its changes in one revision.
 *
 *     exported ── copied ── the command ──> sealed ── compared ── saved
 *                                │             └─────────┴──────────┴─ failed ──> the changes are kept on the disk
 *                                └─ failed ──> the copy ends with this process
 *
 * The node checks the permissions of the user, both when it exports and when it saves.
 */
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/filename.h"
#include "base/limits.h"
#include "base/proto.h"
#include "cli/change/report.h"
#include "cli/common/message.h"
#include "cli/together/together_kept.h"
#include "cli/together/together_room.h"
#include "client/node/client.h"
#include "client/terminal/table.h"

enum {
	TOGETHER_UNPRINTED = 100, /* an exit status: the work is saved, but the output failed */
	TOGETHER_ASK_MS = 10,
	TOGETHER_EVENTS_MS_MAX =
	    30000, /* a directory that changes all the time does not hold the command up for ever */
};

struct together {
	struct invocation invocation; /* names the node of the mount */
	struct arena *arena;
	struct room room;
	struct work work;
	Etcfs__Control__AmendRequest request;
};

/* ---- the directory and its node ---- */

/* NULL: see errno. */
static const char *together_fact(const struct together *together, const char *directory, const char *name)
{
	char value[LIMIT_KEY_BYTES];
	ssize_t size = getxattr(directory, name, value, sizeof value);
	if (size > 0 && !locate_is_on_mount(directory))
		return NULL;
	if (size > 0 && memchr(value, 0, (size_t)size) != NULL)
		errno = EILSEQ;
	else if (size > 0)
		return arena_dup_string(together->arena, bytes_of(value, (size_t)size));
	return NULL;
}

/* The events for a directory that another node has just created or moved would take the copy away from it. */
static void together_wait_for_events(const char *directory)
{
	char is_pending;
	for (int waited_ms = 0; waited_ms < TOGETHER_EVENTS_MS_MAX; waited_ms += TOGETHER_ASK_MS) {
		if (getxattr(directory, "user.etcfs.events_pending", &is_pending, 1) != 1 || is_pending != '1')
			return;
		poll(NULL, 0, TOGETHER_ASK_MS);
	}
}

/* A directory that does not exist cannot be covered. Then the copy is of the nearest one above, and *ret_rest is the
 * path from there. */
static enum cli_exit together_resolve(const char *word, struct arena *arena, const char **ret_real,
                                      const char **ret_rest)
{
	char real[PATH_MAX];
	struct stat facts;
	const char *rest = "", *path = word;
	together_wait_for_events(path); /* meanwhile, the working directory may have no path */
	while (realpath(path, real) == NULL) {
		int error = errno;
		const char *last = basename(arena_format(arena, "%s", path));
		if (error != ENOENT || strcmp(last, ".") == 0 || strcmp(last, "..") == 0 || lstat(path, &facts) == 0)
			return command_fail(EXIT_FAILED, "%s: %s", word, strerror(error));
		rest = arena_format(arena, "%s/%s", last, rest);
		path = dirname(arena_format(arena, "%s", path));
	}
	together_wait_for_events(real);
	if (stat(real, &facts) == 0 && !S_ISDIR(facts.st_mode))
		return command_fail(EXIT_USAGE, "%s is not a directory; specify the directory that contains it", word);
	*ret_real = arena_format(arena, "%s", real);
	*ret_rest = rest;
	return EXIT_OK;
}

static enum cli_exit together_find_directory(struct together *together)
{
	const char *word = together->invocation.arguments[0], *real = NULL, *rest = NULL;
	struct bytes below = BYTES_NONE;
	enum cli_exit status = together_resolve(word, together->arena, &real, &rest);
	if (status != EXIT_OK)
		return status;
	if (strstr(arena_format(together->arena, "%s/%s", real, rest), "/.etcfs/") != NULL)
		return command_fail(EXIT_USAGE, "%s is read-only; specify a directory outside .etcfs", word);
	const char *key = together_fact(together, real, "user.etcfs.key");
	if (key == NULL && (errno == ENODATA || errno == EOPNOTSUPP))
		return command_fail(EXIT_FAILED, "%s is not on an etcfs mount; specify a path such as /etc.d/nginx",
		                    word);
	if (key == NULL)
		return command_fail(EXIT_FAILED, "%s: %s", word, strerror(errno));
	if (rest[0] != '\0' && !filename_key_of_path(rest, together->arena, &below))
		below = BYTES_NONE;
	together->request.path = proto_data(bytes_of_string(key));
	together->request.watched = proto_data(
	    bytes_of_string(arena_format(together->arena, "%s%s", key, arena_dup_string(together->arena, below))));
	return room_find(real, together->arena, &together->room);
}

/* Only the daemon's user can open the control socket. The client port knows the users of its machine, too. */
static enum cli_exit together_find_node(struct together *together)
{
	struct invocation *invocation = &together->invocation;
	const char *directory = together->room.directory;
	if (invocation->endpoint != NULL || invocation->data_directory != NULL || getenv("ETCFS_ENDPOINT") != NULL ||
	    getenv("ETCFS_DATA_DIR") != NULL)
		return EXIT_OK;
	const char *control = together_fact(together, directory, "user.etcfs.control");
	if (control != NULL && invocation->user == NULL && access(control, W_OK) == 0)
		invocation->mount_socket = control;
	else
		invocation->endpoint = together_fact(together, directory, "user.etcfs.endpoint");
	if (invocation->mount_socket != NULL || invocation->endpoint != NULL)
		return EXIT_OK;
	return command_fail(EXIT_NO_CONNECTION,
	                    "cannot connect to the node that serves %s: it has no http:// client URL on the loopback "
	                    "interface; pass --endpoint, or use sudo",
	                    directory);
}

/* ---- the copy ---- */

/* The root of an empty store is no file of an export. */
static enum cli_exit together_add_empty_root(struct together *together)
{
	Etcfs__Control__ApplyFile *root = arena_take(together->arena, sizeof *root);
	if (together->request.path.len != 1)
		return command_fail(EXIT_NOT_FOUND,
		                    "the directory %s does not exist on the selected node; check that --endpoint or "
		                    "--data-dir selects the node that serves this mount",
		                    together->room.directory);
	etcfs__control__apply_file__init(root);
	root->name = proto_data(BYTES_LITERAL("/"));
	root->mode = S_IFDIR | 0755;
	work_add(&together->work, root);
	return EXIT_OK;
}

/* The first answer fixes the revision for all others. A file without a name only has the name of the directory. */
static enum cli_exit together_export(struct together *together)
{
	Etcfs__Control__ExportRequest request = ETCFS__CONTROL__EXPORT_REQUEST__INIT;
	const Etcfs__Control__ExportResponse *page;
	request.path = together->request.path;
	request.conceals = true;
	do {
		enum cli_exit status =
		    client_ask(&together->invocation, "export", &request.base, together->arena, &page);
		if (status != EXIT_OK)
			return status;
		for (size_t at = 0; at < page->n_files; at++)
			if (page->files[at]->name.len != 0)
				work_add(&together->work, page->files[at]);
		request.when = arena_format(together->arena, "%" PRId64, page->revision);
		request.after = page->last;
	} while (page->more);
	together->request.base_revision = page->revision;
	return together->work.original_count != 0 ? EXIT_OK : together_add_empty_root(together);
}

/* A request without changes shows whether the node would take one, before the command has done its work. */
static enum cli_exit together_prepare(struct together *together)
{
	const Etcfs__Control__ApplyResponse *response;
	struct work *work = &together->work;
	*work = (struct work){.arena = together->arena,
	                      .owner = owner_of_process(together->arena),
	                      .directory = together->room.directory};
	enum cli_exit status = together_export(together);
	if (status == EXIT_OK)
		status =
		    client_ask(&together->invocation, "amend", &together->request.base, together->arena, &response);
	if (status == EXIT_OK)
		status = room_enter(&together->room, together->arena);
	work->copy = together->room.path;
	work->owner.is_alone = together->room.has_one_user;
	work->owner.lacks_user_xattrs = together->room.lacks_user_xattrs;
	if (status == EXIT_OK)
		status = work_write(work);
	return status == EXIT_OK ? room_cover_binds(&together->room, together->arena) : status;
}

/* ---- the end ---- */

/* Standard output is the command's, unless the user has asked for the changes. */
static void together_print(const struct together *together, const Etcfs__Control__ApplyResponse *response)
{
	size_t count = response->n_changes;
	if (together->invocation.json || together->invocation.dry_run)
		change_print_applied(&together->invocation, response, together->arena);
	else if (isatty(STDERR_FILENO) && count == 0)
		fprintf(stderr, "etcfs: the command made no changes\n");
	else if (isatty(STDERR_FILENO))
		fprintf(stderr, "etcfs: %zu change%s in revision %" PRId64 "\n", count, count == 1 ? "" : "s",
		        response->revision);
}

static void together_warn(const struct together *together)
{
	const struct work_name *name = work_find_stripped(&together->work);
	if (name != NULL)
		command_fail(EXIT_FAILED,
		             "warning: on kernels older than Linux 6.6, files that the command copies, such as %s, "
		             "lose their user.* attributes; use 'etcfs apply --archive' to preserve the attributes",
		             table_escape(bytes_of_string(name->path), 0, together->arena));
}

/* A user other than root may be unable to list the directory, but has its export. */
static struct change_files together_list_originals(const struct together *together)
{
	const struct work *work = &together->work;
	Etcfs__Control__ApplyFile **files = arena_zero(together->arena, work->original_count, sizeof(void *));
	for (size_t at = 0; at < work->original_count; at++)
		files[at] = (Etcfs__Control__ApplyFile *)work->originals[at].file.real;
	return (struct change_files){files, work->original_count};
}

static enum cli_exit together_send(struct together *together)
{
	Etcfs__Control__AmendRequest *request = &together->request;
	enum cli_exit status = work_request(&together->work, request);
	if (together->invocation.checks[0] == NULL) /* A service's check must also be able to see the old files. */
		room_leave(&together->room);
	struct change change = change_of_amend(&together->invocation, request, together->arena);
	change.present = together_list_originals(together);
	if (status == EXIT_OK)
		status = change_make(&change);
	if (status == EXIT_OK)
		together_print(together, (const Etcfs__Control__ApplyResponse *)change.result.response);
	return status;
}

/* A request needs several times the memory of its files. If there is not so much, only a child ends, and this process
 * still has the copy. Returns an exit status. */
static int together_send_in_child(struct together *together)
{
	int status = 0;
	pid_t child = fork();
	if (child == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		status = (int)together_send(together);
		_exit(status == EXIT_OK && command_flush() != EXIT_OK ? TOGETHER_UNPRINTED : status);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0)
		return command_fail(EXIT_FAILED, "cannot save the changes: %s", strerror(errno));
	if (WIFSIGNALED(status))
		return command_fail(
		    EXIT_FAILED,
		    "saving was interrupted by a signal (%s); run 'etcfs log' to see whether the changes were saved",
		    strsignal(WTERMSIG(status)));
	return WEXITSTATUS(status);
}

static enum cli_exit together_save(struct together *together)
{
	enum cli_exit sealed = room_seal(&together->room), compared = work_compare(&together->work);
	together_warn(together);
	int status = sealed == EXIT_OK && compared == EXIT_OK ? together_send_in_child(together) : EXIT_FAILED;
	if (status != EXIT_OK && status != TOGETHER_UNPRINTED && !together->invocation.dry_run)
		kept_write(&together->work);
	return status == EXIT_OK || status == EXIT_NO_CONNECTION ? (enum cli_exit)status : EXIT_FAILED;
}

static enum cli_exit command_together(const struct invocation *invocation, struct arena *arena)
{
	struct together together = {
	    .invocation = *invocation, .arena = arena, .request = ETCFS__CONTROL__AMEND_REQUEST__INIT};
	if (room_is_around())
		return command_fail(EXIT_USAGE, "'etcfs together' cannot be nested; run %s directly",
		                    invocation->program[0]);
	uint32_t timeout_ms; /* a mistake in it is told first */
	enum cli_exit status = client_timeout(invocation->timeout, &timeout_ms);
	if (status == EXIT_OK)
		status = together_find_directory(&together);
	if (status == EXIT_OK)
		status = together_find_node(&together);
	if (status == EXIT_OK)
		status = message_check(&together.invocation);
	if (status == EXIT_OK)
		status = together_prepare(&together);
	if (status != EXIT_OK)
		return status;
	int ended = room_run(&together.room, invocation->program);
	if (ended == 0)
		return together_save(&together);
	command_fail(EXIT_FAILED, "%s %s, so nothing was changed", invocation->program[0],
	             together.room.signal != 0 ? "was interrupted"
	                                       : arena_format(arena, "exited with status %d", ended));
	room_pass_signal(&together.room);
	return (enum cli_exit)ended;
}

const struct command cmd_together = {
    .name = "together",
    .group = "Many files",
    .summary = "run a command, and save all its changes atomically",
    .usage = "DIR CMD [ARG...]",
    .arguments = {{.type = ARG_LOCAL_DIRECTORY}, {.type = ARG_PROGRAM}},
    .options = {OPT_TIMEOUT, OPT_CHECK, OPT_MESSAGE, OPT_DRY_RUN, OPT_YES},
    .run = command_together,
    .help = "Runs CMD with a private copy of DIR, a directory on the mount, in place of the real one. If CMD\n"
            "succeeds, all its changes are saved in one revision, so other machines never see half of them.\n"
            "For many files, this is also much faster than writing to the mount. If CMD fails, nothing is\n"
            "saved, and etcfs exits with its status. Put the options of etcfs before CMD.\n"
            "\n"
            "While CMD runs, it shares no changes or locks in DIR with other programs, and the rest of the\n"
            "mount is read-only for it. It may create DIR. Choose a small DIR: the copy is held in memory,\n"
            "and one revision is limited to about 16,000 changes and 64 MiB.\n"
            "\n"
            "If someone else changes DIR in the meantime, or saving fails, nothing is saved. Your changes\n"
            "are then kept in $TMPDIR or /tmp, and etcfs tells you how to apply them.\n"
            "\n"
            "Users other than root need user namespaces. They appear to own every file in the copy, but can\n"
            "only save changes that the mount would allow. See PRIVATE COPIES in etcfs(1).\n"
            "\n"
            "Examples\n"
            "  etcfs together /etc.d/nginx tar -xf sites.tar -C /etc.d/nginx\n"
            "  etcfs together /etc.d/app git clone https://git.example/app.git /etc.d/app\n"
            "  etcfs together --check 'nginx -t' . sed -i s/8080/8443/ site.conf\n"
            "  etcfs together --dry-run . git pull\n",
};
