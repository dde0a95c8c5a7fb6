set(LINK pb_verify)
