pb_library(pb_http DIRS frontend/http LINK pb_dns PkgConfig::JANSSON)
