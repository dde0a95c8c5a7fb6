set(LINK pb_sieve_host pb_node)
