/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Users and roles, as in etcd 3.7: a part of store/kv.h.
 *
 * A role has grants: rights on ranges of keys. A user has roles, and may do what they allow together. The role "root"
 * may do everything. Users count only while they are enabled, and only for callers who obey roles (struct caller). The
 * store judges a change when it applies it, and a read in its view.
 *
 * All of this exists from KV_CLUSTER_USERS on.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/caller.h"
#include "base/err.h"

#define KV_ROOT "root" /* the name of the user and of the role */

enum {
	KV_USERS_NAME_BYTES_MAX = 1024, /* of a user or a role */
	KV_USERS_SECRET_BYTES = 32,
	KV_USERS_PASSWORD_BYTES_MAX = 256, /* of the hash */
	KV_ACCOUNTS_MAX = 65536,           /* users and roles together */
	KV_ACCOUNT_BYTES_MAX = 64 << 10,   /* a role with its grants, or a user with the names of the roles */
};

enum kv_right { KV_RIGHT_READ = 1, KV_RIGHT_WRITE = 2, KV_RIGHT_BOTH = 3 };

/* [start, end). Empty end: the single key `start`. end = "\0": all keys >= start, and if start is "\0" as well, all
 * keys. */
struct kv_grant {
	enum kv_right right;
	struct bytes start, end;
};

struct kv_role {
	struct bytes name;
	const struct kv_grant *grants; /* in the order of `start`; those with the same start in that of their making */
	size_t grant_count;
};

struct kv_user {
	struct bytes name;
	struct bytes password;     /* its hash, for crypt(3); empty: nobody can log in by a password */
	bool has_no_password;      /* the user was made without one */
	uint64_t generation;       /* of the password: another one for each user and password that ever was */
	const struct bytes *roles; /* names, in order */
	size_t role_count;
};

/* ---- changes: KV_COMMAND_USERS ---- */

enum kv_users_change {
	KV_USERS_ENABLE = 1, /* ERR_NO_ROOT_USER, ERR_NO_ROOT_ROLE */
	KV_USERS_DISABLE,    /* and forgets the secret */
	KV_USER_ADD,         /* ERR_USER_EXISTS */
	KV_USER_DELETE,      /* ERR_USER_NOT_FOUND; while users are enabled, for root: ERR_ROOT_IS_NEEDED */
	KV_USER_PASSWORD,    /* ERR_USER_NOT_FOUND */
	KV_USER_GRANT,  /* gives the user the role: ERR_USER_NOT_FOUND, ERR_ROLE_NOT_FOUND (but root always exists) */
	KV_USER_REVOKE, /* ERR_USER_NOT_FOUND, ERR_ROLE_NOT_HELD, ERR_ROOT_IS_NEEDED */
	KV_ROLE_ADD,    /* ERR_ROLE_EXISTS */
	KV_ROLE_DELETE, /* ERR_ROLE_NOT_FOUND, ERR_ROOT_IS_NEEDED */
	KV_ROLE_GRANT,  /* gives the role the grant: ERR_ROLE_NOT_FOUND, ERR_INVALID */
	KV_ROLE_REVOKE, /* takes the grant with exactly this start and end: ERR_ROLE_NOT_FOUND, ERR_GRANT_NOT_FOUND */
};

/* While users are enabled, all changes need the role root: see kv_may_administer(). ERR_INVALID: a name or the range of
 * a grant is empty. ERR_TOO_LARGE, ERR_LIMIT: see the limits above. ERR_UNSUPPORTED: the cluster's version is older. */
struct kv_users_command {
	enum kv_users_change change;
	struct bytes user, role;
	struct bytes password; /* USER_ADD, USER_PASSWORD: as in struct kv_user */
	bool has_no_password;  /* USER_ADD */
	struct kv_grant grant; /* ROLE_GRANT, ROLE_REVOKE (without `right`) */
	/* ENABLE: KV_USERS_SECRET_BYTES random bytes. They become the secret, unless users are enabled already. */
	struct bytes secret;
};

/* ---- reading ---- */

struct kv_view;

struct kv_users {
	bool are_enabled;
	/* 1, and one more for each change, as in etcd. Enabling does not count, nor do disabling what is not enabled,
	 * and granting a role that the user has. */
	int64_t revision;
	/* For tokens, in the arena. Another one each time users are enabled. Empty: they are not. */
	struct bytes secret;
};
/* The arena may be NULL, if the secret is not wanted. Then it reads nothing, and cannot fail. */
enum err kv_users(struct kv_view *view, struct arena *arena, struct kv_users *ret_users);

/* ERR_USER_NOT_FOUND, ERR_ROLE_NOT_FOUND. The role "root" has one grant, of all keys, once it was made. */
enum err kv_user(struct kv_view *view, struct bytes name, struct arena *arena, struct kv_user *ret_user);
enum err kv_role(struct kv_view *view, struct bytes name, struct arena *arena, struct kv_role *ret_role);

struct kv_name_list {
	struct bytes *names; /* in order */
	size_t count;
};
enum err kv_user_names(struct kv_view *view, struct arena *arena, struct kv_name_list *ret_list);
enum err kv_role_names(struct kv_view *view, struct arena *arena, struct kv_name_list *ret_list);

/* ---- judging ---- */

/* Do the roles count for this caller? Then the permissions of files do not. */
bool kv_obeys_roles(struct kv_view *view, const struct caller *caller);

/* For a caller whose roles count; others may. The roles of the user must cover the whole range together, whatever keys
 * it has. ERR_NO_USER: the caller has no name. ERR_PERMISSION. */
enum err kv_may_use(struct kv_view *view, const struct caller *caller, const struct kv_grant *wanted);
/* The same for all keys of these leases. */
struct kv_lease_list;
enum err kv_may_use_leases(struct kv_view *view, const struct caller *caller, const struct kv_lease_list *leases,
                           enum kv_right right);
/* Has the user the role root? ERR_NO_USER, ERR_USER_NOT_FOUND, ERR_PERMISSION. */
enum err kv_may_administer(struct kv_view *view, const struct caller *caller);
