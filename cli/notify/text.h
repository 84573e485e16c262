/* SPDX-License-Identifier: Apache-2.0 */
/* The text of a notification, in a form that mail servers and chat services accept. */
#pragma once

#include "cli/notify/notify.pb-c.h"

/* What a message says besides the fields of its JSON form. */
struct text_extras {
	const char *greeting;     /* may be NULL */
	Notify__Notice **lasting; /* problems that were reported earlier */
	size_t lasting_count;
};

/* Both print to standard output. */
void text_print(const Notify__Message *message, const struct text_extras *extras);
/* Plain ASCII without diffs. Together with the subject, it has less than 1,900 bytes. */
void text_print_short(const Notify__Message *message, const struct text_extras *extras);
