/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "store/kv.h"

/* A hash of everything that a read lease on the directory covers: replica/reads/reads.h. 0: it does not exist. */
uint64_t outline_of(struct kv_view *view, struct bytes directory);
/* The same for a lease that excludes some files. `excluded` has the outline_bit() of their names. */
uint64_t outline_without(struct kv_view *view, struct bytes directory, uint64_t excluded);
uint64_t outline_bit(struct bytes name);
