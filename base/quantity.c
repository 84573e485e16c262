/* SPDX-License-Identifier: Apache-2.0 */
#include "base/quantity.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/setting.h"

enum {
	QUANTITY_MS_MAX = 24 * 60 * 60 * 1000,
	QUANTITY_NAMES_MAX = 6,
	QUANTITY_FRACTION_DIGITS_MAX = 6, /* the largest unit times this fraction fits into 64 bits */
};
#define QUANTITY_DURATION_MS_MAX (UINT64_C(100) * 365 * 24 * 60 * 60 * 1000)

struct quantity_unit {
	uint64_t factor;
	const char *names[QUANTITY_NAMES_MAX]; /* in any case, except "m" and "M" */
};

struct quantity_kind {
	const struct quantity_unit *units;
	size_t count;
};

static const struct quantity_unit byte_units[] = {
    {1, {"B", "byte", "bytes"}},
    {UINT64_C(1) << 10, {"K", "KB", "KiB", "Ki"}},
    {UINT64_C(1) << 20, {"M", "MB", "MiB", "Mi"}},
    {UINT64_C(1) << 30, {"G", "GB", "GiB", "Gi"}},
    {UINT64_C(1) << 40, {"T", "TB", "TiB", "Ti"}},
};
static const struct quantity_kind bytes_kind = {byte_units, sizeof byte_units / sizeof *byte_units};

static const struct quantity_unit time_units[] = {
    {1, {"ms", "msec", "millisecond", "milliseconds"}},
    {1000, {"s", "sec", "secs", "second", "seconds"}},
    {60 * 1000, {"m", "min", "mins", "minute", "minutes"}},
    {60 * 60 * 1000, {"h", "hr", "hrs", "hour", "hours"}},
    {24 * 60 * 60 * 1000, {"d", "day", "days"}},
    {7 * 24 * 60 * 60 * 1000, {"w", "week", "weeks"}},
    {UINT64_C(30) * 24 * 60 * 60 * 1000, {"mo", "month", "months"}},
    {UINT64_C(365) * 24 * 60 * 60 * 1000, {"y", "yr", "yrs", "year", "years"}},
};
static const struct quantity_kind time_kind = {time_units, sizeof time_units / sizeof *time_units};

static const struct quantity_kind count_kind = {NULL, 0};

/* "m" is minutes and "M" is MiB, so that nobody gets the one for the other. */
static bool quantity_name_is(const char *name, struct bytes word)
{
	if (strlen(name) != word.size)
		return false;
	return strcasecmp(name, "m") == 0 ? name[0] == word.data[0]
	                                  : strncasecmp(name, (const char *)word.data, word.size) == 0;
}

/* The factor of the unit. 0: there is no such unit. */
static uint64_t quantity_factor(const struct quantity_kind *kind, struct bytes word)
{
	for (size_t at = 0; at < kind->count; at++)
		for (size_t name = 0; name < QUANTITY_NAMES_MAX && kind->units[at].names[name] != NULL; name++)
			if (quantity_name_is(kind->units[at].names[name], word))
				return kind->units[at].factor;
	return 0;
}

/* Reads digits, and moves *text past them. */
static enum err quantity_digits(struct bytes *text, uint64_t *ret_number)
{
	uint64_t number = 0;
	size_t digits = 0;
	for (; digits < text->size && isdigit(text->data[digits]); digits++)
		if (__builtin_mul_overflow(number, 10, &number) ||
		    __builtin_add_overflow(number, text->data[digits] - '0', &number))
			return ERR_INVALID;
	*text = bytes_from(*text, digits);
	*ret_number = number;
	return digits > 0 ? ERR_OK : ERR_INVALID;
}

/* Reads the ".5" of "1.5 GiB". *ret_scale is 10 for one digit, and 1 for none. */
static enum err quantity_fraction(struct bytes *text, uint64_t *ret_part, uint64_t *ret_scale)
{
	*ret_part = 0;
	*ret_scale = 1;
	if (text->size == 0 || text->data[0] != '.')
		return ERR_OK;
	*text = bytes_from(*text, 1);
	size_t before = text->size;
	enum err err = quantity_digits(text, ret_part);
	size_t digits = before - text->size;
	if (err != ERR_OK || digits > QUANTITY_FRACTION_DIGITS_MAX)
		return ERR_INVALID;
	for (; digits > 0; digits--)
		*ret_scale *= 10;
	return ERR_OK;
}

/* Reads a number and its unit, and moves *text past them. *ret_has_unit false: it is a number alone. */
static enum err quantity_take(const struct quantity_kind *kind, struct bytes *text, uint64_t *ret_value,
                              bool *ret_has_unit)
{
	uint64_t whole, part, scale, value;
	if (quantity_digits(text, &whole) != ERR_OK || quantity_fraction(text, &part, &scale) != ERR_OK)
		return ERR_INVALID;
	*text = setting_trim(*text);
	size_t letters = 0;
	while (letters < text->size && isalpha(text->data[letters]))
		letters++;
	uint64_t factor = letters > 0 ? quantity_factor(kind, bytes_of(text->data, letters)) : 1;
	if (factor == 0 || (factor == 1 && scale > 1) || __builtin_mul_overflow(whole, factor, &value) ||
	    __builtin_add_overflow(value, part * factor / scale, &value) || (value == 0 && part > 0))
		return ERR_INVALID;
	*text = setting_trim(bytes_from(*text, letters));
	*ret_value = value;
	*ret_has_unit = letters > 0;
	return ERR_OK;
}

/* Reads a single number, with or without a unit. */
static enum err quantity_single(const struct quantity_kind *kind, const char *text, uint64_t *ret_value)
{
	struct bytes rest = setting_trim(bytes_of_string(text));
	uint64_t value;
	bool has_unit;
	if (quantity_take(kind, &rest, &value, &has_unit) != ERR_OK || rest.size > 0)
		return ERR_INVALID;
	*ret_value = value;
	return ERR_OK;
}

enum err quantity_bytes(const char *text, uint64_t *ret_bytes)
{
	return quantity_single(&bytes_kind, text, ret_bytes);
}

enum err quantity_count(const char *text, uint64_t *ret_count)
{
	return quantity_single(&count_kind, text, ret_count);
}

enum err quantity_duration_ms(const char *text, uint64_t *ret_ms)
{
	struct bytes rest = setting_trim(bytes_of_string(text));
	uint64_t total = 0, ms = 0;
	do {
		bool has_unit;
		enum err err = quantity_take(&time_kind, &rest, &ms, &has_unit);
		if (err != ERR_OK || !has_unit || ms > QUANTITY_DURATION_MS_MAX)
			return ERR_INVALID;
		total += ms;
	} while (rest.size > 0 && total <= QUANTITY_DURATION_MS_MAX);
	if (total > QUANTITY_DURATION_MS_MAX)
		return ERR_INVALID;
	*ret_ms = total;
	return ERR_OK;
}

enum err quantity_etcd_ms(const char *text, uint64_t *ret_ms)
{
	uint64_t ms;
	if ((quantity_count(text, &ms) != ERR_OK && quantity_duration_ms(text, &ms) != ERR_OK) || ms > QUANTITY_MS_MAX)
		return ERR_INVALID;
	*ret_ms = ms;
	return ERR_OK;
}

bool quantity_lacks_unit(const char *text)
{
	uint64_t number;
	return quantity_count(text, &number) == ERR_OK && number != 0;
}

enum err quantity_ms(const char *text, uint64_t *ret_ms)
{
	return quantity_lacks_unit(text) ? ERR_INVALID : quantity_etcd_ms(text, ret_ms);
}

uint64_t quantity_id(const char *text)
{
	size_t size = strlen(text);
	bool is_id = size <= 2 * sizeof(uint64_t) && strspn(text, "0123456789abcdefABCDEF") == size;
	return is_id ? strtoull(text, NULL, 16) : 0;
}
