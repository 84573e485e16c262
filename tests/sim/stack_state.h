/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules for state machines, checked like those of stack_checker.h. A node applies committed entries one by one, and
 * never goes back. Nodes that have applied the same index have the same checksum. A crash does not take a node back
 * either: if the node was killed, it shows again what it had shown, before it hears from any other node. After a power
 * cut, it shows at least what it had shown at the last sync of the commit file. On a healthy disk, that is all
 * but the last moments (faults_check_power_cut()).
 */
#pragma once

#include "tests/unit/store/raftlog/memory_disk.h"

void state_begin(void);
void state_opened(unsigned node); /* the replica is open, but not started yet */
void state_crashed(unsigned node, enum memory_loss loss);
/* A sync of the commit file: state_served() is the index that the node had shown when it began. */
uint64_t state_served(unsigned node);
void state_synced(unsigned node, uint64_t index);
