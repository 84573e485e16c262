/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Puts files of the cluster in place, so that neither a crash nor a save at the same moment loses anything.
 *
 *     staged in slots ── checked ── the state is saved ── exchanged ── the state is saved ── the slots are removed
 *
 * A slot is a file in a directory of root's: in SYNCED_DIRECTORY, or at the top of the path's filesystem if that is
 * another one. One renameat2(2) exchanges it with the local file, which is then in the slot, and is compared with the
 * expected version. The slots tell how far it has come: so after a crash, install_finish() completes the checked
 * change, without the cluster.
 */
#pragma once

#include "base/label.h"
#include "sync/machine/disk.h"
#include "sync/machine/location.h"

#define INSTALL_MORE_KEPT "; earlier local versions are also in " SYNCED_KEPT

struct install {
	const struct synced *synced;
	const struct location *location;
	struct names *names;
	struct owners *owners;
	struct labeler *labeler;
	const char *spares; /* as in sync/machine/spare.h */
	bool merges;        /* a new file contains parts of the old one, so even a forced step replaces only that */
	bool is_bulk;       /* there are so many slots that install_end_staging() flushes their whole filesystem */
	const char *kept; /* set by install_finish(): where it has kept files, by their paths; NULL: it has kept none */
};

/* Removes the slots, which the saved state must not name any more. */
void install_clear(const struct install *install);
enum err install_begin(const struct install *install, struct problem *ret_problem);
/* Makes the cluster's version of the name ready to replace `old`. ERR_NOT_FOUND: its owner does not exist here, or it
 * cannot get its SELinux label; other names are not affected. */
enum err install_stage(const struct install *install, struct name *name, const struct version *old,
                       struct bytes content, struct problem *ret_problem);
const char *install_slot(const struct install *install, const struct name *name, struct arena *arena);
/* Makes the slots durable. */
enum err install_end_staging(const struct install *install, struct problem *ret_problem);
/* Installs all staged names. Afterwards, each of them is done, or held, or waits because its file has changed. */
void install_finish(struct install *install);
/* Hard-links the file as `path` below the directory *kept. If *kept is NULL, it becomes a new directory in SYNCED_KEPT.
 * False: see errno, which is EXDEV if the file is on another filesystem. */
bool install_keep(const char **kept, const char *file, const char *path, const char *spares, struct arena *arena);
/* Reports a save into one of the name's open copies, even if its replacement was acknowledged. Forgets closed ones. */
void install_look_at_copies(struct name *name, struct owners *owners, struct arena *arena);
/* Records that the cluster's version has replaced a local change. `copy` is NULL if that was a deletion. */
void install_note_kept(struct name *name, const char *copy, uint64_t fingerprint, struct arena *arena);
