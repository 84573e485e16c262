/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/notify/message.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "api/control/control.h"
#include "base/log.h"
#include "base/visible.h"
#include "client/local/shell.h"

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
static char *message_subject(const Notify__Message *message, struct arena *arena)
{
	const char *text = message->n_problems != 0 ? arena_format(arena, " %s", message->problems[0]->level) : "";
	text = subject_add(text, "", message->problems, message->n_problems, arena);
	text = subject_add(text, text[0] != '\0' ? ", cleared:" : " cleared:", message->cleared, message->n_cleared,
	                   arena);
	if (message->n_changes != 0)
		text = arena_format(arena, "%s%s %s %s%s", text, text[0] != '\0' ? "," : "",
		                    message->changes[0]->files[0]->key, message->changes[0]->files[0]->action,
		                    message->n_changes > 1 || message->changes[0]->n_files > 1 ? ", and more" : "");
	char *subject = arena_format(arena, "etcfs:%.*s", MESSAGE_SUBJECT_BYTES_MAX, text);
	for (char *rest = subject; *(rest += strspn(rest, MESSAGE_SAFE)) != '\0';)
		*rest = '_';
	return subject;
}

/* mail(1) takes a line that begins with a tilde for a command, and sendmail ends at a line with only a dot. So no line
 * begins with the text of a user. */
static void message_print_lines(const char *prefix, const char *text)
{
	for (size_t size; text[0] != '\0'; text += size + (text[size] != '\0')) {
		size = strcspn(text, "\n");
		printf("%s%.*s\n", prefix, (int)size, text);
	}
}

static void message_print_change(const Notify__Change *change)
{
	printf("\nRevision %" PRId64 " at %.19sZ%s%s%s%s\n", change->revision, change->time,
	       change->author[0] != '\0' ? " by " : "", change->author, change->node[0] != '\0' ? " on " : "",
	       change->node);
	message_print_lines("  | ", change->message);
	for (size_t at = 0; at < change->n_files; at++) {
		const Notify__File *file = change->files[at];
		printf("  %s %s%s%s\n", file->action, file->key, file->note[0] != '\0' ? ": " : "", file->note);
		message_print_lines("    ", file->diff);
	}
	if (change->omits_files)
		puts("  and further files, which 'etcfs log' shows");
}

static void message_print(const Notify__Message *message)
{
	AUTO_ARENA struct arena arena = {0};
	printf("This is etcfs on %s.\n", message->node);
	for (size_t at = 0; at < message->n_problems; at++) {
		const Notify__Notice *notice = message->problems[at];
		printf("\n%s %s: %s\n", notice->level, notice->name, notice->text);
		for (size_t line = 0; line < notice->n_details; line++)
			printf("  %s\n", notice->details[line]);
		if (notice->since[0] != '\0')
			printf("  First seen at %s.%s\n", visible_string(notice->since, &arena),
			       notice->is_over ? " It is over now." : "");
		printf("  What to do: %s\n", notice->remedy);
	}
	for (size_t at = 0; at < message->n_cleared; at++) /* these may come from another machine's notifier */
		printf("\nCLEARED %s, which was: %s\n", visible_string(message->cleared[at]->name, &arena),
		       visible_string(message->cleared[at]->text, &arena));
	for (size_t at = 0; at < message->n_changes; at++)
		message_print_change(message->changes[at]);
	if (message->omits_changes)
		puts("\nThere were further changes, which 'etcfs log' shows.");
}

/* Runs in the child. The message is a file, so it does not matter whether the command reads all of it. */
static bool message_become_command(const void *argument)
{
	const struct delivery *delivery = argument;
	int file = memfd_create("etcfs-message", MFD_CLOEXEC);
	if (file >= 0 && dup2(file, STDOUT_FILENO) >= 0 && dup2(file, STDIN_FILENO) >= 0) {
		if (delivery->invocation->json)
			control_print_json(stdout, &delivery->message->base, CONTROL_ONE_LINE);
		else
			message_print(delivery->message);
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
	message->subject = message_subject(message, arena);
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
