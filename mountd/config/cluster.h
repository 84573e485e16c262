/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the configuration with the members and their addresses. */
#pragma once

#include "mountd/config/config.h"

/* Fills in the cluster's part of the config, in which the name must be set. ERR_INVALID with the problem. */
enum err cluster_make(struct option_set *set, struct config *config, struct problem *ret_problem);
