/* SPDX-License-Identifier: Apache-2.0 */
/* The lines of changes, for etcfs watch and etcfs log. */
#pragma once

#include "api/control/control.h"

/* Names root and nobody, whose names a change does not store. */
void changes_name_users(const Etcfs__Control__Change *change, struct arena *arena);
/* Prints a line for each event. `left_out` stands for a value that the node has left out. */
void changes_print(const Etcfs__Control__Change *change, const char *left_out, struct arena *arena);
/* The key of the event, or the description of its profile. */
const char *changes_subject(const Etcfs__Control__Event *event, struct arena *arena);
/* "/nginx /ssh/keys", or "no paths" */
const char *changes_profile_paths(const Etcfs__Control__Profile *profile, struct arena *arena);
