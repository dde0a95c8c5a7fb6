pb_library(pb_report DIRS frontend/report LINK pb_verify pb_sign pb_http pb_session PkgConfig::JANSSON)
