/* SPDX-License-Identifier: Apache-2.0 */
/* What a crash means for a file buffer. Its writes are lost, so the ledger only says that there were some. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct fs;
struct stage;

enum { STAGE_INCOMPLETE_MS = 3600 * 1000 };

/* Brings the buffer's record in the ledger up to date. */
void stage_record_locked(struct stage *stage);

/* A crash has lost writes to this file. Shells ignore the error of close(2), so `generate >tmp && mv tmp good` would go
 * on to replace a good file with an empty one. Therefore the file gets no new name until it is emptied for another
 * attempt, or until this time of the steady clock. The limit keeps log rotation and backups working. */
void stage_mark_incomplete(struct stage *stage, uint64_t until_ms);
/* True if the file must not be renamed or linked for that reason; logged. */
bool stage_refuses_name(struct fs *fs, uint64_t record_id);
