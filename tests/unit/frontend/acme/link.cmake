set(LINK pb_acme)
