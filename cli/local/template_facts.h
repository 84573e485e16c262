/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel for this machine's host name and its own addresses. Nothing is sent over the network. */
#pragma once

#include "cli/local/template.h"

/* If the addresses cannot be read, there are none. */
const struct template_facts *template_facts_read(struct arena *arena);
/* It changes when the facts do. */
uint32_t template_facts_checksum(void);
