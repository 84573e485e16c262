/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the configuration with the hosts and origins that HTTP requests may name. */
#pragma once

#include "mountd/config/config.h"

/* ERR_INVALID with the problem. */
enum err hosts_make(struct option_set *set, struct config *config, struct problem *ret_problem);
