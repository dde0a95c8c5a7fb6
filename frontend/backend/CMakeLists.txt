pb_library(pb_backend DIRS frontend/backend LINK pb_net pb_message pb_pack pb_rpc pb_schema)
