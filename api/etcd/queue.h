/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keys below one prefix as a queue: the key that was created first is at the head. A call takes a place with a key that
 * is attached to a lease, and waits until the key is the first. Source: etcd client/v3/concurrency.
 *
 *     begun --grant, if it has no lease--> put --is the first--------------------------> first
 *                                           '-- waits for the one before it to go --> checked again --> first, or lost
 *
 * If a call ends before its key is the first, it deletes the key, unless it found the key there, and revokes the lease
 * if it was granted here. On the api role.
 */
#pragma once

#include "api/events/events.h"
#include "api/rpc/rpc.h"

enum {
	QUEUE_TTL_S = 60,          /* of a lease that the client did not provide */
	QUEUE_BYTES_MAX = 4 << 20, /* size of a queue: about ten thousand waiting clients */
};

struct queue_place;
struct queue_options {
	struct bytes name; /* of the queue, whose keys are below "NAME/"; in the call's arena */
	struct bytes value;
	int64_t lease;    /* 0: a new one */
	bool sets_value;  /* also if the key exists already */
	const char *lost; /* the error if the key is gone when its turn comes */
	/* Called when the key is the first. revision: of the store at that time. Answers the call. */
	void (*first)(struct rpc_call *call, const struct queue_place *place, int64_t revision);
};

struct queue_place {
	struct events_watch before, own; /* watches the key before it, and its own */
	struct rpc_call *call;
	struct queue_options options;
	struct bytes prefix, key; /* in the call's arena */
	int64_t lease;
	int64_t revision;     /* the key's create revision */
	int64_t put_revision; /* of the store when the place was taken */
	bool watches_before, watches_own, made, is_first;
};

/* call->state is the place until queue_ended(). */
void queue_begin(struct rpc_call *call, const struct queue_options *options);
void queue_ended(struct rpc_call *call);

/* May the caller read the queue, by the roles? As gate_ask_for(). */
enum err queue_ask(struct rpc_call *call, struct bytes prefix);
/* May the caller know whether there is a queue? The same, and the permissions of its directory. */
enum err queue_ask_for_names(struct rpc_call *call, struct bytes prefix);
/* In the arena. */
struct bytes queue_prefix(struct bytes name, struct arena *arena);
/* The head of the queue at a revision; 0: of the view. Takes the view. ERR_NOT_FOUND: the queue is empty. ERR_LIMIT:
 * QUEUE_BYTES_MAX. */
enum err queue_head(struct kv_view *view, struct bytes prefix, int64_t revision, struct arena *arena,
                    struct kv_record *ret_record);
/* Fails the call as etcd's services Lock and Election do: they are clients of etcd themselves, and the code of an error
 * gets lost there. */
void queue_fail(struct rpc_call *call, enum err err);
