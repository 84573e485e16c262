/* SPDX-License-Identifier: Apache-2.0 */
/* The last step of etcfs recover. tests/mount/members/test_recover.py has whole recoveries, but with random ids. */
#include "replica/survivor.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/memory.h"
#include "replica/member/identity.h"
#include "tests/unit/unit.h"

static void the_old_state_is_named_without_leading_zeros(void **state)
{
	char data[] = "/tmp/test_survivor.XXXXXX";
	assert_non_null(mkdtemp(data));
	AUTO_FREE char *work = memory_format("%s/recovering", data), *old = memory_format("%s/recovering/old", data);
	AUTO_FREE char *kept = memory_format("%s/before-recovery.abc", data);
	struct kv_member self = {.id = 1, .name = "n1", .peer_urls = "tcp://a:1", .client_urls = ""};
	const struct identity identity = {
	    .cluster = 0xabc, .member = 1, .name = "n1", .members = &self, .member_count = 1};
	assert_int_equal(file_make_directory(work, 0700), ERR_OK);
	assert_int_equal(file_make_directory(old, 0700), ERR_OK);
	assert_int_equal(identity_save(work, &identity), ERR_OK);
	assert_int_equal(survivor_finish(data), ERR_OK);
	assert_int_equal(access(kept, F_OK), 0);
	assert_int_equal(file_remove_tree(data), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_old_state_is_named_without_leading_zeros)};
	return UNIT_RUN(tests);
}
