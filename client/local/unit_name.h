/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the name of a systemd unit from a shell command. */
#pragma once

#include <stdbool.h>
#include <string.h>

/* False: the value of --reload is a command. */
static inline bool reload_is_unit(const char *reload)
{
	return reload[strspn(reload, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:_.@-\\")] == '\0';
}
