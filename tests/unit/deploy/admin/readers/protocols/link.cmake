set(LINK pb_protocols)
