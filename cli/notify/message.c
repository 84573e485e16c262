/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/message.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "api/control/control.h"
#include "base/log.h"
#include "client/reload/run.h"

#define MESSAGE_SAFE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 .,:/@_+-"

enum { MESSAGE_NAMED_MAX = 3, MESSAGE_SUBJECT_BYTES_MAX = 200 };

static const char *subject_add(const char *subject, const char *label, Notify__Notice *const *notices, size_t count,
                               struct arena *arena)
{
	for (size_t at = 0; at < count && at < MESSAGE_NAMED_MAX; at++) {
		subject = arena_format(arena, "%s%s %s%s%s%s%s", subject, at == 0 ? label : ",", notices[at]->name,
		                       notices[at]->path[0] != '\0' ? " " : "", notices[at]->path,
		                       notices[at]->member[0] != '\0' ? " on " : "", notices[at]->member);
		size_t size = strlen(subject);
		if (notices[at]->member[0] != '\0' && subject[size - 1] == '@') /* PROFILE@ZONE, without a zone */
			subject = arena_format(arena, "%.*s observers", (int)size - 1, subject);
	}
	return count > MESSAGE_NAMED_MAX ? arena_format(arena, "%s and %zu more", subject, count - MESSAGE_NAMED_MAX)
	                                 : subject;
}

/* Commands paste the subject into a mail header, into JSON, or into the command line of ssh. So it has no character
 * that is special in any of these. */
static char *message_subject(const Notify__Message *message, const struct text_extras *extras, struct arena *arena)
{
	const char *text = message->n_problems != 0 ? arena_format(arena, " %s", message->problems[0]->level) : "";
	text = subject_add(text, "", message->problems, message->n_problems, arena);
	text = subject_add(text, text[0] != '\0' ? ", cleared:" : " cleared:", message->cleared, message->n_cleared,
	                   arena);
	if (message->n_problems == 0 && message->n_cleared != 0)
		text = subject_add(text, ", still open:", extras->lasting, extras->lasting_count, arena);
	if (message->n_changes != 0)
		text = arena_format(arena, "%s%s %s %s%s", text, text[0] != '\0' ? "," : "",
		                    message->changes[0]->files[0]->key, message->changes[0]->files[0]->action,
		                    message->n_changes > 1 || message->changes[0]->n_files > 1 ? ", and more" : "");
	else if (message->omits_changes && text[0] == '\0')
		text = " files changed";
	if (extras->greeting != NULL)
		text = arena_format(arena, "%s%s %s", text, text[0] != '\0' ? "," : "", extras->greeting);
	char *subject = arena_format(arena, "etcfs:%.*s", MESSAGE_SUBJECT_BYTES_MAX, text);
	for (char *rest = subject; *(rest += strspn(rest, MESSAGE_SAFE)) != '\0';)
		*rest = '_';
	return subject;
}

/* Runs in the child. The message is a file, so it does not matter whether the command reads all of it. */
static bool message_become_command(const void *argument)
{
	const struct delivery *delivery = argument;
	int file = memfd_create("etcfs-message", MFD_CLOEXEC);
	if (file >= 0 && dup2(file, STDOUT_FILENO) >= 0 && dup2(file, STDIN_FILENO) >= 0) {
		if (delivery->invocation->json)
			control_print_json(stdout, &delivery->message->base, CONTROL_ONE_LINE);
		else if (delivery->is_retry)
			text_print_short(delivery->message, &delivery->extras);
		else
			text_print(delivery->message, &delivery->extras);
		if (fflush(stdout) == 0 && lseek(file, 0, SEEK_SET) == 0 && dup2(STDERR_FILENO, STDOUT_FILENO) >= 0 &&
		    setenv("ETCFS_SUBJECT", delivery->message->subject, 1) == 0)
			execl("/bin/sh", "sh", "-c", delivery->invocation->exec, (char *)NULL);
	}
	command_fail(EXIT_FAILED, "cannot start the command: %s", strerror(errno));
	return false;
}

static void message_wait(const void *argument)
{
	const struct delivery *delivery = argument;
	if (delivery->waiting != NULL)
		delivery->waiting(delivery->argument);
}

bool message_send(const struct delivery *delivery, struct arena *arena)
{
	Notify__Message *message = delivery->message;
	message->subject = message_subject(message, &delivery->extras, arena);
	const struct shell_job job = {
	    .name = "the command", .function = message_become_command, .waiting = message_wait, .argument = delivery};
	const struct shell_result result = shell_run(&job, arena);
	if (result.failure == NULL)
		log_info("notify_sent", "subject=\"%s\"", message->subject);
	else
		log_warn("notify_failed", "subject=\"%s\" reason=\"%s\" output=\"%s\"", message->subject,
		         result.failure, result.output ?: "");
	return result.failure == NULL;
}
