set(LINK pb_connections pb_boringssl)
