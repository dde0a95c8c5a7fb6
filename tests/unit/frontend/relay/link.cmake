set(LINK pb_relay)
