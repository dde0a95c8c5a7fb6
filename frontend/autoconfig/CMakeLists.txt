pb_library(pb_autoconfig DIRS frontend/autoconfig LINK pb_http pb_backend pb_message)
