/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a change from breaking a template, or from replacing it with the values of one machine. */
#pragma once

#include "cli/change/plan.h"

/* Whether the attributes mark a key as a template. Only administrators see that mark. */
bool change_marks_template(Etcfs__Control__Xattr *const *xattrs, size_t count);
/* Also renders the templates for this machine, so that the checks see them as sync would install them. */
[[nodiscard]] enum cli_exit change_protect_templates(struct plan *plan);
