/* SPDX-License-Identifier: Apache-2.0 */
/* Messages to the background thread (background.h): a call was interrupted, or there is something to look at.
 * ON_ANY_THREAD */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>

#include "base/mailbox.h"

enum { INBOX_LETTERS_MAX = 65536 /* interrupted calls; the kernel limits the number of its requests */ };

struct inbox {
	struct mailbox *mailbox; /* of interrupted calls, each with a reference, and `wake` */
	struct mailbox_letter wake;
	atomic_bool is_woken; /* `wake` is in the mailbox */
};

/* Locks have changed, or other members have closed files: the thread looks soon. */
void inbox_wake(struct inbox *inbox);
