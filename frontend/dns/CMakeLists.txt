pb_library(pb_dns DIRS frontend/dns LINK pb_net PkgConfig::CARES)
