set(LINK pb_zone)
