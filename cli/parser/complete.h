/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers shells that complete a command line: `etcfs complete WORD...`, in which the last word is the one to complete.
 *
 * Each line of the answer is a word, a tab, and its meaning. `:files` and `:directories` ask the shell to complete the
 * word with local names. Nothing else is printed, and it ends within half a second, whatever the daemon does.
 */
#pragma once

#include "cli/common/command.h"

enum cli_exit complete_run(int count, char *const *words, struct arena *arena);
