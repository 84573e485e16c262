/* SPDX-License-Identifier: Apache-2.0 */
/* The mark that a member leaves in its directory of certificates (mountd/config/has_run.h). etcfs setup reads it too. */
#pragma once

#define HAS_RUN_FILE "has-run"
