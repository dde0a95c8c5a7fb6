set(LINK pb_sign pb_auth pb_node)
