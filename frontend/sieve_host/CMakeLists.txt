pb_library(pb_sieve_host DIRS frontend/sieve_host LINK pb_sieve pb_mail pb_backend pb_net pb_message pb_rpc pb_schema pb_base)
