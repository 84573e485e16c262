/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/common/message.h"

#include <string.h>

#include "client/node/client.h"
#include "store/kv.h"

static uint32_t message_version_of_daemon(const Etcfs__Control__StatusResponse *node)
{
	for (size_t at = 0; at < node->n_members; at++)
		if (node->members[at]->self)
			return node->members[at]->knows_version;
	return 0;
}

enum cli_exit message_is_supported(const struct invocation *invocation, struct arena *arena, bool *ret_is_supported)
{
	const Etcfs__Control__StatusRequest request = ETCFS__CONTROL__STATUS_REQUEST__INIT;
	const Etcfs__Control__StatusResponse *node;
	TRY_EXIT(client_ask(invocation, "status", &request.base, arena, &node));
	/* A new cluster has no version yet. Then a daemon that knows messages decides when it gets the change. */
	*ret_is_supported = (node->cluster_version ?: message_version_of_daemon(node)) >= KV_CLUSTER_WHY;
	return EXIT_OK;
}

enum cli_exit message_check(const struct invocation *invocation, struct arena *arena)
{
	bool is_supported;
	size_t size = invocation->message != NULL ? strlen(invocation->message) : 0;
	if (size == 0)
		return EXIT_OK;
	if (size > LIMIT_MESSAGE_BYTES)
		return command_fail(EXIT_USAGE, "--message is too long (%zu bytes); the maximum is %d bytes", size,
		                    LIMIT_MESSAGE_BYTES);
	TRY_EXIT(message_is_supported(invocation, arena, &is_supported));
	if (is_supported)
		return EXIT_OK;
	return command_fail(EXIT_FAILED,
	                    "--message requires cluster version %d or later; upgrade all members (see 'etcfs status'), "
	                    "or omit the option",
	                    KV_CLUSTER_WHY);
}
