/* SPDX-License-Identifier: Apache-2.0 */
/* Real sockets of this machine, made by root and by nobody. */
#include <arpa/inet.h>
#include <grp.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/service/client.h"
#include "base/log.h"
#include "tests/unit/unit.h"

enum { NOBODY = 65534, GROUPS = 3 };

static struct reactor *reactor;
static struct clients *clients;
static struct credentials *found;

/* ---- sockets ---- */

static struct sockaddr_in6 address_of(const char *text, uint16_t port)
{
	struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_port = port};
	assert_int_equal(inet_pton(AF_INET6, text, &address.sin6_addr), 1);
	return address;
}

static uint16_t port_of(int fd)
{
	struct sockaddr_in6 address;
	socklen_t size = sizeof address;
	assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
	return address.sin6_port;
}

static int bound(const char *address, uint16_t port)
{
	int one = 1, zero = 0, fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in6 source = address_of(address, port);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
	setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &zero, sizeof zero);
	assert_int_equal(bind(fd, (struct sockaddr *)&source, sizeof source), 0);
	return fd;
}

static int listening(const char *address)
{
	int fd = bound(address, 0);
	assert_int_equal(listen(fd, 8), 0);
	return fd;
}

static void join(int fd, const char *address, uint16_t port)
{
	struct sockaddr_in6 target = address_of(address, port);
	assert_int_equal(connect(fd, (struct sockaddr *)&target, sizeof target), 0);
}

static int accepted(int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	assert_true(fd >= 0);
	return fd;
}

/* ---- the user behind a socket ---- */

static void client_is_found(struct client_wait *wait, struct credentials *credentials)
{
	found = credentials;
}

/* Waits for the groups. */
static struct caller caller_of(int fd)
{
	struct client_wait wait = {.found = client_is_found};
	found = clients_find(clients, fd, &wait);
	if (found == NULL) {
		clients_stop(clients);
		reactor_settle(reactor);
		clients_free(clients);
		clients = clients_new(reactor);
	}
	assert_non_null(found);
	struct caller caller = found->caller;
	credentials_unref(found);
	return caller;
}

static void is_user(int fd, uint32_t uid)
{
	struct caller caller = caller_of(fd);
	/* An ordinary user who runs the daemon counts as the daemon itself. */
	assert_int_equal(caller.kind, uid != 0 && uid == geteuid() ? CALLER_PROGRAM : CALLER_CLIENT);
	assert_int_equal(caller.uid, uid);
	close(fd);
}

static void is_stranger(int fd)
{
	struct caller caller = caller_of(fd);
	assert_int_equal(caller.kind, CALLER_STRANGER);
	assert_int_equal(caller.uid, CALLER_NOBODY);
	assert_int_equal(caller.gid, CALLER_NOBODY);
	assert_int_equal(caller.group_count, 0);
	close(fd);
}

/* Runs `act` as another user, and returns once it has run. The process ends when it is told to. */
static pid_t as_nobody(void (*act)(void *argument), void *argument, int *ret_end)
{
	int acted[2], ends[2];
	char byte;
	assert_int_equal(pipe(acted) | pipe(ends), 0);
	pid_t pid = fork();
	if (pid == 0) {
		close(ends[1]);
		close(acted[0]);
		if (setgroups(0, NULL) != 0 || setgid(NOBODY) != 0 || setuid(NOBODY) != 0)
			_exit(1);
		act(argument);
		close(acted[1]);
		_exit(read(ends[0], &byte, 1) == 0 ? 0 : 1);
	}
	close(acted[1]);
	close(ends[0]);
	assert_int_equal(read(acted[0], &byte, 1), 0);
	close(acted[0]);
	*ret_end = ends[1];
	return pid;
}

static void leave(pid_t pid, int end)
{
	int status;
	close(end);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

struct route {
	const char *from, *to;
	uint16_t source, target;
};

static void connect_along(void *argument)
{
	const struct route *route = argument;
	const struct linger reset = {.l_onoff = 1}; /* so its port is free at once when it ends */
	int fd = bound(route->from, route->source);
	if (route->source != 0)
		setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
	join(fd, route->to, route->target);
}

static int begin(void **state)
{
	log_level_set(LOG_ERROR_LEVEL);
	assert_int_equal(reactor_new(&reactor), ERR_OK);
	clients = clients_new(reactor);
	return 0;
}

static int end(void **state)
{
	clients_stop(clients);
	reactor_settle(reactor);
	clients_free(clients);
	reactor_free(reactor);
	return 0;
}

static void only_root(void)
{
	if (geteuid() != 0)
		unit_skip("needs root");
}

/* ---- the cases ---- */

static void a_tcp_client_is_its_user(void **state)
{
	static const struct route routes[] = {{"::1", "::1", 0, 0}, {"::ffff:127.0.0.1", "::ffff:127.0.0.1", 0, 0}};
	only_root();
	for (size_t at = 0; at < 2; at++) {
		int end, listener = listening(at == 0 ? "::1" : "::");
		struct route route = routes[at];
		route.target = port_of(listener);
		pid_t pid = as_nobody(connect_along, &route, &end);
		is_user(accepted(listener), NOBODY);
		leave(pid, end);
		int fd = bound(route.from, 0);
		join(fd, route.to, route.target);
		is_user(accepted(listener), 0);
		close(fd);
		close(listener);
	}
}

/* An IPv4 socket connects to an IPv6 one, and the reverse. */
static void families_may_differ(void **state)
{
	int six = listening("::"), four = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in target = {
	    .sin_family = AF_INET, .sin_port = port_of(six), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	assert_int_equal(connect(four, (struct sockaddr *)&target, sizeof target), 0);
	is_user(accepted(six), geteuid());
	close(four);
	close(six);
	four = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(listen(four, 8), 0);
	socklen_t size = sizeof target;
	assert_int_equal(getsockname(four, (struct sockaddr *)&target, &size), 0);
	six = bound("::ffff:127.0.0.1", 0);
	join(six, "::ffff:127.0.0.1", target.sin_port);
	is_user(accepted(four), geteuid());
	close(six);
	close(four);
}

static void a_client_that_sends_no_more_is_known(void **state)
{
	int listener = listening("::1"), fd = bound("::1", 0);
	join(fd, "::1", port_of(listener));
	assert_int_equal(shutdown(fd, SHUT_WR), 0);
	is_user(accepted(listener), geteuid());
	close(fd);
	close(listener);
}

static void a_client_that_has_ended_is_a_stranger(void **state)
{
	int end, listener = listening("::1");
	struct route route = {"::1", "::1", 0, port_of(listener)};
	only_root();
	pid_t pid = as_nobody(connect_along, &route, &end);
	leave(pid, end);
	is_stranger(accepted(listener));
	close(listener);
}

/* ---- another machine ---- */

static void run_ip(const char *const *words)
{
	int status;
	pid_t pid = fork();
	if (pid == 0) {
		execvp("ip", (char *const *)words);
		_exit(3);
	}
	if (waitpid(pid, &status, 0) != pid || status != 0)
		_exit(3);
}

static void plug_in(const char *device, const char *address)
{
	run_ip((const char *const[]){"ip", "address", "add", address, "dev", device, NULL});
	run_ip((const char *const[]){"ip", "link", "set", device, "up", NULL});
}

/* In a network of its own. */
static void connect_from_afar(const struct route *route, int ready, int wired)
{
	char byte;
	if (unshare(CLONE_NEWNET) != 0 || write(ready, "", 1) != 1 || read(wired, &byte, 1) != 1)
		_exit(3);
	plug_in("afar", "10.0.0.2/24");
	connect_along((void *)route);
	_exit(read(wired, &byte, 1) == 0 ? 0 : 3);
}

/* Exits with 0 if a client on another machine is a stranger, although root listens on its port. */
static void serve_afar(void)
{
	int ready[2], wired[2];
	char byte;
	if (unshare(CLONE_NEWNET) != 0 || pipe(ready) != 0 || pipe(wired) != 0)
		_exit(3);
	clients = clients_new(reactor); /* it asks about the network in which it was made */
	int listener = listening("::"), other = listening("::");
	const struct route route = {"::ffff:10.0.0.2", "::ffff:10.0.0.1", port_of(other), port_of(listener)};
	pid_t pid = fork();
	if (pid == 0) {
		close(wired[1]);
		connect_from_afar(&route, ready[1], wired[0]);
	}
	if (read(ready[0], &byte, 1) != 1)
		_exit(3);
	char space[16];
	snprintf(space, sizeof space, "%d", (int)pid);
	run_ip((const char *const[]){"ip", "link", "add", "near", "type", "veth", "peer", "name", "afar", "netns",
	                             space, NULL});
	plug_in("near", "10.0.0.1/24");
	if (write(wired[1], "", 1) != 1)
		_exit(3);
	struct client_wait wait;
	const struct credentials *credentials = clients_find(clients, accepted(listener), &wait);
	close(wired[1]);
	_exit(credentials != NULL && credentials->caller.kind == CALLER_STRANGER ? 0 : 2);
}

static void a_listener_on_the_port_of_a_stranger_is_not_the_client(void **state)
{
	int status;
	UNIT_NEED(CAP_SYS_ADMIN);
	UNIT_NEED(CAP_NET_ADMIN);
	pid_t pid = fork();
	if (pid == 0)
		serve_afar();
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

/* ---- a client that leaves while the kernel is asked ---- */

static struct {
	const struct route *route; /* NULL: nothing happens */
	pid_t pid;
	int end, next;
} meanwhile;

/* Here tcp_owner_find() asks the kernel. */
ssize_t __real_send(int fd, const void *data, size_t size, int flags);
ssize_t __wrap_send(int fd, const void *data, size_t size, int flags);
ssize_t __wrap_send(int fd, const void *data, size_t size, int flags)
{
	const struct route *route = meanwhile.route;
	if (route != NULL) {
		meanwhile.route = NULL;
		leave(meanwhile.pid, meanwhile.end);
		meanwhile.next = bound(route->from, route->source);
		join(meanwhile.next, route->to, route->target);
	}
	return __real_send(fd, data, size, flags);
}

/* Otherwise root would be taken for the author of what the first client has sent. */
static void the_next_client_on_the_same_port_is_somebody_else(void **state)
{
	int listener = listening("::1"), fd = bound("::1", 0);
	const struct route route = {"::1", "::1", port_of(fd), port_of(listener)};
	only_root();
	close(fd);
	meanwhile.pid = as_nobody(connect_along, (void *)&route, &meanwhile.end);
	fd = accepted(listener);
	meanwhile.route = &route;
	is_stranger(fd);
	is_user(accepted(listener), 0);
	close(meanwhile.next);
	close(listener);
}

/* ---- groups ---- */

/* Groups of a process, not those of the databases. */
static void the_client_of_a_unix_socket_has_its_groups(void **state)
{
	static const gid_t groups[GROUPS] = {4242, 5, 4243};
	int pair[2], status;
	only_root();
	pid_t pid = fork();
	if (pid == 0) {
		if (setgroups(GROUPS, groups) != 0 || setgid(5) != 0 || setuid(NOBODY) != 0 ||
		    socketpair(AF_UNIX, SOCK_STREAM, 0, pair) != 0)
			_exit(1);
		struct client_wait wait;
		const struct credentials *credentials = clients_find(clients, pair[0], &wait);
		const struct caller *caller = &credentials->caller;
		/* The user is also that of the daemon, and so trusted. */
		bool is_right = caller->kind == CALLER_PROGRAM && caller->uid == NOBODY && caller->gid == 5 &&
		                caller->group_count == 2 && caller_is_of_group(caller, 4242) &&
		                caller_is_of_group(caller, 4243);
		_exit(is_right ? 0 : 2);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static struct credentials *known;

static void other_is_found(struct client_wait *wait, struct credentials *credentials)
{
	known = credentials;
}

static void groups_are_looked_up_once(void **state)
{
	int end, listener = listening("::1");
	struct route route = {"::1", "::1", 0, port_of(listener)};
	struct client_wait first = {.found = client_is_found}, second = first, third = {.found = other_is_found};
	only_root();
	pid_t one = as_nobody(connect_along, &route, &end);
	int fd = accepted(listener);
	assert_null(clients_find(clients, fd, &first));
	assert_null(clients_find(clients, fd, &second));
	assert_null(clients_find(clients, fd, &third));
	clients_forget(&first); /* its connection is closed */
	clients_stop(clients);
	reactor_settle(reactor);
	assert_ptr_equal(known, found);
	assert_int_equal(known->caller.gid, NOBODY);
	credentials_unref(known);
	credentials_unref(found);
	leave(one, end);
	close(fd);
	close(listener);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    CASE(a_tcp_client_is_its_user),
	    CASE(families_may_differ),
	    CASE(a_client_that_sends_no_more_is_known),
	    CASE(a_client_that_has_ended_is_a_stranger),
	    CASE(a_listener_on_the_port_of_a_stranger_is_not_the_client),
	    CASE(the_next_client_on_the_same_port_is_somebody_else),
	    CASE(the_client_of_a_unix_socket_has_its_groups),
	    CASE(groups_are_looked_up_once),
	};
	return UNIT_RUN(tests);
}
