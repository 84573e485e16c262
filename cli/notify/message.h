/* SPDX-License-Identifier: Apache-2.0 */
/* The subject of a notification, and the command that sends it. */
#pragma once

#include "cli/common/command.h"
#include "cli/notify/text.h"

struct delivery {
	const struct invocation *invocation;
	Notify__Message *message;
	struct text_extras extras;
	bool is_retry;                   /* the command may have rejected the last text, so it gets the short form */
	void (*waiting)(void *argument); /* called every few seconds while the command runs; may be NULL */
	void *argument;
};

/* Sets the subject, and runs the command of --exec. Logs the outcome. False: the command has failed. */
[[nodiscard]] bool message_send(const struct delivery *delivery, struct arena *arena);
