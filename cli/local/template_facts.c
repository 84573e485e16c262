/* SPDX-License-Identifier: Apache-2.0 */
/* getifaddrs(3) omits the flags that tell a floating address from the machine's own, so this uses rtnetlink(7). */
#include "cli/local/template_facts.h"

#include <limits.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/crc32c.h"

enum {
	FACTS_MESSAGE_BYTES = 32 << 10, /* the most that the kernel puts into one part of a dump */
	FACTS_TRIES = 3,                /* a dump is inconsistent if an address changes meanwhile */
};

/* keepalived and Pacemaker add a virtual address either with a full-length prefix, or as a second one in its network.
 * Addresses from DHCP can have a full-length prefix too, but they are not permanent. For IPv6, the flag "secondary"
 * marks the temporary addresses of RFC 8981. */
static bool facts_is_own(const struct ifaddrmsg *header, size_t size)
{
	bool is_floating = header->ifa_prefixlen == size * CHAR_BIT && (header->ifa_flags & IFA_F_PERMANENT) != 0;
	return !is_floating && header->ifa_scope != RT_SCOPE_LINK &&
	       (header->ifa_flags & (IFA_F_SECONDARY | IFA_F_DEPRECATED | IFA_F_DADFAILED)) == 0;
}

/* On a point-to-point link, IFA_ADDRESS is the peer's address, and IFA_LOCAL is this machine's. */
static void facts_add(struct template_facts *facts, const struct nlmsghdr *message, struct arena *arena)
{
	const struct ifaddrmsg *header = NLMSG_DATA(message);
	struct bytes found = BYTES_NONE;
	long rest = (long)IFA_PAYLOAD(message);
	for (const struct rtattr *each = IFA_RTA(header); RTA_OK(each, rest); each = RTA_NEXT(each, rest))
		if (each->rta_type == IFA_LOCAL || (each->rta_type == IFA_ADDRESS && found.size == 0))
			found = bytes_of(RTA_DATA(each), RTA_PAYLOAD(each));
	struct template_address address = {.family = header->ifa_family};
	if (found.size == 0 || found.size > sizeof address.bytes || !facts_is_own(header, found.size))
		return;
	memcpy(address.bytes, found.data, found.size);
	facts->addresses = arena_more(arena, facts->addresses, facts->address_count, sizeof address);
	facts->addresses[facts->address_count++] = address;
}

/* False: the list is incomplete. */
static bool facts_read_addresses(int fd, struct template_facts *facts, struct arena *arena)
{
	const struct {
		struct nlmsghdr header;
		struct ifaddrmsg body;
	} request = {.header = {sizeof request, RTM_GETADDR, NLM_F_REQUEST | NLM_F_DUMP, 0, 0}};
	void *part = arena_take(arena, FACTS_MESSAGE_BYTES);
	if (send(fd, &request, sizeof request, 0) < 0)
		return false;
	for (ssize_t rest; (rest = recv(fd, part, FACTS_MESSAGE_BYTES, 0)) > 0;) {
		for (const struct nlmsghdr *each = part; NLMSG_OK(each, rest); each = NLMSG_NEXT(each, rest)) {
			if (each->nlmsg_type != RTM_NEWADDR || (each->nlmsg_flags & NLM_F_DUMP_INTR) != 0)
				return each->nlmsg_type == NLMSG_DONE && (each->nlmsg_flags & NLM_F_DUMP_INTR) == 0;
			facts_add(facts, each, arena);
		}
	}
	return false;
}

const struct template_facts *template_facts_read(struct arena *arena)
{
	struct template_facts *facts = arena_zero(arena, 1, sizeof *facts);
	char *name = arena_zero(arena, HOST_NAME_MAX + 1, 1);
	const struct template_facts empty = {.host_name = gethostname(name, HOST_NAME_MAX + 1) == 0 ? name : ""};
	*facts = empty;
	for (int tries = 0; tries < FACTS_TRIES; tries++) {
		int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
		if (fd < 0)
			break;
		bool is_complete = facts_read_addresses(fd, facts, arena);
		close(fd);
		if (is_complete)
			break;
		*facts = empty;
	}
	return facts;
}

uint32_t template_facts_checksum(void)
{
	AUTO_ARENA struct arena arena = {0};
	const struct template_facts *facts = template_facts_read(&arena);
	return crc32c(crc32c(0, bytes_of_string(facts->host_name)),
	              bytes_of(facts->addresses, facts->address_count * sizeof *facts->addresses));
}
