set(LINK pb_config_parts pb_boringssl)
