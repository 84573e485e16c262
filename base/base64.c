/* SPDX-License-Identifier: Apache-2.0 */
#include "base/base64.h"

#include <limits.h>
#include <openssl/evp.h>

#include "base/check.h"

size_t base64_text_size(size_t size)
{
	return (size + 2) / 3 * 4;
}

void base64_write(struct bytes bytes, char *text)
{
	check(base64_text_size(bytes.size) <= INT_MAX);
	EVP_EncodeBlock((uint8_t *)text, bytes.data, (int)bytes.size);
}

/* The value of each letter plus one, in both alphabets; 0 for other bytes. */
static const uint8_t base64_values[256] = {
    0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,
    0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  0,  63, 0,  63, 0,  64, 53, 54, 55, 56,
    57, 58, 59, 60, 61, 62, 0,  0,  0,  0,  0,  0,  0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10, 11, 12, 13,
    14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 0,  0,  0,  0,  64, 0,  27, 28, 29, 30, 31, 32, 33,
    34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 0,  0,  0,  0,  0,
};

/* Negative if the letter is not in the alphabet. */
static int base64_value(uint8_t letter)
{
	return base64_values[letter] - 1;
}

static bool base64_is_break(uint8_t letter)
{
	return letter == '\r' || letter == '\n';
}

/* After the last letter comes nothing, or as many `=` as complete a group of four. */
static bool base64_ends_well(struct bytes rest, size_t letters)
{
	size_t padding = 0;
	for (size_t at = 0; at < rest.size; at++) {
		if (!base64_is_break(rest.data[at]) && rest.data[at] != '=')
			return false;
		padding += rest.data[at] == '=';
	}
	return letters % 4 != 1 && (padding == 0 || (padding < 3 && (letters + padding) % 4 == 0));
}

/* Reads whole groups of four letters until something else comes, and returns their number. */
static size_t base64_read_groups(struct bytes text, uint8_t *data)
{
	size_t groups = 0;
	for (const uint8_t *at = text.data; groups < text.size / 4; groups++, at += 4, data += 3) {
		int first = base64_value(at[0]), second = base64_value(at[1]), third = base64_value(at[2]),
		    fourth = base64_value(at[3]);
		if ((first | second | third | fourth) < 0)
			break;
		data[0] = (uint8_t)(first << 2 | second >> 4);
		data[1] = (uint8_t)(second << 4 | third >> 2);
		data[2] = (uint8_t)(third << 6 | fourth);
	}
	return groups;
}

enum err base64_read(struct bytes text, uint8_t *data, size_t *ret_size)
{
	size_t groups = base64_read_groups(text, data), at = groups * 4, letters = at, size = groups * 3;
	uint32_t group = 0;
	for (; at < text.size; at++) {
		int value = base64_value(text.data[at]);
		if (value < 0 && base64_is_break(text.data[at]))
			continue;
		if (value < 0)
			break;
		group = group << 6 | (uint32_t)value;
		letters++;
		if (letters % 4 != 1)
			data[size++] = (uint8_t)(group >> (6 - 2 * ((letters - 1) % 4)));
	}
	if (!base64_ends_well(bytes_from(text, at), letters))
		return ERR_INVALID;
	*ret_size = size;
	return ERR_OK;
}
