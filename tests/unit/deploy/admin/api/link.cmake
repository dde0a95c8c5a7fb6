set(LINK pb_api)
