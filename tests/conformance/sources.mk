# Comparison with etcd. Each script runs alone, and skips itself if something is missing.
CONFORMANCE_TESTS = \
	tests/conformance/test_access.py \
	tests/conformance/test_kubernetes.py
CONFORMANCE_TESTS_EXHAUSTIVE = \
	tests/conformance/test_chance.py \
	tests/conformance/test_cluster.py \
	tests/conformance/test_conformance.py \
	tests/conformance/test_hostile.py
TESTS += $(CONFORMANCE_TESTS)
EXHAUSTIVE_TESTS += $(CONFORMANCE_TESTS_EXHAUSTIVE)
LONG_TESTS += tests/conformance/test_chance_long.py
EXTRA_DIST += $(CONFORMANCE_TESTS) $(CONFORMANCE_TESTS_EXHAUSTIVE) tests/conformance/test_chance_long.py
EXTRA_DIST += \
	tests/conformance/cases_access.py \
	tests/conformance/cases_cluster.py \
	tests/conformance/cases_etcdctl.py \
	tests/conformance/cases_gateway.py \
	tests/conformance/cases_kubernetes.py \
	tests/conformance/cases_kv.py \
	tests/conformance/cases_lease.py \
	tests/conformance/cases_lock.py \
	tests/conformance/cases_operator.py \
	tests/conformance/cases_range.py \
	tests/conformance/cases_transport.py \
	tests/conformance/cases_txn.py \
	tests/conformance/cases_watch.py \
	tests/conformance/cases_websocket.py \
	tests/conformance/differences.py \
	tests/conformance/recorded/seed_1.txt \
	tests/conformance/recorded/seed_2.txt \
	tests/conformance/recorded/seed_3.txt \
	tests/conformance/recorded/seed_4.txt \
	tests/conformance/recorded/seed_5.txt \
	tests/conformance/recorded/seed_6.txt \
	tests/conformance/recording.py \
	tests/conformance/suite.py
