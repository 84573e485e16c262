/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs log --git: adds a commit for each revision that the repository lacks. */
#pragma once

#include "cli/common/command.h"

command_run git_export;
