/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests of clients and the answers of a system: the input of the checkers.
 *
 * The system is a set of keys. Each is absent or has a value. An operation is a small transaction: a list of rules.
 * First all its conditions are checked, then all its effects happen, at one moment between call and return. Usual
 * operations as rules:
 *
 *     read         x is v                     create (O_EXCL)   x is absent, set x to v
 *     write        set x to v                 rename            a is v, set a absent, set b to v
 *     swap         x is v, set x to w         with a revision   also: r below n, set r to n
 *     delete       set x absent
 *
 * Keys, values, clients and times are numbers. If a history is read from text, names get numbers of their own.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/map.h"

#define HISTORY_ABSENT UINT64_MAX /* the value of a missing key; below every other value */
#define HISTORY_NEVER UINT64_MAX  /* the return of an operation whose outcome is unknown */

enum history_rule_kind { HISTORY_IS, HISTORY_IS_NOT, HISTORY_IS_BELOW, HISTORY_SET };

struct history_rule {
	enum history_rule_kind kind;
	uint64_t key, value;
};

enum history_outcome {
	HISTORY_DONE,    /* all conditions held, all effects happened */
	HISTORY_REFUSED, /* a condition did not hold, so nothing happened */
	HISTORY_UNKNOWN, /* no answer: takes effect at any time after the call if its conditions hold, or never */
};

struct history_op {
	uint64_t client;
	uint64_t call, ret; /* in any unit; ret is also set if the outcome is unknown */
	enum history_outcome outcome;
	const struct history_rule *rules;
	size_t rule_count;
};

struct history {
	struct arena arena;
	struct history_op *ops;
	size_t count, capacity;
	struct history_rule *begin; /* HISTORY_SET: the values before the first operation */
	size_t begin_count;
	struct map symbols; /* numbers of names, by hash */
	const char **names;
	size_t name_count;
};

void history_init(struct history *history);
void history_fini(struct history *history);

/* Adds an operation and copies its rules. call <= ret, unless the outcome is unknown. */
void history_add(struct history *history, struct history_op op);
/* Add an operation with these rules in place of op.rules. */
void history_read(struct history *history, struct history_op op, uint64_t key, uint64_t value);
void history_write(struct history *history, struct history_op op, uint64_t key, uint64_t value);
void history_swap(struct history *history, struct history_op op, uint64_t key, const uint64_t old_and_new[2]);
/* Sets the value of a key before the first operation. Otherwise the key is absent. */
void history_begin_with(struct history *history, uint64_t key, uint64_t value);

/* The number for a name. A decimal number stands for itself; other names get larger numbers. */
uint64_t history_symbol(struct history *history, const char *name);
/* True: the rule is a condition, and is false if the key has the value `now`. */
bool history_is_broken(const struct history_rule *rule, uint64_t now);
bool history_has_effect(const struct history_op *op);

/*
 * The text form has one line per operation; `#` begins a comment:
 *
 *     CLIENT CALL RETURN [refused] RULE...
 *     begin KEY=VALUE...
 *
 * RETURN is `?` for an unknown outcome. A RULE is KEY==VALUE, KEY!=VALUE, KEY<VALUE or KEY=VALUE (an effect). The VALUE
 * `-` means absent. Times are whole numbers. Names contain no white space and none of `=!<`.
 */
/* INVALID: *ret_line is the number of the bad line, and *ret_why is the reason (static). IO: the file cannot be
 * read. */
enum err history_parse(struct history *history, FILE *file, size_t *ret_line, const char **ret_why);
/* Prints a line without its newline. */
void history_print(const struct history *history, const struct history_op *op, FILE *file);
void history_print_symbol(const struct history *history, uint64_t symbol, FILE *file);
