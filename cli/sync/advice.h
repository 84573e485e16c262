/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Says what to do about holds. Everything comes from the rows of sync/policy/causes.inc and from the machine's role, so
 * a command is offered only where it can work. tests/sim/sync/advice.c follows what is printed here.
 */
#pragma once

#include "cli/sync/session.h"

/* Prints the advice for the paths in session->summary on standard error. */
void advice_print(const struct session *session);
