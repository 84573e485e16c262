/* SPDX-License-Identifier: Apache-2.0 */
/* Shows what each machine would get from an edited template. It uses the facts that the sync services report. */
#pragma once

#include "cli/common/command.h"

/* Prints to standard error. It is only advice: if the machines cannot be asked, it says so, and the edit continues. */
void edit_preview(const struct invocation *invocation, const char *key, struct bytes source, struct bytes stored);
