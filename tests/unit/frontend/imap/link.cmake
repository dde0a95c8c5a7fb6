set(LINK pb_test_backend pb_imap pb_node)
