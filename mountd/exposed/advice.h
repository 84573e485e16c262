/* SPDX-License-Identifier: Apache-2.0 */
/* Tells root which paths are exposed, and which commands protect them. */
#pragma once

#include "mountd/exposed/search.h"

/* Returns one line for each example, in the arena, or NULL if there is none. */
const char *advice_format(const struct search *search, struct arena *arena);
