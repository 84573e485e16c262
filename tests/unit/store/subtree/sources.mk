# The tests of store/subtree/unit/tree.
TREE_TESTS = tests/unit/store/subtree/test_shown tests/unit/store/subtree/test_tree
EXTRA_DIST += tests/unit/store/subtree/tree_world.h
check_PROGRAMS += $(TREE_TESTS)
EXHAUSTIVE_TESTS += $(TREE_TESTS)

tests_unit_store_subtree_test_tree_LDADD = \
	$(TREE_LIBS) libsolo.a libstore.a libbase.a $(UNIT_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
tests_unit_store_subtree_test_shown_LDADD = $(tests_unit_store_subtree_test_tree_LDADD)
