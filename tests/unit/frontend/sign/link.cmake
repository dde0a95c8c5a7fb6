set(LINK pb_sign pb_node)
