set(LINK pb_test_node pb_verbs pb_node)
