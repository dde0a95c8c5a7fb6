pb_library(pb_dns DIRS frontend/dns LINK pb_net pb_message PkgConfig::CARES)
