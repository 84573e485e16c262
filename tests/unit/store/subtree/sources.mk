# The tests of store/subtree/unit/tree.
TREE_TESTS = tests/unit/store/subtree/test_tree
check_PROGRAMS += $(TREE_TESTS)
EXHAUSTIVE_TESTS += $(TREE_TESTS)

tests_unit_store_subtree_test_tree_LDADD = \
	$(TREE_LIBS) libsolo.a libstore.a libbase.a $(UNIT_LIBS) $(PROTOBUF_C_LIBS) $(ROCKSDB_LIBS)
