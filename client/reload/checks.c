/* SPDX-License-Identifier: Apache-2.0 */
#include "client/reload/checks.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client/local/known.h"

#if defined(SYS_chown32)
#define CHECKS_CHOWN SYS_chown32
#elif defined(SYS_chown)
#define CHECKS_CHOWN SYS_chown
#else
#define CHECKS_CHOWN SYS_fchownat
#endif

/* `nginx -t` gives its temporary and cache directories to the user that the new files name, which locks the running
 * workers out of them. The directories can be anywhere, so the command runs with a chown(2) that succeeds and does
 * nothing. Only a process without CAP_SYS_ADMIN sets no_new_privs, because that also stops SELinux transitions. */
static bool checks_exec_without_chown(const void *command)
{
	struct sock_filter steps[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CHECKS_CHOWN, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	const struct sock_fprog filter = {sizeof steps / sizeof *steps, steps};
	if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0)
		prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter);
	execl("/bin/sh", "sh", "-c", command, (char *)NULL);
	perror("etcfs: /bin/sh");
	return false;
}

/* A --check that is the same as the check of a known service gets the same protection. */
static void checks_run_command(struct shell_job job, struct shell_result *result, struct arena *arena)
{
	if (known_check_chowns(job.command)) {
		job.function = checks_exec_without_chown;
		job.argument = job.command;
		job.command = NULL;
	}
	shell_run_next(&job, result, arena);
}

static void checks_run_known(const struct known_match *match, struct shell_job job, struct shell_result *result,
                             struct arena *arena)
{
	const struct known_service *service = match->service;
	if (match->check != NULL) {
		job.name = arena_format(arena, service->is_mandatory ? "the check %s" : "the check '%s'", match->check);
		job.command = service->script ?: match->check;
		checks_run_command(job, result, arena);
	}
	job.name = "the check of owners and modes";
	job.command = NULL;
	job.function = service->check_permissions;
	if (job.function != NULL)
		shell_run_next(&job, result, arena);
}

unsigned checks_count(const struct synced *synced)
{
	AUTO_ARENA struct arena arena = {0};
	const struct known_matches matches = known_match(synced, NULL, 0, &arena);
	unsigned count = (unsigned)synced->checks.count + known_may_gain_check(synced);
	for (const struct known_match *match = matches.all; match < matches.all + matches.count; match++)
		count += (match->check != NULL) + (match->service->check_permissions != NULL);
	return count;
}

/* The check of permissions looks only at the files of its own path. */
static const char *checks_describe(const struct synced *synced, const struct preview *previews, size_t count,
                                   struct arena *arena)
{
	const struct known_matches matches = known_match(synced, previews, count, arena);
	const char *text = "";
	for (const struct known_match *match = matches.all; match < matches.all + matches.count; match++)
		text = arena_format(arena, "%s%s %s\n", text, match->check ?: "",
		                    match->service->check_permissions != NULL ? synced->path : "");
	for (size_t at = 0; at < synced->checks.count; at++)
		text = arena_format(arena, "%s%s\n", text, synced->checks.words[at]);
	return text;
}

bool checks_equal(const struct synced *left, const struct synced *right, const struct preview *previews, size_t count)
{
	AUTO_ARENA struct arena arena = {0};
	return strcmp(checks_describe(left, previews, count, &arena),
	              checks_describe(right, previews, count, &arena)) == 0;
}

struct shell_result checks_run_with_all(const struct synced *synced, const struct preview *previews, size_t count,
                                        struct arena *arena)
{
	struct shell_result result = {0};
	struct shell_job job = {.argument = synced, .previews = previews, .preview_count = count};
	const struct known_matches matches = known_match(synced, previews, count, arena);
	for (size_t at = 0; at < matches.count; at++)
		checks_run_known(&matches.all[at], job, &result, arena);
	for (size_t at = 0; at < synced->checks.count; at++) {
		job.command = synced->checks.words[at];
		job.name = arena_format(arena, "the check '%s'", job.command);
		checks_run_command(job, &result, arena);
	}
	return result;
}

struct shell_result checks_run(const struct synced *synced, const struct preview *preview, struct arena *arena)
{
	if (preview == NULL)
		return checks_run_with_all(synced, NULL, 0, arena);
	struct preview whole = *preview;
	whole.tree = synced->path;
	return checks_run_with_all(synced, &whole, 1, arena);
}
