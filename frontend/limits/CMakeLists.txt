pb_library(pb_limits DIRS frontend/limits LINK pb_backend)
