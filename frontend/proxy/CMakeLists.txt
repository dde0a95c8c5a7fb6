pb_library(pb_proxy DIRS frontend/proxy LINK pb_auth pb_source pb_backend pb_net)
