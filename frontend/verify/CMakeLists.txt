pb_library(pb_verify DIRS frontend/verify LINK pb_dns pb_message pb_boringssl)
