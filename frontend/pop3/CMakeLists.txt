pb_library(pb_pop3 DIRS frontend/pop3 LINK pb_mail pb_proxy pb_auth pb_limits pb_backend pb_net pb_rpc pb_schema pb_base)
pb_table(pb_pop3 frontend/pop3/cmd pop3_command pop3_command)
