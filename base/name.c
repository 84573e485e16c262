/* SPDX-License-Identifier: Apache-2.0 */
#include "base/name.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/crc32c.h"

/* Reads one character (RFC 3629). 0: the bytes are no UTF-8. */
static uint32_t name_next_character(const char **text)
{
	static const uint32_t least[] = {0, 0x80, 0x800, 0x10000};
	uint8_t first = (uint8_t) * *text;
	(*text)++;
	if (first < 0x80)
		return first;
	if (first < 0xc0 || first >= 0xf8)
		return 0;
	size_t more = first < 0xe0 ? 1 : first < 0xf0 ? 2 : 3;
	uint32_t code = first & (0x3fu >> more);
	for (size_t at = 0; at < more; at++, (*text)++) {
		if ((**text & 0xc0) != 0x80)
			return 0;
		code = code << 6 | (**text & 0x3f);
	}
	bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
	return code < least[more] || code > 0x10ffff || is_surrogate ? 0 : code;
}

/* Also the characters that end a line or change its direction. */
static bool name_character_is_control(uint32_t code)
{
	return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
	       (code >= 0x2066 && code <= 0x2069);
}

bool name_is_valid(const char *name)
{
	size_t size = strlen(name);
	if (size == 0 || size > NAME_BYTES_MAX || name[0] == ' ' || name[size - 1] == ' ' ||
	    strpbrk(name, ",=") != NULL)
		return false;
	while (*name != '\0')
		if (name_character_is_control(name_next_character(&name)))
			return false;
	return true;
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
