/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the configuration for a cluster that begins with a backup. */
#pragma once

#include "mountd/config/config.h"

/* Sets config->restore. Call it after cluster_make(). ERR_INVALID with the problem. */
enum err restore_make(struct option_set *set, struct config *config, struct problem *ret_problem);
