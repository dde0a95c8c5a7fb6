set(LINK pb_sim_mail)
set(LABEL "sim;full")
