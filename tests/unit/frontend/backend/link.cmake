set(LINK pb_auth pb_backend pb_node)
