/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out who makes a call, and judges it by the roles, before its row begins. Source: etcd 3.7's
 * server/auth/store.go, and the checks of its services.
 *
 *     new ── its token is from a newer state than this node's: barrier ──┐
 *      └──────────────────────────────────────> identified <─────────────┘ ──> begun, or failed
 *
 * 1. The name of a caller comes from the token, if there is one, and else from the certificate (struct caller).
 * 2. rpc_method.needs says what the call needs. Rights on keys are judged where the keys are: changes when they are
 *    applied, and reads in their view.
 * 3. The rights of a long call are judged again when users or roles change (struct guarded).
 *
 * On the api role.
 */
#pragma once

#include "api/auth/hashing.h"
#include "api/auth/logins.h"
#include "api/rpc/call.h"

struct gate_options {
	uint64_t token_ttl_s;                 /* 0: LOGINS_TTL_S */
	const struct sign_options *token_key; /* tokens are JSON Web Tokens; NULL: our own form */
	unsigned password_cost;               /* of new hashes; 0: PASSWORD_COST */
	const char *tokens_path;              /* see logins_save(); NULL: none; must outlive the gate */
	const char *key_path;                 /* has the private key of this member's tokens; NULL: a new key */
};

struct gate;
/* ERR_INVALID: the key of the tokens; logged. */
enum err gate_new(const struct service *service, const struct gate_options *options, struct gate **ret_gate);
/* Waits for the work that has begun. Call it before reactor_free(), and gate_free() after it. */
void gate_stop(struct gate *gate);
void gate_free(struct gate *gate);

/* ---- calls ---- */

/* Begins the row of the call, or fails the call: now, or after a barrier. */
void gate_begin(struct rpc_call *call);
/* Finds out who sends a request of a stream: call->caller. ERR_BAD_TOKEN. */
enum err gate_identify(struct rpc_call *call);
/* Are users enabled? */
bool gate_has_users(struct gate *gate);
/* Do roles count for this call, and not the permissions of files? */
bool gate_roles_count(const struct rpc_call *call);
/* A user, or somebody with a certificate of the clients' CA? Otherwise ERR_NO_USER. */
enum err gate_ask_for_user(const struct rpc_call *call);
/* Has the user the role root? Only while roles count. */
bool gate_is_root(const struct rpc_call *call);
/* Do the roles give this right? ERR_OK also if they do not count. After ERR_PERMISSION, fail the call or report it,
 * while the bytes of `wanted` are valid. */
enum err gate_ask_for(struct rpc_call *call, const struct kv_grant *wanted);
/* Reports to the log and to the audit log whom the roles have refused something, if `err` says so. Returns the error
 * for the client: ERR_NO_USER if it is no user, because etcd's client for Go then logs in. */
enum err gate_report(struct rpc_call *call, enum err err);
/* The same, with the error as the answers of watches have it: as Go prints a status. */
const char *gate_reason(struct rpc_call *call, enum err err, struct arena *arena);

/* ---- long calls ---- */

/* A part of a call that uses its rights for as long as it lasts. Embedded in its owner. */
struct guarded {
	TAILQ_ENTRY(guarded) next;
	uint64_t judged; /* by this state of the users */
	/* Users or roles have changed: asks again. False: the part has ended, and may be freed. */
	bool (*judge)(struct guarded *guarded);
};
/* The rights were judged in this turn of the loop. */
void gate_guard(struct gate *gate, struct guarded *guarded);
void gate_unguard(struct gate *gate, struct guarded *guarded);
/* Call it before each use. False: users or roles have changed, and the part has ended. */
[[nodiscard]] bool gate_still_allows(struct gate *gate, struct guarded *guarded);
/* Was the user of the token deleted? ERR_BAD_TOKEN. As in etcd, its end by time or by a new password does not count. */
enum err gate_look_again(const struct rpc_call *call);

/* ---- passwords ---- */

const struct logins *gate_logins(const struct gate *gate);
unsigned gate_password_cost(const struct gate *gate);
struct hashing *gate_hashing(const struct gate *gate);
