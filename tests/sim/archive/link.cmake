set(LINK pb_sim_restore)
