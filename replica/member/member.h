/* SPDX-License-Identifier: Apache-2.0 */
/* The identity of this member, the other members, and the promises that this one may make to them: the small files of
 * the data directory, and their rules. */
#pragma once

#include "replica/member/absence.h"
#include "replica/member/identity.h"    /* the identity of this member */
#include "replica/member/join.h"        /* how a node becomes a member */
#include "replica/member/known_peers.h" /* the data directories of the others */
#include "replica/member/observer_file.h"
#include "replica/member/standing.h" /* whether this member may make promises yet */
#include "replica/member/twin.h"     /* the reaction to a process that runs with a copy of the data directory */
