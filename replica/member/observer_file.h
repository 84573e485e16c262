/* SPDX-License-Identifier: Apache-2.0 */
/*
 * DATA/observer marks the data directory of an observer, as DATA/identity marks that of a member. It has the observer's
 * random id. Its time of modification says when the store was last known to be up to date.
 */
#pragma once

#include <stdint.h>

#include "base/err.h"

#define OBSERVER_FILE "observer"

struct observer_file {
	uint64_t id;
	int64_t current_ns; /* wall clock; 0: never */
};

/* ERR_NOT_FOUND: a new directory. Logged: ERR_WRONG_MEMBER (it is a member's), ERR_CORRUPT, ERR_PERMISSION, ERR_IO. */
enum err observer_file_load(const char *data_directory, struct observer_file *ret_file);
enum err observer_file_create(const char *data_directory, struct observer_file *ret_file);
void observer_file_set_time(const char *data_directory, int64_t current_ns);
