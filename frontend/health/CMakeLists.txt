pb_library(pb_health DIRS frontend/health LINK pb_http)
