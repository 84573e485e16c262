/* SPDX-License-Identifier: Apache-2.0 */
/* Why the copy cannot be made, with the call and the path, for a log that repeats itself only now and then. */
#pragma once

#include "base/err.h"

struct trouble {
	char text[512];
	char summary[128];  /* The text without its path, which only root may see. */
	const char *remedy; /* static */
	int refusal;        /* an errno if the disk refuses just this file, and will do so again; otherwise 0 */
};

/* For a failed call on a name in an open directory. Translates errno. */
enum err trouble_at(struct trouble *trouble, const char *call, int directory, const char *name);
/* For something else. Returns `err`. */
enum err trouble_set(struct trouble *trouble, enum err err, const char *text, const char *remedy);
