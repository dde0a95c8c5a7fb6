pb_library(pb_s3 DIRS frontend/s3 LINK pb_http pb_message pb_tls)
