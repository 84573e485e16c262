/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/policy/cause.h"

#include <string.h>

#include "api/control/control.h"
#include "base/check.h"

enum { NOTHING = OVERRIDE_NOTHING, PUSH = OVERRIDE_PUSH, PULL = OVERRIDE_PULL, REVOCATION = OVERRIDE_REVOCATION };

const struct cause_row cause_rows[CAUSES] = {
    [CAUSE_NONE] = {.code = ""},
#define CAUSE(name, code, class, end, overrides, advice, ...)                                                          \
	[CAUSE_##name] = {code, CLASS_##class, ENDS_##end, overrides, advice, .message = __VA_ARGS__},
#include "sync/policy/causes.inc"
#undef CAUSE
};

struct cause cause_of(enum cause_code code)
{
	check(code == CAUSE_NONE || strchr(cause_rows[code].message, '{') == NULL);
	return (struct cause){code, cause_rows[code].message};
}

struct cause cause_format(struct arena *arena, enum cause_code code, const char *const *details)
{
	const char *rest = cause_rows[code].message, *text = "";
	for (const char *open; (open = strchr(rest, '{')) != NULL; rest = strchr(open, '}') + 1) {
		check(*details != NULL);
		text = arena_format(arena, "%s%.*s%s", text, (int)(open - rest), rest, *details++);
	}
	check(*details == NULL);
	return (struct cause){code, arena_format(arena, "%s%s", text, rest)};
}

enum cause_code cause_find(const char *code)
{
	enum cause_code found = CAUSES - 1;
	while (found != CAUSE_NONE && strcmp(cause_rows[found].code, code) != 0)
		found--;
	return found;
}

const char *cause_advice(enum cause_code code, enum cause_role role)
{
	const struct cause_row *row = &cause_rows[code];
	return role == CAUSE_ROLE_RECEIVES && row->without_push != NULL ? row->without_push : row->advice;
}

bool cause_offers(enum cause_code code, enum cause_role role, enum cause_override command)
{
	const struct cause_row *row = &cause_rows[code];
	unsigned possible = role == CAUSE_ROLE_PUBLISHES ? OVERRIDE_PUSH | OVERRIDE_PULL : OVERRIDE_PULL;
	return row->class != CLASS_WAIT && (row->overrides & ~row->unadvised & possible & command) != 0;
}
