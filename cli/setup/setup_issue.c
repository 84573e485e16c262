/* SPDX-License-Identifier: Apache-2.0 */
/* The CA, certificates and setup files that `etcfs setup` creates. A setup file that exists and is still suitable
 * is kept, so that a repeated command changes nothing. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/owner.h"
#include "base/tls/tls.h"
#include "cli/cert/cert.h"
#include "cli/setup/setup.h"

enum { SETUP_REUSE_DAYS_MIN = 365 /* a new machine does not get a certificate that expires sooner */ };

static const char *ca_path(const struct setup *setup, const char *name)
{
	return arena_format(setup->arena, "%s/%s", setup->ca_directory, name);
}

static bool ca_has(const struct setup *setup, const char *name)
{
	return access(ca_path(setup, name), F_OK) == 0;
}

enum err setup_make_ca(struct setup *setup)
{
	int64_t expiry_s;
	if (ca_has(setup, ISSUE_CA_KEY)) {
		/* issue_ca() may have been interrupted between its two renames. Other damage is reported later. */
		if (!ca_has(setup, ISSUE_CA_CERT) && !ca_has(setup, ISSUE_COPIES))
			rename(ca_path(setup, ISSUE_CA_CERT ".new"), ca_path(setup, ISSUE_CA_CERT));
		return ERR_OK;
	}
	TRY(setup_make_directory(setup->ca_directory, 0700, &setup->problem));
	return issue_ca(setup->ca_directory, CERT_CA_DAYS, &expiry_s, &setup->problem);
}

enum err setup_check_ca(struct setup *setup)
{
	if (!ca_has(setup, ISSUE_CA_KEY))
		return problem_set(&setup->problem,
		                   "no CA found in %s; pass the CA directory with --dir, or run this command on the "
		                   "machine that has the CA. If that machine is not a member, add --join with the peer "
		                   "URL of one",
		                   setup->ca_directory);
	return ERR_OK;
}

/* ---- certificates ---- */

static bool hosts_are_equal(const char *left, const char *right)
{
	struct in6_addr one, other;
	if (inet_pton(AF_INET6, left, &one) == 1 && inet_pton(AF_INET6, right, &other) == 1)
		return memcmp(&one, &other, sizeof one) == 0;
	return strcasecmp(left, right) == 0;
}

static bool certificate_covers(const struct issued *issued, const struct cert_node *wanted)
{
	for (size_t at = 0; at < wanted->host_count; at++) {
		bool is_found = false;
		for (size_t own = 0; own < issued->host_count; own++)
			is_found |= hosts_are_equal(issued->hosts[own], wanted->hosts[at]);
		if (!is_found)
			return false;
	}
	return (issued->host_count > 0) == (wanted->host_count > 0);
}

/* A node with an outdated revocation list would accept certificates that the other nodes refuse. */
static bool certificate_has_files(const struct setup *setup, const char *name)
{
	struct arena *arena = setup->arena;
	struct bytes list = {0}, copy = {0};
	if (ca_has(setup, TLS_CRL_NAME) &&
	    (file_read(ca_path(setup, TLS_CRL_NAME), SETUP_CONFIG_BYTES_MAX, arena, &list) != ERR_OK ||
	     file_read(ca_path(setup, arena_format(arena, "%s/" TLS_CRL_NAME, name)), SETUP_CONFIG_BYTES_MAX, arena,
	               &copy) != ERR_OK))
		return false;
	/* If issue_pair() was interrupted, the key may not match the certificate. */
	return bytes_equal(list, copy) && ca_has(setup, arena_format(arena, "%s/node.key", name)) &&
	       ca_has(setup, arena_format(arena, "%s/" ISSUE_CA_CERT, name)) &&
	       !ca_has(setup, arena_format(arena, "%s/node.crt.new", name));
}

static bool certificate_is_reusable(const struct setup *setup, const struct setup_member *member,
                                    const struct cert_node *wanted)
{
	struct issued_list list = {0};
	struct problem ignored;
	int64_t soon_s = clock_wall_ns() / (int64_t)CLOCK_NS_PER_S + (int64_t)SETUP_REUSE_DAYS_MIN * CERT_DAY_S;
	if (!certificate_has_files(setup, wanted->name) ||
	    issued_read(setup->ca_directory, setup->arena, &list, &ignored) != ERR_OK)
		return false;
	for (size_t at = 1; at < list.count; at++) {
		const struct issued *issued = &list.items[at];
		if (!issued->is_current || !issued_is_for_daemon(issued->kind) ||
		    strcmp(issued->name, wanted->name) != 0)
			continue;
		/* A replacement must not inherit addresses that may now belong to other machines. */
		bool has_extra_hosts = setup->invocation->replace != NULL && issued->host_count > wanted->host_count;
		bool lasts = issued->expiry_s > soon_s || issued->expiry_s == list.items[0].expiry_s;
		bool is_lost = strcmp(issued->serial, member->lost_serial ?: "") == 0 ||
		               strstr(setup->ended ?: "", issued->serial) != NULL;
		return lasts && !is_lost && !has_extra_hosts && !issued->is_revoked && !issued->has_other_ca &&
		       strcmp(issued->profile ?: "", wanted->profile ?: "") == 0 && certificate_covers(issued, wanted);
	}
	return false;
}

static struct cert_node certificate_of(const struct setup *setup, const struct setup_member *member)
{
	struct cert_node certificate = cert_node_of(member->name, setup->ca_directory);
	certificate.profile = setup->profile;
	if (member->url.host != NULL)
		cert_node_add(&certificate, member->url.host, setup->arena);
	else
		certificate.host_count = 0;
	return certificate;
}

/* ---- setup files ---- */

enum err setup_make_file(struct setup *setup, const struct setup_member *member, const struct setup_node *node,
                         struct setup_file *ret_file)
{
	struct cert_node certificate = certificate_of(setup, member);
	/* A machine's previous key may be on a lost disk, so only the observers' shared key is reused. */
	bool is_shared = member->url.host == NULL && setup->invocation->name == NULL;
	if (!is_shared || !certificate_is_reusable(setup, member, &certificate)) {
		TRY(cert_node_issue(&certificate, setup->arena, &setup->problem));
		setup->changed = true;
	}
	if (setup->invocation->relay != NULL)
		cert_warn_of_former_profile(&certificate, setup->arena);
	return setup_file_make(node, ca_path(setup, member->name), setup->arena, ret_file, &setup->problem);
}

const char *setup_file_name(const char *name, struct arena *arena)
{
	return arena_format(arena, "etcfs-%s.setup", name);
}

/* Whether the member's file exists and needs no change. Once the CA has been moved away, only the options can be
 * compared, so another user's file could contain any certificates. */
static bool setup_file_is_current(const struct setup *setup, const struct setup_member *member,
                                  const struct setup_node *node)
{
	struct cert_node certificate = certificate_of(setup, member);
	struct setup_file found, wanted;
	struct problem ignored;
	if (setup_file_read(setup_file_name(member->name, setup->arena), setup->arena, &found, &ignored) != ERR_OK ||
	    strcmp(setup_node_text(&found.node, setup->arena), setup_node_text(node, setup->arena)) != 0)
		return false;
	if (!setup_sync_has_part(setup, found.parts[SETUP_PART_SYNC]))
		return false;
	if (!ca_has(setup, ISSUE_CA_KEY))
		return !owner_is_foreign_to_sudo(setup_file_name(member->name, setup->arena));
	if (!certificate_is_reusable(setup, member, &certificate) ||
	    setup_file_make(node, ca_path(setup, member->name), setup->arena, &wanted, &ignored) != ERR_OK)
		return false;
	for (enum setup_part part = SETUP_PART_CA; part < SETUP_PARTS; part++)
		if (!bytes_equal(found.parts[part], wanted.parts[part]))
			return false;
	return true;
}

enum err setup_check_file(struct setup *setup, const struct setup_member *member, const struct setup_node *node)
{
	return ca_has(setup, ISSUE_CA_KEY) || setup_file_is_current(setup, member, node) ? ERR_OK
	                                                                                 : setup_check_ca(setup);
}

enum err setup_write_file(struct setup *setup, struct setup_member *member, const struct setup_node *node)
{
	struct setup_file file;
	member->file = setup_file_name(member->name, setup->arena);
	if (setup->invocation->dry_run)
		setup_tell_dry_file(setup, member, node);
	if (setup_file_is_current(setup, member, node))
		return ERR_OK;
	TRY(setup_check_ca(setup));
	setup->changed = true;
	if (setup->invocation->dry_run)
		return ERR_OK;
	TRY(setup_make_file(setup, member, node, &file));
	file.parts[SETUP_PART_SYNC] = setup_sync_part(setup);
	return setup_file_write(&file, member->file, setup->arena, &setup->problem);
}
