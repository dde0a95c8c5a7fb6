set(LINK pb_http)
