/* SPDX-License-Identifier: Apache-2.0 */
#include "client/node/login.h"

#include <stdlib.h>
#include <string.h>

#include "api/control/control.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/proto.h"
#include "client/terminal/terminal.h"

#define LOGIN_NEEDS_QUORUM "; logging in requires a quorum, so run 'etcfs status' on that node to check the cluster"

enum {
	LOGIN_PASSWORD_BYTES_MAX = 256,
	LOGIN_ANSWER_BYTES_MAX = 64 << 10,
	LOGIN_KEPT_MS = 200 * 1000, /* the daemon accepts an unused token for 300 s */
};

/* A command may need several connections. */
static struct {
	char *name, password[LOGIN_PASSWORD_BYTES_MAX];
	char *token;
	uint64_t begun_ms;
} login;

static enum cli_exit login_read_user(const struct invocation *invocation, const char *user)
{
	const char *colon = strchr(user, ':');
	char question[128];
	login.name = memory_format("%.*s", (int)(colon != NULL ? colon - user : (ptrdiff_t)strlen(user)), user);
	if (colon != NULL && strlen(colon + 1) >= sizeof login.password)
		return command_fail_to(invocation->problem, EXIT_USAGE, "--user: the password is too long");
	if (colon != NULL) {
		snprintf(login.password, sizeof login.password, "%s", colon + 1);
		return EXIT_OK;
	}
	snprintf(question, sizeof question, "Password for %.80s: ", login.name);
	if (!terminal_has_person() || !terminal_ask_secret(question, login.password, sizeof login.password))
		return command_fail_to(invocation->problem, EXIT_USAGE,
		                       "cannot prompt for %s's password without a terminal; set ETCFS_USER=%s:PASSWORD",
		                       login.name, login.name);
	return EXIT_OK;
}

/* Returns JSON that the caller frees. */
static char *login_request(size_t *ret_size)
{
	char *text;
	FILE *file = open_memstream(&text, ret_size);
	const Etcfs__Control__LoginRequest request = {
	    .base = PROTO_BASE(etcfs__control__login_request), .name = login.name, .password = login.password};
	control_print_json(file, &request.base, CONTROL_ONE_LINE);
	fclose(file);
	return text;
}

/* ERR_TIMEOUT comes without a problem. */
static enum err login_post(const struct remote *remote, uint32_t timeout_ms, struct buffer *body,
                           struct problem *problem)
{
	struct remote_answer *answer = NULL;
	size_t size;
	char *request = login_request(&size);
	const struct remote_request ask = {.path = "/v3/auth/authenticate", .body = bytes_of(request, size)};
	enum err err = remote_ask(remote, &ask, &answer, problem);
	explicit_bzero(request, size);
	free(request);
	uint64_t until_ms = timeout_ms != 0 ? clock_steady_ms() + timeout_ms : UINT64_MAX;
	for (bool is_done = false; err == ERR_OK && !is_done && body->size < LOGIN_ANSWER_BYTES_MAX;) {
		err = remote_answer_read(answer, body, &is_done);
		if (err == ERR_OK && !is_done && body->size == 0 && clock_steady_ms() >= until_ms)
			err = ERR_TIMEOUT;
	}
	remote_answer_close(answer);
	return err;
}

static enum cli_exit login_begin(const struct invocation *invocation, const struct remote *remote, uint32_t timeout_ms,
                                 bool *lost)
{
	AUTO_ARENA struct arena arena = {0};
	AUTO_BUFFER struct buffer body;
	struct problem problem;
	buffer_init(&body, LOGIN_ANSWER_BYTES_MAX + TLS_READ_BYTES_MAX);
	enum err err = login_post(remote, timeout_ms, &body, &problem);
	if (err == ERR_TIMEOUT)
		return command_fail_to(invocation->problem, EXIT_FAILED, "%s: the login timed out" LOGIN_NEEDS_QUORUM,
		                       remote->endpoint);
	if (err == ERR_UNREACHABLE && lost != NULL) {
		*lost = true;
		return EXIT_NO_CONNECTION;
	}
	if (err != ERR_OK)
		return command_fail_to(invocation->problem, EXIT_NO_CONNECTION, "%s", problem.text);
	ProtobufCMessage *message;
	if (control_read_json(&etcfs__control__login_response__descriptor, buffer_bytes(&body), &arena, &message) !=
	    ERR_OK)
		return command_fail_to(invocation->problem, EXIT_FAILED, "%s: %s", remote->endpoint,
		                       err_text(ERR_PROTOCOL));
	const Etcfs__Control__LoginResponse *response = (const Etcfs__Control__LoginResponse *)message;
	bool is_off = strstr(response->message, "authentication is not enabled") != NULL;
	if (response->token[0] == '\0' && !is_off)
		return command_fail_to(invocation->problem, EXIT_FAILED, "%s: %s%s", remote->endpoint,
		                       response->message,
		                       strstr(response->message, "timed out") != NULL ? LOGIN_NEEDS_QUORUM : "");
	free(login.token);
	login.token = memory_dup_string(response->token);
	login.begun_ms = clock_steady_ms();
	return EXIT_OK;
}

enum cli_exit login_token(const struct invocation *invocation, const struct remote *remote, uint32_t timeout_ms,
                          bool *lost, const char **ret_token)
{
	const char *user = invocation->user != NULL ? invocation->user : getenv("ETCFS_USER");
	enum cli_exit status = EXIT_OK;
	*ret_token = "";
	if (user == NULL || user[0] == '\0')
		return EXIT_OK;
	if (login.name == NULL)
		status = login_read_user(invocation, user);
	if (status == EXIT_OK && (login.token == NULL || clock_steady_ms() - login.begun_ms > LOGIN_KEPT_MS))
		status = login_begin(invocation, remote, timeout_ms, lost);
	if (status == EXIT_OK)
		*ret_token = login.token;
	return status;
}

const char *login_name(void)
{
	return login.token != NULL && login.token[0] != '\0' ? login.name : NULL;
}
