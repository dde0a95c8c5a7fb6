set(LINK pb_route)
