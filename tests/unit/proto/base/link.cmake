set(LINK pb_base PkgConfig::JANSSON)
