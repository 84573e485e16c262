# The tests of base/tls/.
check_LIBRARIES += libcertificates.a
libcertificates_a_SOURCES = tests/unit/base/tls/certificates.c tests/unit/base/tls/certificates.h
TLS_TESTS = \
	tests/unit/base/tls/test_brought \
	tests/unit/base/tls/test_files \
	tests/unit/base/tls/test_issue \
	tests/unit/base/tls/test_observer \
	tests/unit/base/tls/test_peers \
	tests/unit/base/tls/test_published \
	tests/unit/base/tls/test_sign \
	tests/unit/base/tls/test_tls
check_PROGRAMS += $(TLS_TESTS)
QUICK_TESTS += $(TLS_TESTS)
EXTRA_DIST += tests/support/certificates.sh

tests_unit_base_tls_test_brought_LDADD = libcertificates.a $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_files_LDADD = libcertificates.a $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_issue_LDADD = $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_observer_LDADD = $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_peers_LDADD = libcertificates.a $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_published_LDADD = $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_sign_LDADD = $(TLS_LIBS) libbase.a $(UNIT_LIBS)
tests_unit_base_tls_test_tls_LDADD = $(TLS_LIBS) libbase.a $(UNIT_LIBS)
