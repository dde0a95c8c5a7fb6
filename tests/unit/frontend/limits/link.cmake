set(LINK pb_limits)
