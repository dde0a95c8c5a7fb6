set(LINK pb_guard)
