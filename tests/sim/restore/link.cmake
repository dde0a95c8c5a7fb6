set(LINK pb_sim_mail pb_backup)
set(LABEL "sim;full")
