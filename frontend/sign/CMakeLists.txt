pb_library(pb_sign DIRS frontend/sign LINK pb_verify pb_backend pb_boringssl)
