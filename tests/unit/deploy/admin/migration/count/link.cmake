set(LINK pb_count)
