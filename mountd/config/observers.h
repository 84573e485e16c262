/* SPDX-License-Identifier: Apache-2.0 */
/* The part of the configuration for being an observer, and for serving observers. */
#pragma once

#include "mountd/config/config.h"

/* With --observe: refuses the options of members, and sets the defaults of an observer. Call it before any option is
 * interpreted. ERR_INVALID with the problem. */
enum err observers_prepare(struct option_set *set, struct problem *ret_problem);
/* Sets config->feed and config->feed_tls. Call it when config->tls is set. ERR_INVALID with the problem. */
enum err observers_make(struct option_set *set, struct config *config, struct problem *ret_problem);
/* Reads the certificate. ERR_INVALID with the problem, also if it is for another kind of node than the options are. */
enum err observers_check_certificate(const struct config *config, struct problem *ret_problem);
