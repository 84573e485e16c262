/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tcp_owner.h"

#include <ifaddrs.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/owner.h"
#include "base/problem.h"

enum {
	OWNER_ANSWER_BYTES_MAX = 8192, /* usually less than 500 */
	OWNER_ANSWERS_MAX = 4,         /* one, unless an earlier question was interrupted */
};

/* One end of a connection, as IPv6 addresses it: an IPv4 address is mapped, because a socket of either family may be at
 * the other end. */
struct owner_end {
	uint8_t address[16];
	uint16_t port; /* in network byte order */
};

struct owner_question {
	struct nlmsghdr header;
	struct inet_diag_req_v2 request;
};

union owner_answer {
	struct nlmsghdr header;
	uint8_t bytes[OWNER_ANSWER_BYTES_MAX];
};

enum err tcp_owner_open(int *ret_questions)
{
	const struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
	if (fd < 0)
		return ERR_UNSUPPORTED;
	if (connect(fd, (const struct sockaddr *)&kernel, sizeof kernel) != 0) { /* so nobody else can answer */
		close(fd);
		return ERR_UNSUPPORTED;
	}
	*ret_questions = fd;
	return ERR_OK;
}

/* ---- addresses ---- */

static void owner_put_end(const struct sockaddr_storage *from, uint32_t *address, uint16_t *port)
{
	const struct sockaddr_in *four = (const struct sockaddr_in *)from;
	const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)from;
	if (from->ss_family == AF_INET6)
		memcpy(address, &six->sin6_addr, sizeof six->sin6_addr);
	else
		memcpy(address, &four->sin_addr, sizeof four->sin_addr);
	memcpy(port, from->ss_family == AF_INET6 ? &six->sin6_port : &four->sin_port, sizeof *port);
}

static struct owner_end owner_end_of(uint8_t family, const uint32_t *address, uint16_t port)
{
	struct owner_end end = {.address = {[10] = 0xff, [11] = 0xff}, .port = port};
	if (family == AF_INET6)
		memcpy(end.address, address, sizeof end.address);
	else
		memcpy(end.address + 12, address, 4);
	return end;
}

static bool owner_is_end(const struct owner_end *left, const struct owner_end *right)
{
	return memcmp(left->address, right->address, sizeof left->address) == 0 && left->port == right->port;
}

static struct owner_end owner_host_of(const struct sockaddr *from)
{
	uint32_t address[4];
	uint16_t port;
	owner_put_end((const struct sockaddr_storage *)(const void *)from, address, &port);
	return owner_end_of((uint8_t)from->sa_family, address, 0);
}

/* All of 127.0.0.0/8 belongs to this machine, although only one of those addresses is listed. */
static bool owner_may_be_local(const struct sockaddr_storage *address)
{
	static const uint8_t loopback[13] = {[10] = 0xff, [11] = 0xff, [12] = IN_LOOPBACKNET};
	const struct owner_end host = owner_host_of((const struct sockaddr *)address);
	struct ifaddrs *all;
	if (memcmp(host.address, loopback, sizeof loopback) == 0 || getifaddrs(&all) != 0)
		return true;
	bool is_local = false;
	for (const struct ifaddrs *entry = all; entry != NULL && !is_local; entry = entry->ifa_next) {
		const struct sockaddr *own = entry->ifa_addr;
		if (own != NULL && (own->sa_family == AF_INET || own->sa_family == AF_INET6)) {
			const struct owner_end own_host = owner_host_of(own);
			is_local = owner_is_end(&host, &own_host);
		}
	}
	freeifaddrs(all);
	return is_local;
}

/* ---- questions ---- */

/* Asks for the socket that is connected from `client` to `server`. */
static struct inet_diag_req_v2 owner_request(const struct sockaddr_storage *client,
                                             const struct sockaddr_storage *server)
{
	struct inet_diag_req_v2 request = {
	    .sdiag_family = (uint8_t)server->ss_family,
	    .sdiag_protocol = IPPROTO_TCP,
	    .idiag_states = UINT32_MAX,
	    .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
	};
	owner_put_end(client, request.id.idiag_src, &request.id.idiag_sport);
	owner_put_end(server, request.id.idiag_dst, &request.id.idiag_dport);
	if (client->ss_family == AF_INET6) /* set for link-local addresses, whose sockets belong to an interface */
		request.id.idiag_if = ((const struct sockaddr_in6 *)client)->sin6_scope_id;
	return request;
}

/* The kernel answers before send() returns. */
static enum err owner_ask(int questions, const struct inet_diag_req_v2 *request, struct inet_diag_msg *ret_answer)
{
	static _Atomic uint32_t number; /* only tells the answer from that to an earlier question */
	struct owner_question question = {.header = {.nlmsg_len = sizeof question,
	                                             .nlmsg_type = SOCK_DIAG_BY_FAMILY,
	                                             .nlmsg_flags = NLM_F_REQUEST,
	                                             .nlmsg_seq = ++number},
	                                  .request = *request};
	if (send(questions, &question, sizeof question, 0) != (ssize_t)sizeof question)
		return ERR_NOT_FOUND;
	for (size_t turn = 0; turn < OWNER_ANSWERS_MAX; turn++) {
		union owner_answer answer;
		ssize_t size = recv(questions, &answer, sizeof answer, MSG_DONTWAIT);
		if (size < (ssize_t)sizeof answer.header)
			return ERR_NOT_FOUND;
		if (answer.header.nlmsg_seq != question.header.nlmsg_seq)
			continue;
		if (answer.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || size < (ssize_t)NLMSG_LENGTH(sizeof *ret_answer))
			return ERR_NOT_FOUND;
		memcpy(ret_answer, NLMSG_DATA(&answer.header), sizeof *ret_answer);
		return ERR_OK;
	}
	return ERR_NOT_FOUND;
}

static enum err owner_ask_for_listener(int questions, const struct sockaddr_storage *address,
                                       struct inet_diag_msg *ret_answer)
{
	const struct sockaddr_storage nobody = {.ss_family = address->ss_family};
	const struct inet_diag_req_v2 request = owner_request(address, &nobody);
	return owner_ask(questions, &request, ret_answer);
}

bool tcp_owner_is_told(int questions, int listener)
{
	struct sockaddr_storage address = {0};
	socklen_t size = sizeof address;
	struct inet_diag_msg answer;
	return getsockname(listener, (struct sockaddr *)&address, &size) == 0 &&
	       owner_ask_for_listener(questions, &address, &answer) == ERR_OK;
}

/* ---- answers ---- */

/* A client may have sent everything, and closed its sending side. Sockets in other states have no owner yet or any
 * more. */
static bool owner_has_connected(const struct inet_diag_msg *answer)
{
	bool is_connected = answer->idiag_state == TCP_ESTABLISHED || answer->idiag_state == TCP_FIN_WAIT1 ||
	                    answer->idiag_state == TCP_FIN_WAIT2;
	return is_connected && answer->idiag_inode != 0;
}

static bool owner_is_between(const struct inet_diag_msg *answer, const struct inet_diag_req_v2 *request)
{
	const struct inet_diag_sockid *asked = &request->id, *told = &answer->id;
	struct owner_end client = owner_end_of(request->sdiag_family, asked->idiag_src, asked->idiag_sport),
	                 server = owner_end_of(request->sdiag_family, asked->idiag_dst, asked->idiag_dport),
	                 source = owner_end_of(answer->idiag_family, told->idiag_src, told->idiag_sport),
	                 target = owner_end_of(answer->idiag_family, told->idiag_dst, told->idiag_dport);
	return owner_is_end(&client, &source) && owner_is_end(&server, &target);
}

enum err tcp_owner_find(int questions, int fd, struct tcp_owner *ret_owner)
{
	struct sockaddr_storage client = {0}, server = {0}, still;
	socklen_t client_size = sizeof client, server_size = sizeof server, still_size = sizeof still;
	struct inet_diag_msg answer;
	if (getpeername(fd, (struct sockaddr *)&client, &client_size) != 0 ||
	    getsockname(fd, (struct sockaddr *)&server, &server_size) != 0)
		return ERR_NOT_FOUND;
	const struct inet_diag_req_v2 request = owner_request(&client, &server);
	if (owner_ask(questions, &request, &answer) != ERR_OK || !owner_has_connected(&answer) ||
	    !owner_is_between(&answer, &request))
		return ERR_NOT_FOUND;
	/* It fails after a reset. Before that, no other client can have connected with the same addresses and ports. */
	if (getpeername(fd, (struct sockaddr *)&still, &still_size) != 0)
		return ERR_NOT_FOUND;
	*ret_owner = (struct tcp_owner){.uid = answer.idiag_uid, .inode = answer.idiag_inode};
	return ERR_OK;
}

/* A connection that we have dialled has no owner until the other program accepts it. Until then, it belongs to that
 * program's listener, and ends with it. */
static enum err owner_find_party(int questions, const struct tcp_ends *ends, uint32_t *ret_uid)
{
	struct inet_diag_msg answer;
	const struct inet_diag_req_v2 request = owner_request(&ends->theirs, &ends->ours);
	TRY(owner_ask(questions, &request, &answer));
	if (!owner_is_between(&answer, &request))
		return ERR_NOT_FOUND;
	if (!owner_has_connected(&answer)) {
		bool is_queued = answer.idiag_state == TCP_ESTABLISHED || answer.idiag_state == TCP_SYN_RECV;
		if (!ends->we_dialled || !is_queued)
			return ERR_NOT_FOUND;
		TRY(owner_ask_for_listener(questions, &ends->theirs, &answer));
	}
	*ret_uid = answer.idiag_uid;
	return ERR_OK;
}

/* A user can send data and then reset the connection, which leaves no socket to find. So the address decides whether
 * the other end is local, and a local one that we cannot find is not trusted. */
enum tcp_party tcp_owner_judge(const struct tcp_ends *ends)
{
	int questions;
	uint32_t uid;
	enum err err = tcp_owner_open(&questions);
	if (err == ERR_OK) {
		err = owner_find_party(questions, ends, &uid);
		close(questions);
	}
	if (err == ERR_OK)
		return owner_is_trusted(uid) ? TCP_PARTY_TRUSTED : TCP_PARTY_FOREIGN;
	return owner_may_be_local(&ends->theirs) ? TCP_PARTY_UNKNOWN : TCP_PARTY_REMOTE;
}
