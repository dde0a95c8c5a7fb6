pb_library(pb_abuse DIRS frontend/abuse LINK pb_dns pb_limits pb_backend)
