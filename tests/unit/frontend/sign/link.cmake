set(LINK pb_test_backend pb_sign pb_auth pb_node)
