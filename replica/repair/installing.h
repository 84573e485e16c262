/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The note about an installation, DATA/installing. If a crash interrupts the installation before the log is emptied,
 * the note tells the next start that the log has not lost entries.
 */
#pragma once

#include <stdint.h>

#include "base/err.h"

/* Call it before a snapshot at (index, term) is installed. */
enum err installing_note(const char *data_directory, uint64_t index, uint64_t term);
/* ERR_NOT_FOUND: no installation was under way. ERR_CORRUPT: the note is damaged. ERR_IO, ERR_PERMISSION. */
enum err installing_read(const char *data_directory, uint64_t *ret_index, uint64_t *ret_term);
/* Call it after the log is emptied. */
enum err installing_forget(const char *data_directory);
