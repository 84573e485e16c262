/* SPDX-License-Identifier: Apache-2.0 */
/* The kernel's caches. */
#pragma once

#include "fs/cache/cached_names.h"
#include "fs/cache/expirer.h"
#include "fs/cache/reader.h"
#include "fs/cache/timed_reply.h"
#include "fs/cache/unlinking.h"
