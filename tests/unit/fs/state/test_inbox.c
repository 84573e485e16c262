/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/state/inbox.h"

#include "tests/unit/unit.h"

static void a_thread_is_woken_once(void **state)
{
	struct inbox inbox;
	inbox = (struct inbox){.mailbox = mailbox_new(INBOX_LETTERS_MAX)};
	inbox_wake(&inbox);
	inbox_wake(&inbox);
	const struct mailbox_letter *letter = mailbox_drain(inbox.mailbox, 0);
	assert_ptr_equal(letter, &inbox.wake);
	assert_null(letter->next);
	mailbox_free(inbox.mailbox);
}

/* Other members still report the files that they have closed while this one stops. */
static void nothing_is_left_in_a_stopped_inbox(void **state)
{
	struct inbox inbox;
	inbox = (struct inbox){.mailbox = mailbox_new(INBOX_LETTERS_MAX)};
	mailbox_stop(inbox.mailbox);
	inbox_wake(&inbox);
	assert_null(mailbox_drain(inbox.mailbox, 0));
	mailbox_free(inbox.mailbox);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_thread_is_woken_once),
	    cmocka_unit_test(nothing_is_left_in_a_stopped_inbox),
	};
	return UNIT_RUN(tests);
}
