/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sizes, times, numbers and ids as people write them.
 *
 * The case of a unit does not matter, except that "m" is minutes and "M" is MiB. There may be spaces around a number
 * and its unit. A number with a unit may have a fraction: "1.5 GiB".
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* "4096", "64KiB", "64 mb", "64K" (all powers of two), up to TiB. ERR_INVALID. */
enum err quantity_bytes(const char *text, uint64_t *ret_bytes);
/* "4096". ERR_INVALID. */
enum err quantity_count(const char *text, uint64_t *ret_count);
/* "72h", "1h30m", "500 ms", "6 months": the sum of numbers with units, at most a hundred years. A month has 30 days,
 * and a year 365. ERR_INVALID. */
enum err quantity_duration_ms(const char *text, uint64_t *ret_ms);
/* The same, but at most a day, or "0". ERR_INVALID. */
enum err quantity_ms(const char *text, uint64_t *ret_ms);
/* As in etcd's options, this also accepts a number of milliseconds: "500". ERR_INVALID. */
enum err quantity_etcd_ms(const char *text, uint64_t *ret_ms);
/* Whether it is only a number, other than 0. */
bool quantity_lacks_unit(const char *text);
/* An id in hexadecimal digits, with or without leading zeros. 0, which is no id: the text is none. */
uint64_t quantity_id(const char *text);
