pb_library(pb_route DIRS frontend/route LINK pb_dns pb_http pb_backend)
