/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of --check that tries what a start would do: addresses, the mount point, directories. It changes nothing,
 * listens nowhere, and sends no request to a mount that is in order.
 *
 * It is stricter than a start. A start serves without a disk for backups, because a node that runs is better than
 * none. At a reload a node runs already, and a person waits for the answer.
 */
#pragma once

#include <sys/types.h>

#include "mountd/config/config.h"

/* `daemon` runs with this data directory, and will release its ports and its mount; 0: none. Includes
 * config_check_machine(). ERR_INVALID or ERR_NOT_FOUND, with the problem. */
enum err preflight_check(const struct config *config, pid_t daemon, struct problem *ret_problem);
