/* SPDX-License-Identifier: Apache-2.0 */
#include "store/object/concealed.h"

#include <stdatomic.h>

#include "base/idmap.h"
#include "store/object/top.h"

static atomic_bool concealed_by_users;
static const char *concealed_root = "";

void concealed_set_root(const char *key)
{
	concealed_root = key;
}

void concealed_follow_users(bool are_enabled)
{
	if (concealed_by_users != are_enabled) /* This runs for each new view, and all threads read the variable. */
		concealed_by_users = are_enabled;
}

bool concealed_is_on(void)
{
	return concealed_by_users;
}

static bool key_leads_to_root(struct bytes key)
{
	const struct bytes root = bytes_of_string(concealed_root);
	if (key.size == 0 || key.data[key.size - 1] != '/')
		return key.size == 0;
	return bytes_have_prefix(root, key) || bytes_equal(root, bytes_of(key.data, key.size - 1));
}

/* A save on the mount stores the attributes that a shared key had anyway, so those do not count as set. */
void concealed_apply(struct bytes key, const struct kv_record *record, struct attr *attr)
{
	bool is_set = record != NULL && attr_is_set(record->attr) && !record->is_open;
	if (!concealed_by_users || is_set || key_leads_to_root(key) || top_is_reserved(key))
		return;
	attr->uid = attr->gid = 0;
	attr->mode &= ~(uint32_t)(S_IRWXG | S_IRWXO);
}

uint32_t concealed_checksum(void)
{
	return idmap_checksum(&idmap_of_cluster) ^ (concealed_by_users ? 1 : 0);
}
