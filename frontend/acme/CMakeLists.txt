pb_library(pb_acme DIRS frontend/acme LINK pb_http pb_backend pb_message PkgConfig::JANSSON)
