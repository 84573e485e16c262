/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The way back from a successor that cannot start. No check can rule that out: a port may be taken, or the file of
 * options replaced, a moment after the check.
 *
 * So a daemon leaves its successor two descriptors: of its own program, which may have no name any more, and of the
 * text of its --config-file. A successor that fails executes that program, which takes its options from that text. That
 * program gets no way back itself, so there is no loop.
 */
#pragma once

#include "fs/fs.h"
#include "mountd/config/option.h"

/* Takes what the previous program of this process has left. Call it before option_set_read(). */
void fallback_take(struct option_set *set);
/* Whether this program runs because its successor failed. */
bool fallback_has_happened(void);
/* This daemon serves: frees the way back. */
void fallback_forget(void);
/* Prepares the way back to this program. Call it before successor_run(), when no other thread runs. */
void fallback_offer(const struct option_set *set);
/* Executes the previous program. Returns if there is none, or after a failure, which is logged. */
void fallback_run(char **argv, struct fs_takeover *takeover);
/* Instead of fallback_take(), in a process that has left the way back to its child. */
void fallback_clear_environment(void);

/* Returns a file in memory with the text of --config-file, or -1. */
int fallback_save_options(const struct option_set *set);
/* Makes option_set_read() use such a file instead of --config-file. */
void fallback_read_options(int fd, struct option_set *set);
