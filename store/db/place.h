/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which database the store uses: the file `current` in its directory has the name and the format.
 *
 * Invariants:
 *  1. After the first opening, `current` always names a complete database: a new one is put in place first, and then
 *     named by a rename.
 *  2. All other databases in the directory are leftovers, and are removed when the store is opened.
 */
#pragma once

#include "store/db/database.h"

/* Opens the database that `current` names, or creates the first one in an empty directory. Removes leftovers. Errors:
 * see store_open(). */
enum err place_open(const char *directory, const struct database_memory *memory, struct database **ret_database);

/* Turns a directory of files into a database: renames it into the store's directory, and opens it. `current` does not
 * name it yet. ERR_CORRUPT … */
enum err place_bring(const char *directory, const char *files, const struct database_memory *memory,
                     struct database **ret_database);
/* Names the database in `current`, with its format. Older programs refuse a newer format, and say what to do. */
enum err place_name(const char *directory, const struct database *database, unsigned format);
