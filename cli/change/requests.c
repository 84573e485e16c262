/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of requests that change files. */
#include <inttypes.h>
#include <unistd.h>

#include "base/proto.h"
#include "cli/change/change.h"
#include "client/node/client.h"

/* All responses have these fields, under the same names. */
#define RESULT_OF(answer, kept)                                                                                        \
	((struct change_result){(answer)->changes, (answer)->n_changes, (answer)->revision, (kept), &(answer)->base})
#define CHANGE_OF(sender, asked)                                                                                       \
	.invocation = invocation, .arena = arena, .send = (sender), .request = (asked),                                \
	.path = proto_bytes((asked)->path)

Etcfs__Control__Shown *change_unless_changed_since(int64_t revision, struct arena *arena)
{
	Etcfs__Control__Shown *shown = arena_take(arena, sizeof *shown);
	*shown = (Etcfs__Control__Shown){.base = PROTO_BASE(etcfs__control__shown), .revision = revision};
	return shown;
}

enum cli_exit change_find_revision(const struct invocation *invocation, struct arena *arena, int64_t *ret_revision)
{
	const Etcfs__Control__ImportRequest nothing = {
	    .base = PROTO_BASE(etcfs__control__import_request), .more = true, .dry_run = true};
	const Etcfs__Control__ImportResponse *response;
	TRY_EXIT(client_ask(invocation, "import", &nothing.base, arena, &response));
	*ret_revision = response->at_revision;
	return EXIT_OK;
}

enum cli_exit change_send(struct change *change, const char *method, const ProtobufCMessage *request,
                          struct arena *arena, void *ret_response)
{
	if (change->may_repeat)
		return client_attempt(change->invocation, method, request, arena, ret_response, &change->has_conflict);
	return client_ask(change->invocation, method, request, arena, ret_response);
}

/* ---- apply and amend ---- */

static enum cli_exit request_send_files(struct change *change, const char *method)
{
	const Etcfs__Control__ApplyResponse *response;
	TRY_EXIT(change_send(change, method, change->request, change->arena, &response));
	change->result = RESULT_OF(response, 0);
	change->leaves_kubernetes = response->left_kubernetes;
	change->planned_at = response->at_revision;
	return EXIT_OK;
}

static enum cli_exit apply_send(struct change *change, enum change_step step)
{
	Etcfs__Control__ApplyRequest *request = change->request;
	request->dry_run = step == CHANGE_PLAN;
	return request_send_files(change, "apply");
}

struct change change_of_apply(const struct invocation *invocation, Etcfs__Control__ApplyRequest *request,
                              struct arena *arena)
{
	request->uid = geteuid();
	request->gid = getegid();
	return (struct change){CHANGE_OF(apply_send, request), .shown = &request->shown,
	                       .files = {request->files, request->n_files}};
}

static enum cli_exit amend_send(struct change *change, enum change_step step)
{
	Etcfs__Control__AmendRequest *request = change->request;
	request->dry_run = step == CHANGE_PLAN;
	if (request->n_files + request->n_removed != 0)
		return request_send_files(change, "amend");
	/* The daemon would refuse even an empty request if somebody else has changed the directory. */
	const Etcfs__Control__ApplyResponse none = {.base = PROTO_BASE(etcfs__control__apply_response),
	                                            .at_revision = request->base_revision};
	change->result.response = control_copy(&none.base, change->arena);
	return EXIT_OK;
}

struct change change_of_amend(const struct invocation *invocation, Etcfs__Control__AmendRequest *request,
                              struct arena *arena)
{
	return (struct change){CHANGE_OF(amend_send, request), .files = {request->files, request->n_files}};
}

/* ---- import ---- */

static enum cli_exit import_send(struct change *change, enum change_step step)
{
	Etcfs__Control__ImportRequest *request = change->request;
	const Etcfs__Control__ImportResponse *response;
	request->dry_run = step == CHANGE_PLAN;
	TRY_EXIT(change_send(change, "import", &request->base, change->arena, &response));
	change->result = RESULT_OF(response, response->kept_owners);
	change->leaves_kubernetes = response->left_kubernetes;
	change->planned_at = response->at_revision;
	return EXIT_OK;
}

struct change change_of_import(const struct invocation *invocation, Etcfs__Control__ImportRequest *request,
                               struct arena *arena)
{
	return (struct change){CHANGE_OF(import_send, request), .shown = &request->shown,
	                       .files = {request->files, request->n_files}, .goes_back = true};
}

/* ---- restore ---- */

/* The response has the revision that is restored, but not the current one. An age such as -10m must still mean the same
 * revision when the change is committed. */
static enum cli_exit restore_send(struct change *change, enum change_step step)
{
	Etcfs__Control__RestoreRequest *request = change->request;
	const Etcfs__Control__RestoreResponse *response;
	request->dry_run = step == CHANGE_PLAN;
	if (step == CHANGE_PLAN)
		TRY_EXIT(change_find_revision(change->invocation, change->arena, &change->planned_at));
	TRY_EXIT(change_send(change, "restore", &request->base, change->arena, &response));
	change->result = RESULT_OF(response, response->kept_owners);
	change->leaves_kubernetes = response->left_kubernetes;
	change->past_revision = response->at_revision;
	request->when = arena_format(change->arena, "%" PRId64, response->at_revision);
	return EXIT_OK;
}

struct change change_of_restore(const struct invocation *invocation, Etcfs__Control__RestoreRequest *request,
                                struct arena *arena)
{
	return (struct change){CHANGE_OF(restore_send, request), .shown = &request->shown, .goes_back = true};
}
