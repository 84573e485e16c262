# What each release has stored, and the test that opens it (docs/internals/disk-format.md).
EXHAUSTIVE_TESTS += tests/samples/test_samples.py
EXTRA_DIST += \
	tests/samples/0.1.0.tar.xz tests/samples/0.1.0.txt \
	tests/samples/0.2.0.tar.xz tests/samples/0.2.0.txt \
	tests/samples/0.3.0.tar.xz tests/samples/0.3.0.txt \
	tests/samples/0.4.0.tar.xz tests/samples/0.4.0.txt \
	tests/samples/0.5.0.tar.xz tests/samples/0.5.0.txt \
	tests/samples/0.6.0.tar.xz tests/samples/0.6.0.txt \
	tests/samples/0.7.0.tar.xz tests/samples/0.7.0.txt \
	tests/samples/0.8.0.tar.xz tests/samples/0.8.0.txt \
	tests/samples/0.9.0.tar.xz tests/samples/0.9.0.txt \
	tests/samples/0.10.0.tar.xz tests/samples/0.10.0.txt \
	tests/samples/generate.py \
	tests/samples/sample.py \
	tests/samples/test_samples.py
