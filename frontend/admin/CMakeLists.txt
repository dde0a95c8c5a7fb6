pb_library(pb_admin DIRS frontend/admin LINK pb_http)
