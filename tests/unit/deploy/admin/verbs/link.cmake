set(LINK pb_verbs pb_node)
