set(LINK pb_source)
