/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the user when a word that is taken as a raw key is also a local path that leads to a different key. */
#pragma once

#include "cli/common/command.h"

/* Prints the note, if any, on standard error. Returns within seconds even if a filesystem or the node hangs. */
void alias_note_print(const struct invocation *invocation, const char *word, struct arena *arena);
