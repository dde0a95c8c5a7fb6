pb_library(pb_sign DIRS frontend/sign LINK pb_verify pb_session pb_boringssl)
