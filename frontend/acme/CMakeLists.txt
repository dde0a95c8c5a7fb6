pb_library(pb_acme DIRS frontend/acme LINK pb_http pb_session pb_message PkgConfig::JANSSON)
