set(LINK pb_verify PkgConfig::YAML)
