pb_library(pb_scripts DIRS frontend/scripts LINK pb_sieve pb_mail pb_session pb_net pb_message pb_rpc pb_schema pb_base)
