/* SPDX-License-Identifier: Apache-2.0 */
/* The records of the inodes in the ledger. */
#include "fs/node/node_table.h"

void node_record_lookups_locked(struct node_table *table, struct node *node)
{
	Ledger__Inode inode = {.base = PROTO_BASE(ledger__inode),
	                       .id = node->id,
	                       .is_directory = node->is_directory,
	                       .lookups = node->lookups};
	if (node->id > NODE_ID_ROOT)
		ledger_put(table->ledger, &node->inode_entry, LEDGER_RECORD(INODE, .inode = &inode));
}

/* The next daemon follows a change again if the crash has interrupted it, and needs the places from before it. */
void node_record_place_locked(struct node_table *table, struct node *node)
{
	if (table->ledger == NULL || node->id == 0 || node_is_top(table, node))
		return;
	if (node->inode_entry.offset == 0)
		node_record_lookups_locked(table, node);
	Ledger__Place place = {.base = PROTO_BASE(ledger__place),
	                       .inode = node->id,
	                       .record_id = node->record_id != node->id ? node->record_id : 0,
	                       .state = node->state,
	                       .parent = node->parent != NULL ? node->parent->id : 0,
	                       .segment = proto_data(node->segment),
	                       .awaits_close = node->is_awaited};
	ledger_put_deferred(table->ledger, &node->place_entry, LEDGER_RECORD(PLACE, .place = &place));
}
