/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Some changes of a file are committed immediately instead of through its buffer: its creation with O_EXCL, new
 * attributes, or truncate(2). If the file is open for writing at that time, as it is in touch(1), watchers on other
 * nodes must also get its close, although nothing may be left to save by then. See fs/state/writing.h.
 */
#pragma once

#include "fs/call/call.h"

/* Call this after planning a change of nodes[0]. If the file is open for writing, the plan's note will say so. Returns
 * `result`, which is that of the planning. */
enum verdict still_open_mark(struct call *call, enum verdict result);
/* If the call has committed a note that says that the file is open, arranges for the close to be reported. */
void still_open_track(struct call *call, struct node *file);
/* still_open_track() for nodes[0], as a call_kind.end. */
void still_open_end(struct call *call, int error);
/* Whether the process of this thread has a descriptor of the file. */
typedef bool (*still_open_probe)(struct fs *fs, int32_t thread, uint64_t record_id);
/* Call this after planning the rename of a file. If a writer still has it open, the note will say so, because other
 * nodes must report the close under the new name, even if they learn of it before they apply the rename. */
void still_open_mark_rename(struct call *call, uint64_t record_id, still_open_probe has_file);
/* Call this when that rename is committed, before the program gets its answer and can close the file. */
void still_open_track_rename(struct call *call, uint64_t record_id);
