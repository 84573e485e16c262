/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes private keys by their contents: those of SSH, and those of the cluster.
 *
 * If only this machine has such a file, both sides leave it alone. If a key appears in a file that is already synced,
 * publishing that edit is held.
 */
#pragma once

#include "sync/source/source.h"

/* As `find_secret` of struct questions. */
const char *private_keys_find(struct source *source, const struct name *name);
/* Call this first after each listing, because it sets `is_ignored` of every name. It ignores the secrets that only this
 * machine has, and returns the first, or NULL. */
const struct name *private_keys_ignore(struct source *source, const char **ret_finding);
