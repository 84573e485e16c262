# A sanitized build with tiny batches, pages and chunks.
QUICK_TESTS += tests/limits/test_table.py
LONG_TESTS += tests/limits/test_tiny_long.py
EXTRA_DIST += tests/limits/build.py tests/limits/test_table.py tests/limits/test_tiny_long.py tests/limits/tiny.txt \
	tests/limits/workload.py
