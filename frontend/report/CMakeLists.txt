pb_library(pb_report DIRS frontend/report LINK pb_verify pb_mail pb_route pb_backend PkgConfig::JANSSON PkgConfig::ZLIB)
