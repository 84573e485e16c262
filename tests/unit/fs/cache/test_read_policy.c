/* SPDX-License-Identifier: Apache-2.0 */
/* Each case states one promise of the manual, and checks it for every read mode, lease and kind of request. */
#include "tests/unit/unit.h"

#include "fs/cache/read_policy.h"

struct row {
	enum fs_reads mode;
	enum request_lease lease;
	enum request_kind kind;
	struct read_rule rule;
};

static void for_each_row(void (*expect)(struct row row))
{
	for (enum fs_reads mode = 0; FS_READS_NAMES[mode] != NULL; mode++)
		for (enum request_lease lease = REQUEST_UNLEASED; lease <= REQUEST_LEASED; lease++)
			for (enum request_kind kind = 0; kind < REQUEST_KINDS; kind++)
				expect((struct row){mode, lease, kind, read_policy(mode, lease, kind)});
}

static void expect_wait(struct row row)
{
	bool writes = row.kind == REQUEST_OPEN_FOR_WRITE;
	enum read_wait wait = writes || row.kind == REQUEST_READ_AFTER_GETATTR ? WAIT_UNLESS_GETATTR : WAIT_BARRIER;
	if (row.lease == REQUEST_LEASED)
		wait = WAIT_NONE;
	if (row.mode == FS_READS_LOCAL)
		wait = writes ? WAIT_BARRIER : WAIT_UNLESS_SERVING;
	assert_int_equal(row.rule.wait, row.kind == REQUEST_NO_BARRIER ? WAIT_NONE : wait);
}

static void only_a_lease_or_the_local_mode_replaces_the_barrier(void **state)
{
	for_each_row(expect_wait);
}

static void expect_timeout(struct row row)
{
	bool writes = row.kind == REQUEST_CHANGE || (row.kind == REQUEST_OPEN_FOR_WRITE && row.mode == FS_READS_LOCAL);
	enum read_timeout timeout = writes ? TIMEOUT_WRITE : TIMEOUT_READ;
	assert_int_equal(row.rule.timeout, row.kind == REQUEST_READ_ROOT ? TIMEOUT_ROOT : timeout);
}

static void only_the_root_is_answered_after_a_timeout(void **state)
{
	for_each_row(expect_timeout);
}

static void expect_caching(struct row row)
{
	bool reads =
	    row.kind == REQUEST_READ || row.kind == REQUEST_READ_AFTER_GETATTR || row.kind == REQUEST_READ_ROOT;
	enum read_caching caching = reads && row.lease == REQUEST_LEASED ? KEEP_LEASED : KEEP_NOTHING;
	assert_int_equal(row.rule.caching, row.mode == FS_READS_LOCAL ? KEEP_UNTIL_CHANGED : caching);
}

static void linearizable_answers_are_cached_only_under_a_lease(void **state)
{
	for_each_row(expect_caching);
}

static void expect_outage(struct row row)
{
	bool writes = row.kind == REQUEST_CHANGE || row.kind == REQUEST_OPEN_FOR_WRITE;
	if (row.mode == FS_READS_AVAILABLE && row.kind != REQUEST_NO_BARRIER)
		assert_int_equal(row.rule.outage, writes ? OUTAGE_READ_ONLY : OUTAGE_LAST_STATE);
	else
		assert_int_equal(row.rule.outage, OUTAGE_IGNORED);
}

static void only_the_available_mode_falls_back_and_only_for_reads(void **state)
{
	for_each_row(expect_outage);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_a_lease_or_the_local_mode_replaces_the_barrier),
	    cmocka_unit_test(only_the_root_is_answered_after_a_timeout),
	    cmocka_unit_test(linearizable_answers_are_cached_only_under_a_lease),
	    cmocka_unit_test(only_the_available_mode_falls_back_and_only_for_reads),
	};
	return UNIT_RUN(tests);
}
