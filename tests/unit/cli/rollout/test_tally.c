/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/rollout/tally.h"

#include "tests/unit/unit.h"

enum { TARGET = 5, NOW = 9 };

static int64_t newest(void *argument, struct bytes scope, int64_t until)
{
	return until >= TARGET ? TARGET : 0;
}

static bool succeeds(const Etcfs__Control__ObserversResponse *list)
{
	AUTO_ARENA struct arena arena = {0};
	const Etcfs__Control__RolloutObservers *tally =
	    tally_of(list, &(struct verdict_goal){.revision = NOW, .newest = newest}, &arena);
	return tally_has_ended(tally) && !tally_has_failed(tally);
}

static void a_list_that_may_lack_some_is_no_success(void **state)
{
	char *profile = (char *)"web";
	assert_true(succeeds(&(Etcfs__Control__ObserversResponse){0}));
	assert_false(succeeds(&(Etcfs__Control__ObserversResponse){.partial = true}));
	assert_false(succeeds(&(Etcfs__Control__ObserversResponse){.uncounted = &profile, .n_uncounted = 1}));
}

static void an_observer_must_be_there_with_the_present_profile(void **state)
{
	Etcfs__Control__MachineReport report = ETCFS__CONTROL__MACHINE_REPORT__INIT;
	Etcfs__Control__Observer observer = ETCFS__CONTROL__OBSERVER__INIT, *all = &observer;
	const Etcfs__Control__ObserversResponse list = {.observers = &all, .n_observers = 1};
	assert_false(succeeds(&list));
	observer.report = &report;
	report.revision = TARGET;
	assert_false(succeeds(&list));
	report.revision = NOW;
	assert_true(succeeds(&list));
	observer.gone = true;
	assert_false(succeeds(&list));
}

static void observers_that_only_store_the_path_are_counted(void **state)
{
	AUTO_ARENA struct arena arena = {0};
	Etcfs__Control__MachineReport report = ETCFS__CONTROL__MACHINE_REPORT__INIT;
	Etcfs__Control__Observer stores = ETCFS__CONTROL__OBSERVER__INIT, silent = stores;
	report.revision = NOW;
	stores.report = &report;
	const Etcfs__Control__ObserversResponse list = {
	    .observers = (Etcfs__Control__Observer *[]){&stores, &silent, &stores}, .n_observers = 3};
	const Etcfs__Control__RolloutUse *use =
	    tally_of(&list, &(struct verdict_goal){.revision = NOW, .newest = newest}, &arena)->use;
	assert_int_equal(use->only_stored, 2);
	assert_int_equal(use->installed + use->watched, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_list_that_may_lack_some_is_no_success),
	    cmocka_unit_test(an_observer_must_be_there_with_the_present_profile),
	    cmocka_unit_test(observers_that_only_store_the_path_are_counted),
	};
	return UNIT_RUN(tests);
}
