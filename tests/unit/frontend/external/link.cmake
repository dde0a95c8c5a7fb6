set(LINK pb_external)
