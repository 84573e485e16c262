# The rules for the source, and a test that each of them finds a bad sample.
LINT_TESTS = tests/lint/lint.py tests/lint/test_docs.py tests/lint/test_layers.py tests/lint/test_hardening.py \
	tests/lint/test_rules.py
EXTRA_DIST += $(LINT_TESTS) tests/lint/tidy.py tests/lint/requirements.txt tests/lint/ruff.toml
EXTRA_DIST += .clang-tidy tests/lint/compile_commands.py tests/lint/exempt.txt \
	tests/lint/rules.py tests/lint/source.py tests/lint/tools.py
# A build with sanitizers has the same sources, and is not hardened.
if !SANITIZE
QUICK_TESTS += $(LINT_TESTS)
endif

.PHONY: lint compile_commands.json
lint: all
	@$(RUN_TESTS) tests/lint/tidy.py $(LINT_TESTS)

CLEANFILES += compile_commands.json
compile_commands.json: $(BUILT_SOURCES)
	$(AM_V_GEN)$(AM_TESTS_ENVIRONMENT) $(PYTHON) $(srcdir)/tests/lint/compile_commands.py >$@
