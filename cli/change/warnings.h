/* SPDX-License-Identifier: Apache-2.0 */
/* A list of changes says only "attributes". These warnings say when that gives access, or takes it from a service. */
#pragma once

#include "cli/change/plan.h"

void change_warn(const struct plan *plan);
