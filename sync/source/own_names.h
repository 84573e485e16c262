/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds this machine's own names, which hosts.h keeps local: the kernel's host name and that in /etc/hostname, their
 * short and fully qualified forms, and former names. Without the former names, renaming a machine would turn its old
 * name into an edit of /etc/hosts.
 */
#pragma once

#include "sync/policy/state.h"

/* Call this before listing /etc/hosts. It passes the own names to hosts.h. The saved versions in `names` may be from
 * a time with fewer own names, or from a release with none; it converts them, so that this is not seen as an edit. */
void own_names_refresh(struct names *names);
/* Converts the versions that an earlier release has saved for this content of either side. `name` may be NULL. */
void own_names_convert(struct name *name, struct bytes content);
/* Call this after listing /etc/hosts. It remembers the machine's own lines, in case the file is emptied. */
void own_names_end_listing(struct state *state);
/* Remembers the refreshed names that are in use. The caller has the lock of the path. Errors are only logged. */
void own_names_save(void);
