/* SPDX-License-Identifier: Apache-2.0 */
#include "api/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/control/control.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/tcp.h"

enum {
	LISTENER_BACKLOG = SOMAXCONN, /* after a restart, all clients reconnect at once */
	LISTENER_ACCEPTS_MAX = 16,    /* per turn of the loop, so that open connections get theirs */
	/* An HTTP/1.1 stream may be idle for ever. The kernel's keepalive detects a dead client. */
	LISTENER_PROBE_S = 30, /* of silence before the first probe */
	LISTENER_PROBE_AGAIN_S = 10,
	LISTENER_PROBES_MAX = 4, /* unanswered, then the connection is closed */
};

/* A connection that is not accepted would wake the loop for ever. */
static void listener_refuse(struct listener *listener)
{
	close(listener->reserve);
	int fd = accept4(listener->source.fd, NULL, NULL, SOCK_CLOEXEC);
	connection_set_complain(listener->set, fd, "connection_refused", "protocol=%s reason=\"no descriptors\"",
	                        listener->set->protocol->name);
	close(fd);
	listener->reserve = open("/dev/null", O_RDONLY | O_CLOEXEC);
}

static void listener_ready(struct reactor_source *source, uint32_t events)
{
	struct listener *listener = (struct listener *)source;
	for (int turn = 0; turn < LISTENER_ACCEPTS_MAX; turn++) {
		int fd = accept4(source->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd < 0 && (errno == EMFILE || errno == ENFILE))
			listener_refuse(listener);
		if (fd < 0)
			return;
		connection_open(listener->set, fd,
		                listener->certificate != NULL ? certificate_context(listener->certificate) : NULL);
	}
}

/* Takes the descriptor. */
static enum err listener_begin(struct listener *listener, struct connection_set *set, int fd)
{
	*listener = (struct listener){.source = {.fd = fd, .ready = listener_ready},
	                              .set = set,
	                              .reserve = open("/dev/null", O_RDONLY | O_CLOEXEC)};
	enum err err = reactor_add(set->reactor, &listener->source, EPOLLIN);
	if (err != ERR_OK) {
		close(fd);
		close(listener->reserve);
	}
	return err;
}

void listener_close(struct listener *listener)
{
	reactor_remove(listener->set->reactor, &listener->source);
	close(listener->source.fd);
	close(listener->reserve);
	free(listener->path);
}

void listener_remove(struct listener *listener)
{
	if (listener->path != NULL)
		unlink(listener->path);
	listener_close(listener);
}

/* ---- Unix sockets ---- */

static enum err listener_open_path(struct listener *listener, struct connection_set *set, const char *path,
                                   const struct control_access *access)
{
	int fd;
	enum err err = control_listen(path, access, &fd);
	if (err != ERR_OK)
		return err;
	fcntl(fd, F_SETFL, O_NONBLOCK);
	err = listener_begin(listener, set, fd);
	if (err == ERR_OK)
		listener->path = memory_dup_string(path);
	else
		unlink(path);
	return err;
}

/* The lock of the data directory shows that no other daemon listens. */
enum err listener_open_control(struct listener *listener, struct connection_set *set, const char *path)
{
	const struct control_access access = {0600, CONTROL_OWN_GROUP};
	enum err err = listener_open_path(listener, set, path, &access);
	if (err != ERR_OK)
		log_error("control_socket_failed", "path=%s reason=\"%s\"", path, err_text(err));
	return err;
}

/* ERR_OK: there is nothing, or the socket of a program that has ended. */
static enum err listener_check_path(const char *path)
{
	struct stat status;
	int fd;
	if (lstat(path, &status) != 0)
		return errno == ENOENT ? ERR_OK : err_from_errno(errno);
	if (!S_ISSOCK(status.st_mode))
		return ERR_EXISTS;
	enum err err = control_connect(path, &fd);
	if (err != ERR_OK)
		return err == ERR_UNREACHABLE || err == ERR_NOT_FOUND ? ERR_OK : err;
	close(fd);
	return ERR_ADDRESS_IN_USE;
}

static const char *listener_path_remedy(enum err err)
{
	if (err == ERR_ADDRESS_IN_USE)
		return "another program is listening there; find it with 'ss -lxp', or choose another path in "
		       "--listen-client-urls";
	if (err == ERR_EXISTS)
		return "the file exists and is not a socket; remove it, or choose another path in --listen-client-urls";
	if (err == ERR_NOT_FOUND)
		return "create the socket's directory";
	return "see --listen-client-urls";
}

static enum err listener_open_local(struct listener *listener, struct connection_set *set,
                                    const struct api_address *address)
{
	const struct control_access access = {address->socket_mode, address->socket_group};
	enum err err = listener_check_path(address->path);
	if (err == ERR_OK)
		err = listener_open_path(listener, set, address->path, &access);
	if (err != ERR_OK)
		log_error("listen_failed", "path=%s reason=\"%s\" remedy=\"%s\"", address->path, err_text(err),
		          listener_path_remedy(err));
	return err;
}

/* ---- TCP ---- */

static enum err listener_err_of_errno(int error)
{
	switch (error) {
	case EADDRINUSE:
		return ERR_ADDRESS_IN_USE;
	case EADDRNOTAVAIL:
	case EAFNOSUPPORT:
		return ERR_ADDRESS_INVALID;
	case EACCES:
		return ERR_PERMISSION;
	default:
		return ERR_LIMIT;
	}
}

/* The name of the option follows. */
static const char *listener_remedy(enum err err)
{
	if (err == ERR_ADDRESS_IN_USE)
		return "another program is listening there; find it with 'ss -ltnp', or choose another port in";
	if (err == ERR_ADDRESS_INVALID)
		return "use one of this machine's addresses in";
	return "see";
}

/* Accepted sockets inherit all of these. */
static void listener_set_options(int fd)
{
	static const struct {
		int level, name, value;
	} options[] = {
	    {IPPROTO_TCP, TCP_NODELAY, 1},
	    {SOL_SOCKET, SO_KEEPALIVE, 1},
	    {IPPROTO_TCP, TCP_KEEPIDLE, LISTENER_PROBE_S},
	    {IPPROTO_TCP, TCP_KEEPINTVL, LISTENER_PROBE_AGAIN_S},
	    {IPPROTO_TCP, TCP_KEEPCNT, LISTENER_PROBES_MAX},
	};
	for (size_t at = 0; at < sizeof options / sizeof *options; at++)
		setsockopt(fd, options[at].level, options[at].name, &options[at].value, sizeof options[at].value);
}

static enum err listener_bind(const struct addrinfo *info, int *ret_fd)
{
	int fd = -1, error = tcp_bind(info, TCP_SINGLE_STACK, &fd);
	if (error != 0)
		return listener_err_of_errno(error);
	listener_set_options(fd);
	if (listen(fd, LISTENER_BACKLOG) == 0) {
		*ret_fd = fd;
		return ERR_OK;
	}
	enum err err = listener_err_of_errno(errno);
	close(fd);
	return err;
}

static enum err listener_open_tcp(struct listener *listener, struct connection_set *set,
                                  const struct api_address *address)
{
	struct addrinfo *list;
	int fd = -1, failure = tcp_resolve(address->host, address->port, &list);
	if (failure != 0) {
		log_error("listen_failed", "address=%s:%s reason=\"%s\"", address->host, address->port,
		          gai_strerror(failure));
		return ERR_ADDRESS_INVALID;
	}
	enum err err = ERR_ADDRESS_INVALID;
	for (const struct addrinfo *at = list; at != NULL && err == ERR_ADDRESS_INVALID; at = at->ai_next)
		err = listener_bind(at, &fd);
	freeaddrinfo(list);
	if (err != ERR_OK) {
		log_error("listen_failed", "address=%s:%s reason=\"%s\" remedy=\"%s %s\"", address->host, address->port,
		          err_text(err), listener_remedy(err), set->protocol->option);
		return err;
	}
	return listener_begin(listener, set, fd);
}

enum err listener_open(struct listener *listener, struct connection_set *set, const struct api_address *address)
{
	return address->path != NULL ? listener_open_local(listener, set, address)
	                             : listener_open_tcp(listener, set, address);
}

size_t listener_open_others(struct listener listeners[LISTENER_OTHERS_MAX], struct connection_set *set,
                            const struct api_address *address)
{
	struct addrinfo *list;
	size_t count = 0;
	if (address->path != NULL || tcp_resolve(address->host, address->port, &list) != 0)
		return 0;
	for (const struct addrinfo *at = list; at != NULL && count < LISTENER_OTHERS_MAX; at = at->ai_next) {
		int fd = -1;
		count += listener_bind(at, &fd) == ERR_OK && listener_begin(&listeners[count], set, fd) == ERR_OK;
	}
	freeaddrinfo(list);
	return count;
}
