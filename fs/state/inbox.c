/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/inbox.h"

void inbox_wake(struct inbox *inbox)
{
	/* After the thread has ended, nobody would take the letter. */
	if (!atomic_exchange(&inbox->is_woken, true) && mailbox_post(inbox->mailbox, &inbox->wake) != ERR_OK)
		atomic_store(&inbox->is_woken, false);
}
