/* SPDX-License-Identifier: Apache-2.0 */
/* The mark that a member leaves with its certificates (mountd/config/has_run.h). etcfs setup uses it too. */
#pragma once

#define HAS_RUN_FILE "has-run"
