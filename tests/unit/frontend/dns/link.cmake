set(LINK pb_dns)
