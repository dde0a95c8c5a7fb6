pb_library(pb_guard DIRS frontend/guard LINK pb_dns pb_session)
