/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the configuration for automatic backups. */
#pragma once

#include "mountd/config/config.h"

/* Sets the members backup_... of the configuration. ERR_INVALID with the problem. */
enum err backups_make(struct option_set *set, struct config *config, struct problem *ret_problem);
/* Reads the file with the passphrase, if there is one. ERR_INVALID with the problem. */
enum err backups_read_passphrase(struct config *config, struct arena *arena, struct problem *ret_problem);
