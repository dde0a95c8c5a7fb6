pb_library(pb_managesieve DIRS frontend/managesieve LINK pb_sieve_host pb_sieve pb_proxy pb_auth pb_limits pb_backend pb_net pb_message pb_base)
pb_table(pb_managesieve frontend/managesieve/cmd managesieve_command managesieve_command)
