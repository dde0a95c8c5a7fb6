set(LINK pb_test_node pb_sieve_host pb_node)
