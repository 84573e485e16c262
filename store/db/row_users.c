/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of etcd's users and roles. */
#include "store/db/row.h"

#include "base/cursor.h"

enum { USER_HAS_NO_PASSWORD = 1 };
enum { GRANT_BYTES_MIN = 3 /* in a row: its right, and two sizes */ };

void row_user_encode(const struct kv_user *user, struct buffer *buffer)
{
	buffer_put_u8(buffer, user->has_no_password ? USER_HAS_NO_PASSWORD : 0);
	buffer_put_varint(buffer, user->generation);
	buffer_put_sized(buffer, user->password);
	buffer_put_varint(buffer, user->role_count);
	for (size_t i = 0; i < user->role_count; i++)
		buffer_put_sized(buffer, user->roles[i]);
}

enum err row_user_decode(struct bytes row, struct arena *arena, struct kv_user *ret_user)
{
	struct cursor cursor = cursor_over(row);
	uint8_t flags = cursor_u8(&cursor);
	struct kv_user user = {.has_no_password = flags == USER_HAS_NO_PASSWORD};
	user.generation = cursor_varint(&cursor);
	user.password = cursor_sized(&cursor);
	user.role_count = (size_t)cursor_varint(&cursor);
	if (cursor.bad || flags > USER_HAS_NO_PASSWORD || user.role_count > cursor.rest.size)
		return ERR_CORRUPT;
	struct bytes *roles = arena_take(arena, user.role_count * sizeof *roles);
	for (size_t i = 0; i < user.role_count; i++)
		roles[i] = cursor_sized(&cursor);
	user.roles = roles;
	if (!cursor_is_done(&cursor))
		return ERR_CORRUPT;
	*ret_user = user;
	return ERR_OK;
}

void row_role_encode(const struct kv_role *role, struct buffer *buffer)
{
	buffer_put_varint(buffer, role->grant_count);
	for (size_t i = 0; i < role->grant_count; i++) {
		buffer_put_u8(buffer, (uint8_t)role->grants[i].right);
		buffer_put_sized(buffer, role->grants[i].start);
		buffer_put_sized(buffer, role->grants[i].end);
	}
}

enum err row_role_decode(struct bytes row, struct arena *arena, struct kv_role *ret_role)
{
	struct cursor cursor = cursor_over(row);
	struct kv_role role = {.grant_count = (size_t)cursor_varint(&cursor)};
	if (cursor.bad || role.grant_count > cursor.rest.size / GRANT_BYTES_MIN)
		return ERR_CORRUPT;
	struct kv_grant *grants = arena_take(arena, role.grant_count * sizeof *grants);
	for (size_t i = 0; i < role.grant_count; i++) {
		uint8_t right = cursor_u8(&cursor);
		cursor.bad |= right < KV_RIGHT_READ || right > KV_RIGHT_BOTH;
		grants[i].right = (enum kv_right)right;
		grants[i].start = cursor_sized(&cursor);
		grants[i].end = cursor_sized(&cursor);
	}
	role.grants = grants;
	if (!cursor_is_done(&cursor))
		return ERR_CORRUPT;
	*ret_role = role;
	return ERR_OK;
}

void row_secret_encode(const struct row_secret *secret, struct buffer *buffer)
{
	buffer_put_sized(buffer, secret->secret);
	buffer_put_varint(buffer, secret->accounts);
}

enum err row_secret_decode(struct bytes row, struct row_secret *ret_secret)
{
	struct cursor cursor = cursor_over(row);
	struct row_secret secret = {.secret = cursor_sized(&cursor)};
	secret.accounts = cursor_varint(&cursor);
	if (!cursor_is_done(&cursor))
		return ERR_CORRUPT;
	*ret_secret = secret;
	return ERR_OK;
}
