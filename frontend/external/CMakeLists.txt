pb_library(pb_external DIRS frontend/external LINK pb_http pb_backend pb_message pb_boringssl)
