set(LINK pb_pack pb_message pb_base pb_boringssl)
