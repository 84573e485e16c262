/* SPDX-License-Identifier: Apache-2.0 */
/* What etcfs sync add says about the check that a path gets without --check: client/local/known.h. */
#pragma once

#include "client/local/synced.h"

/* Names the check or the test of the path's service, or says that a reload has neither. */
void default_check_explain(const struct synced *synced, struct arena *arena);
/* Warns if the check of the path's service fails on the present files. */
void default_check_try(const struct synced *synced, struct arena *arena);
