/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the command of `etcfs watch --exec`. Unlike a check or a reload, it is the user's own foreground program: it has
 * no time limit, keeps the watcher's input and output, and gets the watcher's signals. */
#pragma once

#include "base/problem.h"
#include "cli/service/tee.h"

/* From now on, a signal that ends the watcher also ends its command, and tells the node. */
void exec_end_by_signals(void);
enum err exec_run(const char *command, struct tee *output, struct problem *problem);
