/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of the clients, and a small model of their effects: the history of each key by index. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "store/kv.h"

enum {
	MODEL_KEYS = 5,
	MODEL_OPS_MAX = 2,
	MODEL_TEXT_BYTES = 32,
	MODEL_LARGE_EVERY = 4, /* this part of the values is so large that the store gives them rows of their own */
	MODEL_LARGE_BYTES = 4200,
};

enum model_kind { MODEL_PUT, MODEL_COMPARE, MODEL_DELETE, MODEL_KINDS };

struct model_command {
	uint64_t number; /* unique; also the value that it puts */
	enum model_kind kind;
	unsigned key, client;
	uint64_t expected; /* COMPARE: the number that the key must have */
	bool succeeded;    /* valid once the command took effect */
};

/* A transaction with everything that it points to. */
struct model_txn {
	struct kv_txn txn;
	struct kv_compare compare;
	struct kv_op success[MODEL_OPS_MAX], failure[MODEL_OPS_MAX];
	char key[MODEL_TEXT_BYTES], mark[MODEL_TEXT_BYTES], failed[MODEL_TEXT_BYTES];
	char value[MODEL_LARGE_BYTES + 1], expected[MODEL_LARGE_BYTES + 1];
};

void model_begin(void);
void model_end(void);
/* Creates a random command. A compare mostly expects the present value of the key. */
void model_command_new(struct model_command *command, uint64_t number, unsigned client);
void model_txn_fill(struct model_txn *txn, const struct model_command *command);
uint64_t model_number(const struct kv_txn *txn); /* of its command; 0: none */
/* The command takes effect now. False: the change is not what it should do. */
bool model_apply(struct model_command *command, const struct kv_change *change);

enum err model_read(struct kv_view *view, unsigned key, struct arena *arena, struct kv_record *ret_record);
/* The number of the command that put this record; record NULL: 0. */
uint64_t model_number_of(const struct kv_record *record);
/* Whether the key had this value at this index; record NULL: no value. */
bool model_shows(unsigned key, uint64_t index, const struct kv_record *record);
