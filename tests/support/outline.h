/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "store/kv.h"

/* A hash of everything that a read lease on the directory covers: replica/reads/reads.h. 0: it does not exist. */
uint64_t outline_of(struct kv_view *view, struct bytes directory);
