set(LINK pb_sim_queue pb_sim_shares pb_sim_restore)
set(LABEL "sim;full")
