set(LINK pb_test_backend pb_auth pb_backend pb_node)
