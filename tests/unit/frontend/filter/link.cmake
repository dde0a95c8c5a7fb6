set(LINK pb_filter)
