/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/unit.h"

#include "replica/peer/outage.h"

static void only_a_second_unfinished_handshake_is_blamed_on_tls(void **state)
{
	const struct refusal *unfinished = security_refusal(TLS_FAULT_OTHER, true);
	struct outage outage = {0};
	assert_false(outage_refuse(&outage, unfinished));
	assert_null(outage.trouble);
	assert_true(outage_refuse(&outage, unfinished));
	assert_ptr_equal(outage.trouble, unfinished);
}

static void a_refused_certificate_is_reported_immediately(void **state)
{
	struct outage outage = {0};
	assert_true(outage_refuse(&outage, security_refusal(TLS_FAULT_HOST, true)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_a_second_unfinished_handshake_is_blamed_on_tls),
	    cmocka_unit_test(a_refused_certificate_is_reported_immediately),
	};
	return UNIT_RUN(tests);
}
