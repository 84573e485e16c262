/* SPDX-License-Identifier: Apache-2.0 */
/* A connection to the daemon. Each error is reported once, with what to do about it: in invocation.problem if the
 * caller has set that, and otherwise on standard error. */
#pragma once

#include "api/control/control.h"
#include "client/node/locate.h"
#include "client/node/login.h"

struct client {
	struct stream stream;
	const char *path;     /* of the socket, or the URL */
	const char *token;    /* see login_token() */
	struct bytes message; /* of --message */
	struct remote remote; /* without an endpoint: the node is on this machine */
	uint32_t timeout_ms;  /* how long the daemon waits for the other nodes; 0: as configured */
	uint64_t until_ms;    /* until when to wait for the next daemon during a restart, by clock_steady_ms() */
	enum locate_trust trust;
	struct buffer call, input;
	const ProtobufCMethodDescriptor *method; /* of the call */
	bool takes_local;                        /* the command has --local, so that is a remedy */
	bool resumes;            /* the caller continues with the next daemon if this one ends, so print no error */
	bool lost;               /* the daemon closed the connection */
	bool accepts_gaps;       /* changes that were compacted before they were sent count as a lost connection */
	bool awaits_quorum;      /* a call that finds no quorum counts as a lost connection */
	bool lacked_quorum;      /* that has happened */
	bool ended;              /* the last answer of a stream: it has no content */
	bool patient;            /* waits for a daemon that is not there yet */
	bool changes;            /* the call may take effect although its answer is lost */
	unsigned repeats;        /* how many more daemons get the call if one ends without an answer */
	enum err *refusal;       /* gets the error that the daemon answers, which is then not printed; may be NULL */
	bool *conflicts;         /* is set instead of printing ERR_CONFLICT; may be NULL */
	enum err error;          /* the last one that the daemon has answered */
	struct problem *problem; /* as in the invocation; may be replaced between calls */
	struct arena *arena;
};

/* A copy of the invocation whose calls return their errors in the problem and print nothing. */
struct invocation client_quiet(const struct invocation *invocation, struct problem *problem);
/* Parses --timeout, and warns once if it has no unit. NULL gives 0. EXIT_USAGE. */
[[nodiscard]] enum cli_exit client_timeout(const char *text, uint32_t *ret_ms);
/* Whether the command names its node by a network address. */
bool client_is_remote(const struct invocation *invocation);
/* Whether the command would ask this machine's node, but none was ever set up here. */
bool client_lacks_node(const struct invocation *invocation);
/* The data directory of the node that the command asks; for a URL, the usual one of this machine. */
const char *client_data_directory(const struct invocation *invocation, struct arena *arena);
/* EXIT_NO_CONNECTION, EXIT_USAGE. The invocation is lent until client_close(). */
[[nodiscard]] enum cli_exit client_open(const struct invocation *invocation, struct arena *arena,
                                        struct client *ret_client);
/* The same, but waits for the daemon as long as it takes. */
[[nodiscard]] enum cli_exit client_open_patiently(const struct invocation *invocation, struct arena *arena,
                                                  struct client *ret_client);
/* For services: does not wait for a daemon that restarts, and prints nothing. The problem becomes client.problem. */
[[nodiscard]] enum cli_exit client_open_at_once(const struct invocation *invocation, struct arena *arena,
                                                struct client *ret_client, struct problem *ret_problem);
void client_close(struct client *client);

/* Calls a method of the service Node in api/control/control.proto. If the daemon ends before it has read the call, the
 * next daemon gets it. */
[[nodiscard]] enum cli_exit client_send(struct client *client, const char *method, bool local,
                                        const ProtobufCMessage *request);
/* Reads the response of the next answer into `arena`. patience_ms < 0: waits without limit. ret_response is the address
 * of a pointer to the method's response. */
[[nodiscard]] enum cli_exit client_receive(struct client *client, int patience_ms, struct arena *arena,
                                           void *ret_response);

/* Waits for the next answer, at most that long. True: there is one, or the connection has ended, so client_receive()
 * does not wait. */
[[nodiscard]] bool client_hears(struct client *client, uint64_t wait_ms);

/* Makes one call, on a connection of its own unless a read finds a kept one (client/node/kept.h). If the daemon ends
 * without an answer, the next one gets a read again, but never a change. */
[[nodiscard]] enum cli_exit client_ask(const struct invocation *invocation, const char *method,
                                       const ProtobufCMessage *request, struct arena *arena, void *ret_response);
/* The same, but returns the daemon's error, and does not print it. ERR_UNREACHABLE: there was no answer. */
enum err client_try(const struct invocation *invocation, const char *method, const ProtobufCMessage *request,
                    struct arena *arena, void *ret_response);
/* As client_ask(), but a conflict with another change is not printed, and sets *ret_conflicts. */
[[nodiscard]] enum cli_exit client_attempt(const struct invocation *invocation, const char *method,
                                           const ProtobufCMessage *request, struct arena *arena, void *ret_response,
                                           bool *ret_conflicts);
/* As client_ask(), for a change. Prints the response only as JSON. */
[[nodiscard]] enum cli_exit client_change(const struct invocation *invocation, const char *method,
                                          const ProtobufCMessage *request, struct arena *arena);

/* Fails with an explanation if the daemon's release, as its status names it, is too old for this program. */
[[nodiscard]] enum cli_exit client_check_release(const struct invocation *invocation, const char *release);
