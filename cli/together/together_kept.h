/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the work of etcfs together on the disk if it cannot be saved. Only what the command has changed is kept, so
 * that applying it later leaves the other files alone. */
#pragma once

#include "cli/together/together_work.h"

/* Says where the work is and how to apply it, or why it is lost. */
void kept_write(const struct work *work);
