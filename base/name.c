/* SPDX-License-Identifier: Apache-2.0 */
#include "base/name.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/visible.h"

bool name_is_valid(const char *name)
{
	size_t size = strlen(name);
	if (size == 0 || size > NAME_BYTES_MAX || name[0] == ' ' || name[size - 1] == ' ' ||
	    strpbrk(name, ",=") != NULL)
		return false;
	return visible_is_plain(bytes_of(name, size));
}

static bool name_byte_is_plain(const char *name, size_t at)
{
	return isalnum((unsigned char)name[at]) || strchr(at == 0 ? "_" : "._-", name[at]) != NULL;
}

bool name_is_plain(const char *name)
{
	size_t size = strlen(name);
	for (size_t at = 0; at < size; at++)
		if (!name_byte_is_plain(name, at))
			return false;
	return size > 0 && size <= NAME_PLAIN_BYTES_MAX;
}

const char *name_plain(const char *name, char plain[NAME_PLAIN_BYTES_MAX + 1])
{
	enum { TAIL_BYTES = 9 };
	if (name_is_plain(name))
		return memcpy(plain, name, strlen(name) + 1);
	size_t size = strnlen(name, NAME_PLAIN_BYTES_MAX - TAIL_BYTES);
	for (size_t at = 0; at < size; at++)
		plain[at] = name_byte_is_plain(name, at) ? name[at] : '_';
	snprintf(plain + size, TAIL_BYTES + 1, "_%08" PRIx32, crc32c(0, bytes_of_string(name)));
	return plain;
}
