pb_library(pb_relay DIRS frontend/relay frontend/relay/client frontend/relay/limits frontend/relay/state frontend/relay/sending frontend/relay/lists frontend/relay/local frontend/relay/notices
           LINK pb_source pb_sieve_host pb_route pb_mail pb_backend pb_net pb_message pb_rpc pb_schema pb_base)
