/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disk space that a path sets aside, because even a revert or a revocation has to write a few files first. The reserve
 * is a directory of files on each filesystem that a round writes to. A round on a full disk releases it, and takes the
 * remaining space back at its end. A program that is still writing can take the released space first, so the reserve
 * also has spare files and directories, which are never released (sync/machine/spare.h).
 */
#pragma once

#include "sync/machine/location.h"
#include "sync/machine/spare.h"

enum { RESERVE_HEADROOM_MAX = 16 << 20 };

struct reserve {
	const struct synced *synced;
	const struct location *location;
	uint64_t bytes;
	size_t files;
	uint64_t headroom; /* further bytes; RESERVE_SPARE takes them only up to half of the free space */
	/* A path with a plan keeps its headroom when its files shrink, because an abort brings the larger ones back. */
	bool keeps_headroom;
	/* If the path is on a filesystem of its own, the top of that filesystem only gets a reserve if this is true. */
	bool is_needed_apart;
	struct spare_plan for_state, for_files;
};

/* A spare can only be renamed within its mount, so a path has two directories of spares: one for its state files, and
 * one for the synced files. These functions return their paths. */
const char *reserve_state_spares(const struct reserve *reserve, struct arena *arena);
const char *reserve_file_spares(const struct reserve *reserve, struct arena *arena);

/* The free bytes on the fullest of the filesystems; 0 if one has too few inodes. */
uint64_t reserve_room(const struct reserve *reserve);
/* RESERVE_SPARE leaves a filesystem alone that is almost full. Errors are ignored. */
enum reserve_claim { RESERVE_SPARE, RESERVE_ANY };
void reserve_keep(const struct reserve *reserve, enum reserve_claim claim);
void reserve_release(const struct reserve *reserve);
/* Removes the whole reserve, with its spares. */
void reserve_remove(const struct synced *synced, const struct location *location);
