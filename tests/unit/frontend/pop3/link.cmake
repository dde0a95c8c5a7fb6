set(LINK pb_replaces_functions pb_pop3)
