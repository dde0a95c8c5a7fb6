pb_library(pb_filter DIRS frontend/filter LINK pb_verify pb_http pb_mail pb_backend PkgConfig::JANSSON)
