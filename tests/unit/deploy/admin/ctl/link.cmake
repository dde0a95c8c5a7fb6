set(LINK pb_ctl)
