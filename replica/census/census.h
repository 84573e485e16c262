/* SPDX-License-Identifier: Apache-2.0 */
/* The census: which observers there are, and how they are doing. This layer is pure. replica/upstream/counting.h
 * explains how its records travel. */
#pragma once

#include "replica/census/groups.h"
#include "replica/census/polls.h"
#include "replica/census/record.h"
#include "replica/census/revocations.h"
#include "replica/census/table.h"
