/* SPDX-License-Identifier: Apache-2.0 */
/* etcfs restore --at: the daemon takes the files from its history. */
#include "base/proto.h"
#include "cli/restore/outcome.h"
#include "cli/restore/sources.h"

enum cli_exit restore_from_history(const struct invocation *invocation, struct arena *arena)
{
	struct restore_outcome outcome = {0};
	TRY_EXIT(moment_read(invocation->at, arena, &outcome.moment));
	Etcfs__Control__RestoreRequest request = {.base = PROTO_BASE(etcfs__control__restore_request),
	                                          .path = proto_data(bytes_of_string(invocation->arguments[0])),
	                                          .when = (char *)outcome.moment.when};
	struct change change = change_of_restore(invocation, &request, arena);
	return restore_make(&change, &outcome);
}
