/* SPDX-License-Identifier: Apache-2.0 */
/* The checks that etcfs sync add gives to the directories of well-known services. */
#pragma once

#include "client/local/synced.h"

/* For a new path without a check: adds its service's check if that is installed and passes now, and says so. */
void default_check_add(struct synced *synced, struct arena *arena);
