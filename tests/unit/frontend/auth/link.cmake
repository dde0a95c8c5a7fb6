set(LINK pb_auth pb_node)
