/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A bounded mailbox of pointers. Many threads post; one role takes all letters at once and handles them together. A
 * post to a mailbox with an active owner costs no system call, because only a sleeping owner is woken.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct mailbox;

/* The first member of each posted struct. The mailbox owns it until it is drained. */
struct mailbox_letter {
	struct mailbox_letter *next;
};

struct mailbox *mailbox_new(size_t letters_max);
/* The mailbox must be empty. */
void mailbox_free(struct mailbox *mailbox);

/* Takes the letter on success. ERR_BUSY if the mailbox is full, ERR_STOPPED after mailbox_stop(). Blocks at most for
 * a leaf mutex. ON_ANY_THREAD. */
enum err mailbox_post(struct mailbox *mailbox, struct mailbox_letter *letter);
/* As mailbox_post(), but ignores the maximum and mailbox_stop(). For letters with a number that is limited elsewhere
 * (completions). */
void mailbox_post_always(struct mailbox *mailbox, struct mailbox_letter *letter);

/* Returns all letters in the order of their posts, or NULL. Waits for a letter, for mailbox_stop(), or until
 * clock_steady_ns() reaches deadline_ns (UINT64_MAX: no deadline; 0: no waiting). Only the owner calls it. */
struct mailbox_letter *mailbox_drain(struct mailbox *mailbox, uint64_t deadline_ns);

/* Refuses later posts, and wakes the owner. */
void mailbox_stop(struct mailbox *mailbox);
bool mailbox_is_stopped(struct mailbox *mailbox);
